"""Data types for gates: their definition, inputs and outcome."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from common.canonical import Json
from common.path_patterns import matches_glob
from releases.gates.checks import ComparisonCheck, FairnessCheck, LicenseCheck, ReproducibilityCheck
from releases.gates.layout import GateLayout
from releases.states import GateVerdict
from report_formats.outcomes import EvidenceOutcome

METRICS_KIND: Final = "metrics"


class GateFailureAction(StrEnum):
    """The effect of a failed rule. Only a code review gate also softens `inconclusive`."""

    BLOCK = "block"
    WARN = "warn"


class InconclusiveReportAction(StrEnum):
    """How to treat an inconclusive report: block, or evaluate its values anyway."""

    BLOCK = "block"
    READ = "read"


@dataclass(frozen=True, slots=True)
class GateValidation:
    """An item's validation status and any problem with it; `facts` is `validation` in expressions."""

    facts: Mapping[str, Json]
    message: str = ""
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class GateItem:
    """One artifact version of the release, as `item` in expressions."""

    artifact: str
    kind: str
    version: str
    digest: str
    labels: Mapping[str, str] = field(default_factory=dict)
    digest_proof: str = "claimed"
    """A ``DigestProof``. Loaded only for policies that read it."""
    risk_tier: str | None = None
    """From the model inventory, and empty for anything but a model. None if it was not loaded."""
    validation: GateValidation | None = None
    """Set only for gates that read it."""
    file_name: str = ""
    """The full name of a file, which selectors match like the artifact's name."""
    registry_name: str = ""
    registry_names: Sequence[str] = ()
    """As on ``Artifact``. Selectors match these too, so renaming a model escapes no gate."""

    def __str__(self) -> str:
        return f"{self.artifact} {self.version}"


@dataclass(frozen=True, slots=True)
class GateContext:
    """The source and destination of an item: `release` and `environment` in expressions."""

    project: str
    release_version: str
    environment: str
    tier: str

    @property
    def release_item(self) -> GateItem:
        """The subject of a gate with `per_release`, for its messages."""
        return GateItem("release", "release", self.release_version, "")


@dataclass(frozen=True, slots=True)
class GateReport:
    """A current report for an item; `facts` is `evidence` in expressions.

    Attributes:
        name: distinguishes it from other reports of its kind; empty if it is the only one.
        ran: the cases that it ran, for kinds that need them to merge reports.
        paths: where a rerun must come from; empty if the report has a name or no path.
        signed_by: the verified signers, as `evidence.signed_by`; never taken from the report's
            content.
    """

    kind: str
    outcome: EvidenceOutcome
    facts: Mapping[str, Json]
    added_at: datetime
    valid_until: datetime | None = None
    summary: str = ""
    name: str = ""
    signed_by: Sequence[Mapping[str, Json]] = ()
    ran: bytes = b""
    id: int = 0
    paths: Sequence[str] = ()
    is_earlier_build: bool = False


@dataclass(frozen=True, slots=True)
class GateModelCard:
    """The model card of an item, with a message about any problem; `facts` is `card` in expressions."""

    facts: Mapping[str, Json]
    message: str = ""
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class GateArtifactSelector:
    """Selects the items that a gate applies to; empty selects all. `artifacts` are shell-style globs."""

    kinds: tuple[str, ...] = ()
    artifacts: tuple[str, ...] = ()
    model_risk_tiers: tuple[str, ...] = ()

    def includes(self, item: GateItem) -> bool:
        in_tier = not self.model_risk_tiers or item.risk_tier in {None, *self.model_risk_tiers}
        return in_tier and self.covers(
            item.artifact, item.kind, item.file_name, *item.registry_names
        )

    def covers(self, artifact: str, kind: str, *other_names: str) -> bool:
        names = {artifact, *filter(None, other_names)}
        return (not self.kinds or kind in self.kinds) and (
            not self.artifacts
            or any(matches_glob(name, glob) for name in names for glob in self.artifacts)
        )


@dataclass(frozen=True, slots=True)
class BotPath:
    """A file or directory that a bot may change without review. `*` matches within one path segment."""

    login: str
    path: str

    def allows(self, login: str, file: str) -> bool:
        names, globs = file.split("/"), self.path.split("/")
        return (
            login == self.login
            and len(names) >= len(globs)
            and all(map(fnmatchcase, names, globs, strict=False))
        )


