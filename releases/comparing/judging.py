"""Evaluate a policy's comparison and reproducibility gates for the items of a change request."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from catalog.models import ArtifactVersion
from releases.comparing.champion import Champion, Champions, champions_in
from releases.comparing.known import Known, known_of
from releases.gates.change import Sides, judge_change
from releases.gates.gate import Gate, GateOutcome, Item
from releases.gates.measures import Measures
from releases.gates.reproducible import judge_reproducibility
from releases.models import ChangeKind, ChangeRequest, Evidence, ReleaseItem
from releases.policy_document import Policy


@dataclass(frozen=True)
class Judged:
    """A gate outcome and the inputs that it is based on."""

    outcome: GateOutcome
    evidence: Evidence | None
    runs_out_at: datetime | None
    inputs: tuple[str, ...]
    sources: Sequence[Evidence]


@dataclass(frozen=True)
class Judges:
    """Evaluates gates against data about the release's items and their champions."""

    change_request: ChangeRequest
    champions: Champions
    known: Mapping[int, Known]

    @property
    def reports(self) -> list[Evidence]:
        """Every report that a gate can read."""
        return [
            report
            for data in self.known.values()
            for reports in (data.reports, data.data, *data.others.values())
            for report in reports
        ]

    def judge(self, gate: Gate, item: Item, version: ArtifactVersion) -> Judged:
        """Evaluate a comparison or reproducibility gate for one item."""
        challenger_data = self.known[version.pk]
        if gate.compare is None:
            requirements = gate.reproducibility
            if requirements is None:
                raise ValueError(
                    f"Gate {gate.name} is neither a comparison nor a reproducibility gate."
                )
            outcome = judge_reproducibility(gate, requirements, item, challenger_data.provenance)
            expiry_times = [
                report.valid_until for report in challenger_data.data if report.valid_until
            ]
            return Judged(
                outcome,
                None,
                min(expiry_times, default=None),
                tuple(challenger_data.origins),
                challenger_data.data,
            )
        champion = self.champions.get((self.change_request.environment_id, version.artifact_id))
        champion_data = self.known[champion.version.pk] if champion else None
        kind = gate.evidence or ""
        reports = [
            *_read(challenger_data, kind),
            *(_read(champion_data, kind) if champion_data else ()),
        ]
        expiry_times = [report.valid_until for report in reports if report.valid_until]
        inputs = challenger_data.inputs if not kind else _digests(challenger_data, kind)
        if champion_data:
            champion_inputs = _digests(champion_data, kind) if kind else champion_data.inputs
            inputs = [*inputs, champion_data.version.digest, *champion_inputs]
        return Judged(
            judge_change(
                gate,
                gate.compare,
                item,
                self._sides(kind, challenger_data, champion, champion_data),
            ),
            next(iter(_read(challenger_data, kind)), None),
            min(expiry_times, default=None),
            tuple(inputs),
            reports,
        )

    def _sides(
        self,
        kind: str,
        challenger_data: Known,
        champion: Champion | None,
        champion_data: Known | None,
    ) -> Sides:
        measures = [
            (data.measured_by(kind) if kind else data.measures) if data else Measures()
            for data in (challenger_data, champion_data)
        ]
        return Sides(
            challenger=measures[0],
            environment=self.change_request.environment.name,
            champion=item_of(champion.version) if champion else None,
            champion_measures=measures[1],
            why_not_compared=self._why_not(challenger_data, champion),
            kind=kind,
        )

    def _why_not(self, challenger_data: Known, champion: Champion | None) -> str:
        """Return why the comparison is skipped: the version is already deployed, or this is a rollback."""
        if champion is None:
            return ""
        name = self.change_request.environment.name
        if champion.version.digest == challenger_data.version.digest:
            return f"This version is already deployed in {name}, so there is nothing to compare."
        if self.change_request.kind == ChangeKind.ROLLBACK:
            return (
                f"A rollback is not compared with {item_of(champion.version)}, the version that "
                "it replaces."
            )
        return ""


def _read(data: Known, kind: str) -> Sequence[Evidence]:
    """Return the reports of the given kind, or the metrics and fairness reports if no kind is given."""
    return data.others.get(kind, ()) if kind else data.reports


def _digests(data: Known, kind: str) -> list[str]:
    return [f"sha256:{report.sha256}" for report in _read(data, kind)]


def judges_of(
    change_request: ChangeRequest, policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> Judges | None:
    """Return an evaluator, or None if the policy has no such gates. Runs three queries in total."""
    if not any(gate.compare or gate.reproducibility for gate in policy.gates):
        return None
    versions = [item.artifact_version for item in items]
    champions = champions_in(
        [change_request.environment_id], {version.artifact_id for version in versions}
    )
    champion_versions = [champion.version for champion in champions.values()]
    kinds = {gate.evidence for gate in policy.gates if gate.compare and gate.evidence}
    data = known_of([*versions, *champion_versions], at=at, kinds=kinds)
    return Judges(change_request, champions, data)


def item_of(version: ArtifactVersion) -> Item:
    """Convert a version to a gate item. Expects its artifact to be loaded."""
    return Item(version.artifact.name, version.artifact.kind, version.version, version.digest)
