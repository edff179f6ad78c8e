"""The risks in gate results that do not block, and in unchecked items."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from catalog.models import ArtifactKind, ArtifactVersion
from common.text_lists import join_first
from releases.context.change import ChangeContext
from releases.evidence.prompt_evaluations import get_evaluator_ids
from releases.gates.comparison import format_decimal
from releases.gates.limits import reads_any
from releases.models import ChangeKind, Evidence
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.reasons.reason import list_findings
from releases.rules.failed_reports import FailedReport, find_failed_reports
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.manifest_gates import reads_manifest_diff
from releases.rules.risks.report_findings import (
    find_deployed_failures,
    identify_failures,
    identify_flaws,
)
from releases.rules.risks.tolerance import find_tolerating_gates
from releases.states import GateVerdict
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome

MAX_FAILED_REPORTS: Final = 5
MAX_REPLACED_METRICS: Final = 10


def find_unblocked_failures(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Iterator[Reason]:
    """A gate that reads a failed report and still passes must not hide it."""
    risks = []
    for failure in find_failed_reports(context, gates):
        report, verdicts = failure.report, failure.verdicts
        # The findings of an item's own scan are risks by name, with their own severity.
        is_named = failure.is_own and _has_only_findings(report)
        if GateVerdict.FAIL in verdicts or (verdicts and is_named):
            continue
        is_minor = is_named or verdicts == {GateVerdict.PASS} or not failure.still_counts(unless=())
        is_deployed = report.artifact_version_id in context.applied_version_ids.values()
        risk = Risk.FAILED_REPORT(
            "{detail}",
            detail=failure.message if failure.is_own else failure.message + _name_flaws(report),
            report=report.pk,
            is_deployed=is_deployed,
            is_summary=is_named,
        )
        risk = risk.with_link(report.get_absolute_url(), "View report")
        findings = [] if is_named else _find_undecided(context, failure)
        risks.append(risk.serious(findings, when=bool(findings) or not is_minor))
    risks.sort(key=lambda risk: (not risk.is_serious, not risk.findings))
    yield from risks[:MAX_FAILED_REPORTS]
    if count := len(risks[MAX_FAILED_REPORTS:]):
        more = Risk.FAILED_REPORT("{count} more report{count:plural} failed.", count=count)
        findings = list_findings(risks[MAX_FAILED_REPORTS:])
        yield more.with_link("#cr-reports", "View reports").serious(findings, when=bool(findings))


def _name_flaws(report: Evidence) -> str:
    """No other risk names those of an earlier build or a replaced scan."""
    names = list(dict.fromkeys(finding.label for _, finding in identify_flaws(report)))
    return f" Findings: {join_first(names, 5)}." if names else ""


def _find_undecided(context: ChangeContext, failure: FailedReport) -> list[RiskFinding]:
    """Return the failures that no gate has decided, and that the deployed content does not have."""
    if not (context.changed and failure.still_counts(unless=())) or _is_decided(context, failure):
        return []
    running = find_deployed_failures(context, failure.report)
    # An item's own scan names its vulnerabilities in other risks.
    findings = identify_failures(failure.report, with_flaws=not failure.is_own)
    return [finding for finding in findings if finding not in running]


def _is_decided(context: ChangeContext, failure: FailedReport) -> bool:
    """A gate on a scan's vulnerabilities says nothing about the secrets that it found."""
    if failure.verdicts == {GateVerdict.PASS} and failure.report.facts.get("secrets"):
        return any(
            reads_any(gate, {"secrets"}) for gate in find_tolerating_gates(context, failure.gates)
        )
    return bool(failure.verdicts)


def _has_only_findings(report: Evidence) -> bool:
    """A scan also fails if it finds secrets or does not finish."""
    is_scan = get_evidence_kind(report.kind).names_flaws
    return is_scan and report.outcome == EvidenceOutcome.FAIL and not report.facts.get("secrets")


def find_replaced_metrics(context: ChangeContext, gates: Sequence[GateFinding]) -> list[Reason]:
    risks = (
        Risk.REPLACED_METRIC(
            "{version}: {metric} is {value}, replacing {earlier}, with which the gate {gate} fails.",
            version=champion or gate.item.artifact_version,
            metric=row.label,
            value=format_decimal(row.value),
            earlier=format_decimal(earlier),
            gate=gate.gate,
        ).serious(None if gate.item.artifact_version in context.changed else ())
        for gate in gates
        for row, earlier, champion in gate.replaced_failures
        if gate.item and row.value is not None
    )
    return list(islice(risks, MAX_REPLACED_METRICS))


