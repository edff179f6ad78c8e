"""Build the gate and approval rule rows of the change request page."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final

from django.urls import reverse

from catalog.accounts.authentication_methods import describe_method
from catalog.zones import format_local_time
from portal.change_requests.blockers import is_code_review, link_gate
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.gate_metrics import get_gate_layout
from portal.change_requests.tabs import PageTabs
from releases.changes.list_rows import describe_second_person
from releases.evidence.display import get_kind_title
from releases.gates.layout import GateMetric
from releases.models import Approval, ApprovalDecision, GateResult, Release, Waiver
from releases.policy.document import Policy
from releases.reasons import Effect, Reason
from releases.reasons.explanation import count_reviews
from releases.reasons.stored import get_reasons
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE
from releases.states import GateVerdict

_VERDICT_ORDER: Final = {
    GateVerdict.FAIL: 0,
    GateVerdict.ERROR: 1,
    GateVerdict.INCONCLUSIVE: 2,
    GateVerdict.WARN: 3,
    GateVerdict.WAIVED: 4,
    GateVerdict.PASS: 5,
}


@dataclass(frozen=True, kw_only=True)
class ReportLine:
    """One report in a list."""

    name: str
    outcome: str
    summary: str
    url: str


@dataclass(frozen=True, kw_only=True)
class GateRow:
    """A row in ``components/gate_row.html``."""

    name: str
    outcome: str
    detail: str
    metrics: Sequence[GateMetric] = ()
    build_url: str = ""
    remedy: str = ""
    blocker: Reason | None = None
    expression: str = ""
    values: str = ""
    evidence_url: str = ""
    evidence_label: str = ""
    reports: list[ReportLine] = field(default_factory=list)
    uploaded_by: Sequence[str] = ()
    issued_by: Sequence[str] = ()
    waived_by: str = ""
    waived_until: datetime | None = None
    waiver_reason: str = ""
    waiver_url: str = ""


@dataclass(frozen=True, kw_only=True)
class ApprovalRow:
    """An approval or rejection in ``components/approval.html``."""

    name: str
    decision: str
    created_at: datetime
    principals: Sequence[str] = ()
    comment: str = ""
    invalidation_reason: str = ""
    reauthentication: str = ""


@dataclass(frozen=True, kw_only=True)
class ExcludedApprover:
    """A user who has the required role but cannot approve, and the reason."""

    name: str
    reason: str


@dataclass(frozen=True, kw_only=True)
class RuleRow:
    """A row in ``components/approval_rules.html``."""

    name: str
    required: int
    given: int
    missing: int
    reason: str = ""
    note: str = ""
    eligible: list[str] = field(default_factory=list)
    signatures: list[ApprovalRow] = field(default_factory=list)
    excluded: list[ExcludedApprover] = field(default_factory=list)


def get_gate_rows(detail: ChangeRequestDetail, tabs: PageTabs) -> list[GateRow]:
    """Return the change request's gate rows. Blocking gates come first, and link to their fix."""
    results = _sort_results(detail.gates)
    request = detail.change_request
    rows = build_gate_rows(
        results, detail.policy, request.release, get_reasons(request, Effect.BLOCK)
    )
    for index, result in enumerate(results):
        has_unknown = result.name == KNOWN_AUTHORS_GATE and detail.change_request.unknown_authors
        if GateVerdict(result.outcome).is_passing and not (
            has_unknown or is_code_review(result, detail)
        ):
            continue
        link = link_gate(result, detail)
        if link.url != "#gates-title":
            rows[index] = replace(
                rows[index],
                remedy=link.message,
                evidence_url=tabs.resolve(link.url),
                evidence_label=link.label,
            )
    return rows


def build_gate_rows(
    gate_results: Sequence[GateResult],
    policy: Policy | None,
    release: Release,
    blockers: Sequence[Reason] = (),
) -> list[GateRow]:
    """Return a row for each gate result, blocking gates first."""
    gates_by_name = {gate.name: gate for gate in policy.gates} if policy else {}
    by_gate = {
        (row.params.get("gate"), row.params.get("artifact_version")): row for row in blockers
    }
    rows = []
    for result in _sort_results(gate_results):
        gate = gates_by_name.get(result.name)
        title = policy.get_gate_title(result.name) if policy else result.name
        expression = gate.expression if gate else ""
        blocker = by_gate.get(
            (result.name, result.item.artifact_version_id if result.item else None)
        )
        rows.append(replace(_build_gate_row(result, title, expression, release), blocker=blocker))
    return rows


def _sort_results(results: Sequence[GateResult]) -> list[GateResult]:
    return sorted(
        results, key=lambda result: (_VERDICT_ORDER[GateVerdict(result.outcome)], result.position)
    )


def get_rule_rows(detail: ChangeRequestDetail) -> list[RuleRow]:
    """Return the approval rules with their approvals, eligible approvers and excluded users."""
    valid_approvals = {
        approval.person.username: build_approval_row(approval, detail)
        for approval in detail.approvals
        if approval.voided_at is None and approval.decision != ApprovalDecision.REJECTED
    }
    return build_rule_rows(detail.rules, valid_approvals)


