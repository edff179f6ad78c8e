"""Evaluate a policy's comparison and reproducibility gates for the items of a change request."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from catalog.models import ArtifactVersion
from models_registry.models import ModelVersion
from releases.gates.comparison import (
    digest_compared_values,
    evaluate_comparison,
    find_replaced_failures,
)
from releases.gates.comparison_results import ComparisonInputs
from releases.gates.gate import Gate, GateItem, GateOutcome
from releases.gates.measurements import MetricMeasurementSet, ReplacedFailure
from releases.gates.reproducibility import evaluate_reproducibility
from releases.model_review.comparison.champion import (
    ChampionModelVersion,
    ChampionVersionMap,
)
from releases.model_review.comparison.version_data import ModelVersionData
from releases.model_review.signatures import compare_signatures
from releases.models import ChangeKind, ChangeRequest, Evidence


@dataclass(frozen=True)
class ComparisonGateResult:
    """A gate outcome and the inputs that it is based on."""

    outcome: GateOutcome
    evidence: Evidence | None
    expires_at: datetime | None
    inputs: tuple[str, ...]
    sources: Sequence[Evidence]
    replaced_failures: tuple[ReplacedFailure, ...] = ()


@dataclass(frozen=True)
class ComparisonEvaluator:
    """Evaluates gates against data about the release's items and their champions."""

    change_request: ChangeRequest
    champions: ChampionVersionMap
    version_data: Mapping[int, ModelVersionData]
    manual_reports: Collection[int] = ()
    """The IDs of the reports that do not come from confirmed CI."""

    def has_manual_reports(self, data: ModelVersionData) -> bool:
        return any(report.pk in self.manual_reports for report in data.reports)

    def is_deployed(self, version: ArtifactVersion) -> bool:
        champion = self.champions.get((self.change_request.environment_id, version.artifact_id))
        return champion is not None and champion.version.pk == version.pk

    def get_records(self, gate: Gate, version: ArtifactVersion) -> list[ModelVersion]:
        """Return the registry records whose metrics the gate reads for this version."""
        champion = self.champions.get((self.change_request.environment_id, version.artifact_id))
        compares = gate.compare and any(metric.needs_champion for metric in gate.compare.metrics)
        versions = [version, champion.version] if champion and compares else [version]
        return [record for row in versions if (record := self.version_data[row.pk].record)]

    @property
    def reports(self) -> list[Evidence]:
        """Every report that a gate can read."""
        return [
            report
            for data in self.version_data.values()
            for reports in (data.reports, data.data, *data.other_reports.values())
            for report in reports
        ]

    def evaluate(
        self, gate: Gate, item: GateItem, version: ArtifactVersion
    ) -> ComparisonGateResult:
        challenger_data = self.version_data[version.pk]
        if gate.compare is None:
            requirements = gate.reproducibility
            if requirements is None:
                raise ValueError(
                    f"Gate {gate.name} is neither a comparison nor a reproducibility gate."
                )
            outcome = evaluate_reproducibility(gate, requirements, item, challenger_data.provenance)
            expiry_times = [
                report.valid_until for report in challenger_data.data if report.valid_until
            ]
            return ComparisonGateResult(
                outcome,
                None,
                min(expiry_times, default=None),
                tuple(challenger_data.provenance_inputs),
                challenger_data.data,
            )
        champion = self.champions.get((self.change_request.environment_id, version.artifact_id))
        champion_data = self.version_data[champion.version.pk] if champion else None
        kind = gate.evidence or ""
        reports = [
            *_get_reports(challenger_data, kind),
            *(_get_reports(champion_data, kind) if champion_data else ()),
        ]
        expiry_times = [report.valid_until for report in reports if report.valid_until]
        inputs = challenger_data.inputs if not kind else _get_report_digests(challenger_data, kind)
        if champion_data:
            champion_inputs = (
                _get_report_digests(champion_data, kind) if kind else champion_data.inputs
            )
            inputs = [*inputs, champion_data.version.digest, *champion_inputs]
        sides = self._build_sides(kind, challenger_data, champion, champion_data)
        imported = self._build_sides(
            kind, challenger_data.as_imported, champion, champion_data and champion_data.as_imported
        )
        # The snapshot digests cover the imported values, so only a changed value invalidates approvals.
        values = digest_compared_values(gate.compare, sides)
        if values != digest_compared_values(gate.compare, imported):
            inputs = [*inputs, *values]
        return ComparisonGateResult(
            evaluate_comparison(gate, gate.compare, item, sides),
            next(iter(_get_reports(challenger_data, kind)), None),
            min(expiry_times, default=None),
            tuple(inputs),
            reports,
            tuple(find_replaced_failures(gate.compare, item, sides)),
        )

    def _build_sides(
        self,
        kind: str,
        challenger_data: ModelVersionData,
        champion: ChampionModelVersion | None,
        champion_data: ModelVersionData | None,
    ) -> ComparisonInputs:
        measures = [
            (data.get_measures_for_kind(kind) if kind else data.measures)
            if data
            else MetricMeasurementSet()
            for data in (challenger_data, champion_data)
        ]
        own, other = challenger_data.record, champion_data.record if champion_data else None
        return ComparisonInputs(
            challenger=measures[0],
            environment=self.change_request.environment.name,
            champion=to_gate_item(champion.version) if champion else None,
            champion_measures=measures[1],
            why_not_compared=self._get_skip_reason(challenger_data, champion),
            kind=kind,
            has_manual_reports=self.has_manual_reports(challenger_data),
            champion_model_id=other.mlflow_model_id if other else "",
            has_other_inputs=bool(
                own and other and compare_signatures(other.signature, own.signature).inputs
            ),
        )

    def _get_skip_reason(
        self, challenger_data: ModelVersionData, champion: ChampionModelVersion | None
    ) -> str:
        """Return why the comparison is skipped: the version is already deployed, or this is a rollback."""
        if champion is None:
            return ""
        name = self.change_request.environment.name
        if champion.version.digest == challenger_data.version.digest:
            return f"This version is already deployed in {name}, so there is nothing to compare."
        if self.change_request.kind == ChangeKind.ROLLBACK:
            return (
                f"A rollback is not compared with {to_gate_item(champion.version)}, the version that "
                "it replaces."
            )
        return ""


def _get_reports(data: ModelVersionData, kind: str) -> Sequence[Evidence]:
    """Return the reports of the given kind, or the metrics and fairness reports if no kind is given."""
    return data.other_reports.get(kind, ()) if kind else data.reports


def _get_report_digests(data: ModelVersionData, kind: str) -> list[str]:
    return [f"sha256:{report.sha256}" for report in _get_reports(data, kind)]


def to_gate_item(version: ArtifactVersion) -> GateItem:
    """Convert a version to a gate item. Expects its artifact to be loaded."""
    return GateItem(version.artifact.name, version.artifact.kind, version.version, version.digest)