@dataclass(frozen=True, slots=True)
class Gate:
    """One gate of a policy: an `expression`, or one of the checks in `releases.gates.checks`.

    `evidence` is the kind of report it reads, if any. Findings suppressed by reports of the kind
    `excused_by` are ignored. With `require_ci`, a manually uploaded report blocks. With `per_release`,
    the gate is evaluated once, on the reports about the release as a whole. With `dataset`, an
    expression reads only the metrics that were measured on it.
    """

    name: str
    expression: str = ""
    title: str = ""
    applies_to: GateArtifactSelector = GateArtifactSelector()
    evidence: str | None = None
    on_fail: GateFailureAction = GateFailureAction.BLOCK
    satisfied_by: str | None = None
    max_age_hours: int | None = None
    on_inconclusive: InconclusiveReportAction = InconclusiveReportAction.BLOCK
    compare: ComparisonCheck | None = None
    reproducibility: ReproducibilityCheck | None = None
    fairness: FairnessCheck | None = None
    licenses: LicenseCheck | None = None
    code_review: bool = False
    bot_paths: frozenset[BotPath] = frozenset()
    excused_by: str | None = None
    require_ci: bool = False
    per_release: bool = False
    dataset: str = ""

    @property
    def reads_model_metrics(self) -> bool:
        """Whether the metrics in a model's registry can affect the outcome."""
        if self.compare:
            return not self.evidence
        return self.evidence == METRICS_KIND and not self.per_release

    @property
    def needs_uploaded_report(self) -> bool:
        """Whether it restricts where its report comes from."""
        return self.require_ci or "signed_by" in self.expression

    @property
    def reads_reports(self) -> bool:
        """Whether uploaded reports can affect the outcome."""
        return bool(self.evidence or self.compare or self.reproducibility)

    @property
    def failure_verdict(self) -> GateVerdict:
        """The verdict when the rule fails."""
        return GateVerdict.WARN if self.on_fail is GateFailureAction.WARN else GateVerdict.FAIL


class MissingComparison(NamedTuple):
    """A comparison with the champion that was impossible, and that the gate leaves to approvers."""

    message: str
    meets_floor: bool
    """Whether the gate checked another requirement, and all of those passed."""


@dataclass(frozen=True, slots=True)
class GateOutcome:
    """A gate's verdict and message; `satisfied_by` describes the fix and is empty on a pass."""

    outcome: GateVerdict
    message: str
    satisfied_by: str = ""
    details: Mapping[str, float] = field(default_factory=dict, compare=False)
    """The violations, if the message alone does not identify them."""
    explanation: str = field(default="", compare=False)
    """The failure in the user's words. Unlike `message`, waivers and findings never compare it."""
    applicable: bool = field(default=True, compare=False)
    """False if the gate checked nothing."""
    layout: GateLayout | None = field(default=None, compare=False)
    """The description in parts, unless pages show it as it is."""
    missing_comparison: MissingComparison | None = field(default=None, compare=False)

    @classmethod
    def not_applicable(
        cls, message: str = "This gate does not apply to any item in the release."
    ) -> GateOutcome:
        """Return a result that does not block. Statements and API clients know it as ``pass``."""
        return cls(GateVerdict.PASS, message, applicable=False)

    @classmethod
    def for_item(
        cls, item: object, verdict: GateVerdict, text: str, satisfied_by: str = ""
    ) -> GateOutcome:
        """Start the message with the item. Pages name it in the row's title instead."""
        return cls(verdict, f"{item}: {text}", satisfied_by, layout=GateLayout(text))

    @property
    def description(self) -> str:
        """The text for pages, the API and notifications."""
        return self.explanation or self.message

    def with_note(self, *, before: str = "", after: str = "") -> GateOutcome:
        """Return the outcome with text around its message and its explanation."""
        return replace(
            self,
            message=" ".join(filter(None, (before, self.message, after))),
            explanation=self.explanation
            and " ".join(filter(None, (before, self.explanation, after))),
            layout=self.layout and self.layout.with_note(before=before, after=after),
        )

    @property
    def violations(self) -> Mapping[str, float]:
        """What a waiver has to cover; see `releases.gates.violations`."""
        if self.outcome in {GateVerdict.PASS, GateVerdict.WARN}:
            return {}
        return self.details or {self.message: 1}
