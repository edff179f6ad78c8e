"""The loaded inputs of a policy's gates."""

from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

from catalog.models import ArtifactVersion
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.evidence.current_reports import CurrentReports
from releases.evidence.related_reports import RelatedReports
from releases.gates import GateContext
from releases.gates.gate import Gate, GateItem
from releases.gates.references import reads_variable
from releases.model_review.cards.card_state import ModelCardStateMap
from releases.model_review.comparison.evaluation import ComparisonEvaluator
from releases.models import Evidence, ReleaseItem
from releases.validation.status import ValidationStatus

SCAN_KIND: Final = "vulnerabilities"
SCANNER_KINDS: Final = (SCAN_KIND, "sarif")

Vulnerabilities = AbstractSet[tuple[str, str]]
"""Each one's ID and package."""


TIME_BEFORE_ANY_EXPIRY: Final = datetime(1970, 1, 1, tzinfo=UTC)
"""Evaluating a gate at this time disables ``valid_until`` and ``max_age_hours``."""


class PromptInputs(NamedTuple):
    """What decides whether a registry's evaluations of prompts count for a request.

    Attributes:
        changed: the versions that need to have been evaluated. Empty for a rollback.
        imported: the IDs of the versions that are prompts from a registry.
        is_unread: whether their evaluations have not been read since the submission.
        has_error: whether the last read failed.
    """

    changed: Sequence[ArtifactVersion] = ()
    imported: AbstractSet[int] = frozenset()
    is_unread: bool = False
    has_error: bool = False


@dataclass(frozen=True)
class GateInputs:
    """The inputs shared by all gates in one evaluation."""

    reports: Mapping[tuple[int, str], CurrentReports]
    comparisons: ComparisonEvaluator | None
    cards: ModelCardStateMap
    context: GateContext
    at: datetime
    ignores_expiry: bool = False
    uploaders: Mapping[int, frozenset[int]] = field(default_factory=dict)
    """Report ID → the people responsible for it, for the manual reports."""
    involvement: ChangeInvolvement = field(default_factory=ChangeInvolvement)
    diff: Mapping[str, Any] | None = None
    validations: Mapping[int, ValidationStatus] = field(default_factory=dict)
    related: RelatedReports = field(default_factory=dict)
    pending_confirmations: frozenset[int] = frozenset()
    ignored_vulnerabilities: Mapping[int, Vulnerabilities] = field(default_factory=dict)
    """By artifact ID."""
    prompts: PromptInputs = field(default_factory=PromptInputs)

    def get_uploaders(self, reports: Iterable[Evidence]) -> set[int]:
        return {user for report in reports for user in self.uploaders.get(report.pk, ())}


def reads_card(gate: Gate) -> bool:
    return bool(gate.expression) and reads_variable(gate.expression, "card")


def reads_validation(gate: Gate) -> bool:
    return bool(gate.expression) and reads_variable(gate.expression, "validation")


def has_input_history(gate: Gate) -> bool:
    """Return whether the gate can be evaluated for an earlier time."""
    return not (gate.compare or gate.reproducibility or gate.code_review or reads_validation(gate))


def build_gate_item(item: ReleaseItem) -> GateItem:
    """Convert a release item to the ``item`` of gate expressions."""
    version = item.artifact_version
    return GateItem(
        version.artifact.name,
        version.artifact.kind,
        version.version,
        version.digest,
        file_name=version.file_name,
        registry_name=version.artifact.registry_name,
        registry_names=tuple(version.artifact.registry_names),
    )