def build_rule_rows(
    rules: Sequence[Mapping[str, Any]], valid_approvals: Mapping[str, ApprovalRow]
) -> list[RuleRow]:
    """Return a row for each rule, given the valid approvals by username."""
    return [_build_rule_row(rule, valid_approvals) for rule in rules]


def get_other_reviews(detail: ChangeRequestDetail) -> list[ApprovalRow]:
    """Return reviews that count toward no rule: rejections, and invalidated or extra approvals."""
    counted = {approver["username"] for rule in detail.rules for approver in _get_reviewers(rule)}
    return [
        build_approval_row(approval, detail)
        for approval in detail.approvals
        if approval.voided_at
        or approval.decision == ApprovalDecision.REJECTED
        or approval.person.username not in counted
    ]


def summarize_approvals(detail: ChangeRequestDetail) -> str:
    given, required = count_reviews(detail.rules)
    return f"{given} of {required}"


def build_approval_row(approval: Approval, detail: ChangeRequestDetail) -> ApprovalRow:
    return ApprovalRow(
        name=approval.person_name,
        decision=approval.decision,
        created_at=approval.given_at,
        principals=detail.data.principals[approval.pk],
        comment=approval.comment,
        invalidation_reason=_describe_invalidation(approval),
        reauthentication=describe_method(approval.reauthentication),
    )


def _describe_invalidation(approval: Approval) -> str:
    if not approval.voided_at:
        return ""
    reason = approval.void_reason or "no longer valid"
    return f"{reason[:1].upper()}{reason[1:]}."


def _build_gate_row(result: GateResult, title: str, expression: str, release: Release) -> GateRow:
    item_suffix = f" · {result.item}" if result.item else ""
    evidence = result.evidence
    layout = get_gate_layout(result, expression)
    values, message = "", layout.text
    if layout.lists_values and evidence and evidence.summary and not result.reports:
        values, message = message, evidence.summary
    has_build = evidence and result.outcome != GateVerdict.PASS and not result.manual_uploaders
    return GateRow(
        name=f"{title}{item_suffix}",
        outcome=result.status,
        detail=message,
        metrics=list(layout.metrics),
        build_url=result.item.artifact_version.build_url if has_build and result.item else "",
        remedy=result.satisfied_by,
        expression=expression,
        values=values,
        evidence_url=(
            get_report_url(evidence.pk, evidence.artifact_version_id, release)
            if evidence
            else _get_upload_url(result)
        ),
        evidence_label=get_kind_title(evidence.kind) if evidence else str(result.item or ""),
        reports=[
            ReportLine(
                name=report.get("path") or report["name"],
                outcome=report["outcome"],
                summary=report["summary"],
                url=get_report_url(report["id"], report["artifact_version"], release),
            )
            for report in result.reports
        ],
        uploaded_by=result.uploader_names,
        issued_by=result.issuer_names,
        **(_get_waiver_fields(result.waiver) if result.waiver else {}),
    )


def _get_upload_url(result: GateResult) -> str:
    """Return the URL for uploading missing evidence, if the gate applies to an artifact version."""
    if result.item is None or result.outcome != GateVerdict.INCONCLUSIVE:
        return ""
    page = reverse("releases:artifact-version", args=[result.item.artifact_version_id])
    return f"{page}#add-evidence-title"


def _get_waiver_fields(waiver: Waiver) -> dict[str, Any]:
    control = waiver.compensating_control
    return {
        "waived_by": waiver.waived_by.display_name,
        "waived_until": waiver.expires_at,
        "waiver_reason": f"{waiver.reason} Compensating control: {control}"
        if control
        else waiver.reason,
        "waiver_url": reverse("releases:waiver", args=[waiver.pk]),
    }


def get_report_url(report: int, artifact_version: int | None, release: Release) -> str:
    if artifact_version:
        page = reverse("releases:artifact-version", args=[artifact_version])
    else:
        page = reverse("releases:release", args=[release.project.slug, release.version])
    return f"{page}#evidence-{report}"


def _get_reviewers(rule: Mapping[str, Any]) -> list[dict[str, str]]:
    return [*rule["signed_by"], *rule.get("confirmed_by", ())]


def _build_rule_row(rule: Mapping[str, Any], valid_approvals: Mapping[str, ApprovalRow]) -> RuleRow:
    names = [entry["username"] for entry in _get_reviewers(rule)]
    approvals = [valid_approvals[name] for name in names if name in valid_approvals]
    given, required = count_reviews([rule])
    return RuleRow(
        name=rule["title"],
        required=required,
        given=given,
        missing=required - given,
        reason=rule.get("reason", ""),
        note=describe_second_person(rule),
        eligible=[
            _format_approver(entry)
            for entry in sorted(rule["eligible"], key=lambda entry: "away_until" in entry)
        ],
        signatures=approvals,
        excluded=[
            ExcludedApprover(
                name=entry["name"], reason=f"{entry['why'][:1].upper()}{entry['why'][1:]}."
            )
            for entry in rule["excluded"]
        ],
    )


def _format_approver(approver: Mapping[str, str]) -> str:
    """Return the approver's name and, if they are absent, their return date."""
    if "away_until" not in approver:
        return approver["name"]
    return (
        f"{approver['name']} (away until "
        f"{format_local_time(datetime.fromisoformat(approver['away_until']))})"
    )
