"""The result of evaluating one gate."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Final, NamedTuple, Unpack

from catalog.models import ArtifactVersion
from releases.context.change import ChangeContext
from releases.evidence.current_reports import NO_REPORTS, CurrentReports
from releases.gates import GateOutcome
from releases.gates.gate import Gate
from releases.gates.layout import LAYOUT_PARAM
from releases.gates.measurements import ReplacedFailure
from releases.gates.violations import UNLISTED_FINDINGS_MARKER, Violations, fingerprint
from releases.models import Evidence, GateResult, ReleaseItem, Waiver
from releases.reasons import Blocker, Reason
from releases.reasons.params import GateParams
from releases.states import GateVerdict

KNOWN_AUTHORS_GATE: Final = "known authors"
"""The name of the built-in separation-of-duties gate. Part of approval statements, so it must not change."""


class GateFinding(NamedTuple):
    """The result of one gate for one item, or for the whole release."""

    gate: str
    item: ReleaseItem | None
    outcome: GateOutcome
    evidence: Evidence | None
    expires_at: datetime | None = None
    reports: CurrentReports = NO_REPORTS
    """All reports that the gate read."""
    vex_reports: CurrentReports = NO_REPORTS
    """The VEX reports that suppressed findings."""
    inputs: tuple[str, ...] = ()
    """Digests of other inputs, such as the champion, MLflow snapshots, a model card or VEX reports."""
    waiver: Waiver | None = None
    waived_outcome: GateVerdict | None = None
    """The verdict without the waiver."""
    exceeds_waiver: bool = False
    """Whether it blocks because an active waiver does not cover all of it."""
    sources: Sequence[Evidence] = ()
    """The reports behind the outcome, including those of a comparison; without VEX."""
    uploaders: frozenset[int] = frozenset()
    """The users who uploaded any of those reports manually."""
    reads_validation: bool = False
    unless_waived: GateOutcome | None = None
    """The warning that replaces a failure. A waiver comes first, because approvals may rest on it."""
    unmet: Violations | None = None
    """What would block, but is only a serious risk for this rollback or emergency change."""
    replaced_failures: Sequence[ReplacedFailure] = ()
    is_pending: bool = False
    """Whether a worker is about to read its input. The request stays in checking until then."""
    code: Blocker | None = None
    """The code of its blocker, if the verdict does not tell."""
    actor: str = ""
    """Who can fix it, if the code does not tell."""
    params: GateParams = GateParams()

    def with_params(self, **params: Unpack[GateParams]) -> GateFinding:
        return self._replace(params={**self.params, **params})

    @property
    def stored_params(self) -> dict[str, Any]:
        layout = self.outcome.layout
        return {**self.params, LAYOUT_PARAM: layout and layout.serialize()}

    @property
    def violations(self) -> Violations:
        """What a waiver has to cover."""
        violations = dict(self.outcome.violations)
        if violations.pop(UNLISTED_FINDINGS_MARKER, None):
            reports = fingerprint(sorted(row.sha256 for row in self.sources))
            violations[f"{UNLISTED_FINDINGS_MARKER} (reports {reports})"] = 1
        return violations

    @property
    def is_passing(self) -> bool:
        """Whether the verdict is pass, warn or waived."""
        return self.outcome.outcome.is_passing

    @property
    def only_lacks_comparison(self) -> bool:
        """Whether it warns only because the champion has no comparable value."""
        missing = self.outcome.missing_comparison
        return bool(missing and missing.meets_floor and self.outcome.outcome == GateVerdict.WARN)

    @property
    def has_no_report(self) -> bool:
        """Whether the gate had nothing to read about its item."""
        is_inconclusive = self.outcome.outcome == GateVerdict.INCONCLUSIVE
        return self.item is not None and is_inconclusive and not self.sources

    def covers(self, version: ArtifactVersion, gate: Gate) -> bool:
        """Return whether this result of the gate is about the version."""
        if self.item:
            return self.item.artifact_version_id == version.pk
        artifact = version.artifact
        return gate.applies_to.covers(
            artifact.name, artifact.kind, version.file_name, *artifact.registry_names
        )

    @property
    def blocker(self) -> Reason:
        """The failure, the next step and, if a report from CI failed, the URL of the build."""
        outcome, version = self.outcome, self.item.artifact_version if self.item else None
        has_failed = outcome.outcome == GateVerdict.FAIL
        code = self.code or (Blocker.GATE_FAILED if has_failed else Blocker.GATE_INCONCLUSIVE)
        has_failed_in_ci = has_failed and self.evidence and not self.uploaders
        reason = (Blocker.GATE_PENDING if self.is_pending else code)(
            "{detail}",
            detail=outcome.description,
            gate=self.gate,
            artifact_version=version.pk if version else None,
            build_url=version.build_url if version and has_failed_in_ci else "",
            **self.params,
        )
        audit_text = f"{outcome.message} {outcome.satisfied_by}".rstrip()
        return replace(reason, advice=outcome.satisfied_by, actor=self.actor, audit_text=audit_text)

    @property
    def statement_entry(self) -> dict[str, Any]:
        """The gate's entry in the approval statement: its verdict and the digests of its inputs."""
        entry: dict[str, Any] = {
            "gate": self.gate,
            "item": self.item.artifact_version.reference if self.item else None,
            "outcome": str(self.outcome.outcome),
            "evidence": f"sha256:{self.evidence.sha256}" if self.evidence else None,
        }
        if len(self.reports.rows) > 1:
            entry["reports"] = self.reports.digests
        if self.inputs:
            entry["inputs"] = list(self.inputs)
        if self.waiver is not None:
            until = self.waiver.expires_at.isoformat()
            entry["waiver"] = {
                "id": self.waiver.pk,
                "of": str(self.waived_outcome),
                "until": until,
            }
        return entry


def build_gate_results(context: ChangeContext, findings: Sequence[GateFinding]) -> list[GateResult]:
    """Return the findings as unsaved rows."""
    return [
        GateResult(
            change_request=context.change_request,
            position=position,
            name=finding.gate,
            item=finding.item,
            outcome=finding.outcome.outcome,
            applicable=finding.outcome.applicable,
            detail=finding.outcome.description,
            satisfied_by=finding.outcome.satisfied_by,
            evidence=finding.evidence,
            reports=[*finding.reports.summarize(), *finding.vex_reports.summarize_vex()],
            waiver=finding.waiver,
            manual_uploaders=sorted(finding.uploaders),
            params=finding.stored_params,
            evaluated_at=context.at,
        )
        for position, finding in enumerate(findings)
    ]