def find_unchecked_items(
    context: ChangeContext, findings: Sequence[GateFinding]
) -> Iterator[Reason]:
    gates = {gate.name: gate for gate in context.gates.definitions if gate.reads_reports}
    results = [row for row in findings if row.gate in gates and row.outcome.applicable]

    def is_checked(version: ArtifactVersion) -> bool:
        return any(
            result.covers(version, gates[result.gate])
            for result in results
            if version.artifact.kind == ArtifactKind.CHART
            or not reads_manifest_diff(gates[result.gate])
        )

    if versions := [version for version in context.changed if not is_checked(version)]:
        yield Risk.UNCHECKED_ITEM("No gate checked a report about {versions}.", versions=versions)


def find_waived_gates(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """A waiver needs no second decision, but approvers see it."""
    for finding in gates:
        if finding.waiver is not None:
            ends, starts = finding.waiver.expires_at, context.earliest_start
            template = "".join([
                "The gate {gate} for {version}" if finding.item else "The gate {gate}",
                " is waived until {until}",
                ", which is before this change can start" if starts and ends <= starts else "",
                ". Its result: {detail}",
            ])  # fmt: skip
            yield Risk.WAIVED_GATE(
                template,
                gate=finding.gate,
                version=finding.item and finding.item.artifact_version,
                until=f"{ends:%Y-%m-%d %H:%M} UTC",
                detail=finding.outcome.description,
                waiver=finding.waiver.pk,
            ).serious(findings=())


def find_unmet_gates(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """Yield what would block a promotion, but not this rollback or emergency change."""
    for gate in gates:
        if gate.unmet is None:
            continue
        if context.kind == ChangeKind.EMERGENCY:
            code, template = Risk.SKIPPED_PREREQUISITE, "It skips an earlier environment. {detail}"
        else:
            code, template = Risk.UNMET_GATE, "The gate {gate} is not met. {detail}"
        risk = code(template, gate=gate.gate, detail=gate.outcome.description)
        digest = gate.item.artifact_version.digest if gate.item else ""
        yield risk.with_link("#gates-title", "View gates").serious(
            RiskFinding.of(code, gate.gate, digest, name, label=f"the gate {gate.gate}")
            for name in sorted(gate.unmet) or [""]
        )


def find_gate_warnings(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """Yield the first warning of each gate. Unknown authors that the policy allows are ordinary."""
    warnings = defaultdict(list)
    unchanged = [
        step.to
        for step in context.steps
        if not (step.changes_content_or_commit or context.changes_values)
    ]
    for finding in gates:
        is_warning = finding.outcome.outcome == GateVerdict.WARN and finding.unmet is None
        is_spared = finding.params.get("is_exempt") and not finding.outcome.applicable
        is_ordinary = finding.gate == KNOWN_AUTHORS_GATE or is_spared
        if is_warning and not (is_ordinary or finding.only_lacks_comparison):
            warnings[finding.gate].append(finding)
    for name, (first, *others) in warnings.items():
        template = "The gate {gate} has a warning. {detail}"
        template += " It also warns about {others} more item{others:plural}." if others else ""
        risk = Risk.GATE_WARNING(
            template,
            gate=name,
            detail=first.outcome.description,
            others=len(others),
            is_deployed=all(
                row.item and row.item.artifact_version in unchanged for row in (first, *others)
            ),
            **first.params,
        )
        risk = replace(risk, advice=first.outcome.satisfied_by, actor=first.actor)
        yield risk.with_link("#gates-title", "View gates")
    if any(finding.params.get("accepts_other_branch") for finding in gates):
        yield Risk.RELEASE_BRANCHES_NOT_SET(
            "This change has commits that are not on the default branch. Their reviews count, "
            "because the repository's release branches are not set."
        )


def find_manual_evidence(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    """Passed gates are collapsed, which would otherwise hide who supplied their evidence."""
    uploaders: set[int] = set()
    issuers: set[int] = set()
    evaluators: set[int] = set()
    for gate in gates:
        direct = {report.added_by_id for report in gate.sources}
        named = {pk for report in gate.sources for pk in get_evaluator_ids(report)}
        uploaders |= gate.uploaders & direct
        evaluators |= gate.uploaders & named
        issuers |= gate.uploaders - direct - named
    if uploaders:
        risk = Risk.MANUAL_EVIDENCE("Gates read evidence that {users} uploaded manually.")
        yield risk.with_users(context.people.get_names(uploaders))
    if evaluators:
        risk = Risk.MANUAL_EVIDENCE(
            "Gates read an MLflow evaluation that ran under the name of {users}."
        )
        yield risk.with_users(context.people.get_names(evaluators))
    if issuers:
        yield Risk.UNCONFIRMED_CREDENTIAL(
            "Gates read evidence from an unconfirmed credential that {users} issued."
        ).with_users(context.people.get_names(issuers))
