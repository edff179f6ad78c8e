"""Check model versions against the limits that production sets on their metrics, whatever it runs."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, Self

from catalog.models import ArtifactKind, ArtifactVersion, Environment, Tier
from models_registry.inventory.tiers import find_risk_tiers
from releases.changes.auto_promotion import is_unattended
from releases.context.gate_inputs import (
    TIME_BEFORE_ANY_EXPIRY,
    build_gate_item,
    reads_card,
    reads_validation,
)
from releases.evidence.current_reports import CurrentReports
from releases.gates import Gate, GateContext, GateItem, GateOutcome, evaluate_on_reports
from releases.gates.checks import ComparisonCheck
from releases.gates.comparison import evaluate_comparison
from releases.gates.comparison_results import ComparisonInputs
from releases.gates.gate import METRICS_KIND
from releases.gates.multi_report import select_reports
from releases.gates.registry_metrics import RegistryMetricCheck
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import ChangeKind, Evidence, ModelCandidate, ReleaseItem
from releases.policy.baselines.effective import get_effective_policy
from releases.policy.document import Policy
from releases.states import GateVerdict

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class MissedFloor(NamedTuple):
    """A version that is below an environment's floor or, if the outcome is inconclusive, may be."""

    version: ArtifactVersion
    environment: str
    outcome: GateOutcome

    @property
    def has_failed(self) -> bool:
        return self.outcome.outcome == GateVerdict.FAIL


@dataclass(frozen=True)
class ProductionFloor:
    environment: Environment
    policy: Policy | None

    @classmethod
    def load(cls, start: Environment) -> Self:
        """Production is the first environment of that tier from ``start`` on, or else the last one."""
        later = start.project.environments.in_use().filter(position__gt=start.position)
        path = [start, *later.order_by("position")]
        production = next((row for row in path if row.tier == Tier.PRODUCTION), path[-1])
        return cls(production, get_effective_policy(production).policy)

    def find_misses(self, versions: Sequence[ModelVersionData]) -> dict[int, MissedFloor]:
        """Return the worst result of each version that does not pass, by its ID."""
        if self.policy is None or self.environment.report_only:
            return {}
        needs_tiers = self.policy.reads_model_tiers
        tiers = find_risk_tiers([data.version for data in versions]) if needs_tiers else {}
        misses: dict[int, MissedFloor] = {}
        for data in versions:
            item = build_gate_item(ReleaseItem(artifact_version=data.version))
            item = replace(item, risk_tier=tiers.get(data.version.pk))
            for outcome in self._check(self.policy.gates, item, data):
                miss = MissedFloor(data.version, self.environment.name, outcome)
                if miss.has_failed or not (outcome.outcome.is_passing or data.version.pk in misses):
                    misses[data.version.pk] = miss
        return misses

    def _check(
        self, gates: Sequence[Gate], item: GateItem, data: ModelVersionData
    ) -> Iterator[GateOutcome]:
        for gate in gates:
            is_enforced = gate.failure_verdict == GateVerdict.FAIL
            if not (gate.reads_model_metrics and gate.applies_to.includes(item) and is_enforced):
                continue
            if gate.compare:
                yield self._check_thresholds(gate, gate.compare, item, data)
            elif not (reads_card(gate) or reads_validation(gate)):
                yield from self._check_expression(gate, item, data)

    def _check_thresholds(
        self, gate: Gate, compare: ComparisonCheck, item: GateItem, data: ModelVersionData
    ) -> GateOutcome:
        floors = tuple(
            replace(row, min_absolute_change=None, min_relative_change=None)
            for row in compare.metrics
            if row.threshold is not None
        )
        inputs = ComparisonInputs(data.measures, self.environment.name)
        return evaluate_comparison(gate, replace(compare, metrics=floors), item, inputs)

    def _check_expression(
        self, gate: Gate, item: GateItem, data: ModelVersionData
    ) -> Iterator[GateOutcome]:
        """Only a failure counts, because the report may come from a test in an earlier environment."""
        environment = self.environment
        variables = GateContext(environment.project.slug, "", environment.name, environment.tier)
        evaluate = partial(
            evaluate_on_reports, gate, item, context=variables, now=TIME_BEFORE_ANY_EXPIRY
        )
        reports = select_reports(gate, CurrentReports(data.metrics[::-1]).gate_inputs)
        check = RegistryMetricCheck(gate, item, reports, data.measures)
        outcome = check.evaluate(evaluate) if check.measurements else evaluate(reports)
        if outcome.outcome == GateVerdict.FAIL:
            yield outcome


def find_missed_floors(context: "ChangeContext") -> list[MissedFloor]:
    """Return the models that must not reach an earlier environment unless someone asks for them."""
    request = context.change_request
    models = [row for row in context.changed if row.artifact.kind == ArtifactKind.MODEL]
    if not models or request.kind != ChangeKind.PROMOTION or not request.is_before_deployment:
        return []
    if context.environment.tier == Tier.PRODUCTION or not is_unattended(request):
        return []
    floor = ProductionFloor.load(context.environment)
    if floor.environment == context.environment:
        return []
    misses = floor.find_misses(list(load_version_data(models, at=context.at).values())).values()
    return [miss for miss in misses if miss.has_failed or _awaits_score(miss.version)]


def _awaits_score(version: ArtifactVersion) -> bool:
    """A team that uploads its scores may measure them in this environment, unless it runs sweeps."""
    candidates = ModelCandidate.objects.filter(version__artifact_version=version)
    if candidates.exclude(sweep=None).exists():
        return True
    reports = Evidence.objects.without_monitoring().filter(
        kind=METRICS_KIND, artifact_version__artifact=version.artifact_id
    )
    return not reports.exists()
