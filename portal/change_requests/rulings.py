"""Build the gate and approval rule rows of the change request page."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from django.urls import reverse

from catalog.zones import in_words
from portal.change_requests.story import Story
from releases.models import Approval, ApprovalDecision, GateResult, Release, Waiver
from releases.outcomes import GateVerdict
from releases.policy_document import Policy
from releases.reports import name_of

_ORDER: Final = {
    GateVerdict.FAIL: 0,
    GateVerdict.ERROR: 1,
    GateVerdict.INCONCLUSIVE: 2,
    GateVerdict.WARN: 3,
    GateVerdict.WAIVED: 4,
    GateVerdict.PASS: 5,
}


@dataclass(frozen=True, kw_only=True)
class ReportLine:
    """One of several reports that a gate evaluated together."""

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
    remedy: str = ""
    expression: str = ""
    evidence_url: str = ""
    evidence_label: str = ""
    reports: list[ReportLine] = field(default_factory=list)
    uploaded_by: Sequence[str] = ()
    waived_by: str = ""
    waived_until: datetime | None = None
    waived_because: str = ""
    waiver_url: str = ""


@dataclass(frozen=True, kw_only=True)
class Signature:
    """An approval or rejection in ``components/signature.html``."""

    name: str
    decision: str
    when: datetime
    comment: str = ""
    voided_because: str = ""


@dataclass(frozen=True, kw_only=True)
class Excluded:
    """A user who has the required role but cannot approve, and the reason."""

    name: str
    reason: str


@dataclass(frozen=True, kw_only=True)
class RuleRow:
    """A row in ``components/rule_row.html``."""

    name: str
    required: int
    given: int
    missing: int
    sentence: str = ""
    eligible: list[str] = field(default_factory=list)
    signatures: list[Signature] = field(default_factory=list)
    excluded: list[Excluded] = field(default_factory=list)


def gates_of(detail: Story) -> list[GateRow]:
    """Return the change request's gate rows, blocking gates first."""
    return gate_rows(detail.gates, detail.policy, detail.change_request.release)


def gate_rows(
    gate_results: Sequence[GateResult], policy: Policy | None, release: Release
) -> list[GateRow]:
    """Return a row for each gate result, blocking gates first."""
    gates_by_name = {gate.name: gate for gate in policy.gates} if policy else {}
    results = sorted(
        gate_results, key=lambda result: (_ORDER[GateVerdict(result.outcome)], result.position)
    )
    rows = []
    for result in results:
        gate = gates_by_name.get(result.name)
        title = (gate.title if gate else "") or result.name[:1].upper() + result.name[1:]
        expression = gate.expression if gate else ""
        rows.append(_gate(result, title, expression, release))
    return rows


def gates_in_words(detail: Story) -> str:
    """Summarize how many gates passed."""
    passed_count = sum(GateVerdict(result.outcome).lets_through for result in detail.gates)
    return f"{passed_count} of {len(detail.gates)} passed"


def rules_of(detail: Story) -> list[RuleRow]:
    """Return the approval rules with their approvals, eligible approvers and excluded users."""
    valid_approvals = {
        approval.person.username: approval
        for approval in detail.approvals
        if approval.voided_at is None and approval.decision == ApprovalDecision.APPROVED
    }
    return rule_rows(detail.rules, valid_approvals)


def rule_rows(
    rules: Sequence[Mapping[str, Any]], valid_approvals: Mapping[str, Approval]
) -> list[RuleRow]:
    """Return a row for each rule, given the valid approvals by username."""
    return [_rule(rule, valid_approvals) for rule in rules]


def other_signatures(detail: Story) -> list[Signature]:
    """Return reviews that count toward no rule: rejections, and invalidated or extra approvals."""
    counted = {approver["username"] for rule in detail.rules for approver in rule["signed_by"]}
    return [
        signature_of(approval)
        for approval in detail.approvals
        if approval.voided_at
        or approval.decision == ApprovalDecision.REJECTED
        or approval.person.username not in counted
    ]


def signatures_in_words(detail: Story) -> str:
    """Summarize the given and required approvals."""
    given = sum(rule["given"] for rule in detail.rules)
    required = sum(rule["required"] for rule in detail.rules)
    return f"{given} of {required} {'approval' if required == 1 else 'approvals'}"


def signature_of(approval: Approval) -> Signature:
    return Signature(
        name=approval.person_name,
        decision=approval.decision,
        when=approval.given_at,
        comment=approval.comment,
        voided_because=_voided(approval),
    )


def _voided(approval: Approval) -> str:
    if not approval.voided_at:
        return ""
    reason = approval.void_reason or "no longer valid"
    return f"{reason[:1].upper()}{reason[1:]}."


def _gate(result: GateResult, title: str, expression: str, release: Release) -> GateRow:
    item_suffix = f" · {result.item}" if result.item else ""
    evidence = result.evidence
    return GateRow(
        name=f"{title}{item_suffix}",
        outcome=result.outcome,
        detail=result.detail,
        remedy=result.satisfied_by,
        expression=expression,
        evidence_url=(
            _address(evidence.pk, evidence.artifact_version_id, release)
            if evidence
            else _where_to_add_it(result)
        ),
        evidence_label=name_of(evidence.kind) if evidence else str(result.item or ""),
        reports=[
            ReportLine(
                name=report["name"],
                outcome=report["outcome"],
                summary=report["summary"],
                url=_address(report["id"], report["artifact_version"], release),
            )
            for report in result.reports
        ],
        uploaded_by=result.uploader_names,
        **(_waiver(result.waiver) if result.waiver else {}),
    )


def _where_to_add_it(result: GateResult) -> str:
    """Return the URL for uploading missing evidence, if the gate applies to an artifact version."""
    if result.item is None or result.outcome != GateVerdict.INCONCLUSIVE:
        return ""
    page = reverse("releases:artifact-version", args=[result.item.artifact_version_id])
    return f"{page}#add-evidence-title"


def _waiver(waiver: Waiver) -> dict[str, Any]:
    control = waiver.compensating_control
    return {
        "waived_by": waiver.waived_by.display_name,
        "waived_until": waiver.expires_at,
        "waived_because": f"{waiver.reason} Compensating control: {control}"
        if control
        else waiver.reason,
        "waiver_url": reverse("releases:waiver", args=[waiver.pk]),
    }


def _address(report: int, artifact_version: int | None, release: Release) -> str:
    if artifact_version:
        page = reverse("releases:artifact-version", args=[artifact_version])
    else:
        page = reverse("releases:release", args=[release.project.slug, release.version])
    return f"{page}#evidence-{report}"


def _rule(rule: Mapping[str, Any], valid_approvals: Mapping[str, Approval]) -> RuleRow:
    names = [entry["username"] for entry in rule["signed_by"]]
    approvals = [valid_approvals[name] for name in names if name in valid_approvals]
    return RuleRow(
        name=rule["title"],
        required=rule["required"],
        given=rule["given"],
        missing=rule["missing"],
        eligible=[
            _with_absence(entry)
            for entry in sorted(rule["eligible"], key=lambda entry: "away_until" in entry)
        ],
        signatures=[signature_of(entry) for entry in approvals],
        excluded=[
            Excluded(name=entry["name"], reason=f"{entry['why'][:1].upper()}{entry['why'][1:]}.")
            for entry in rule["excluded"]
        ],
    )


def _with_absence(approver: Mapping[str, str]) -> str:
    """Return the approver's name and, if they are absent, their return date."""
    if "away_until" not in approver:
        return approver["name"]
    return f"{approver['name']} (away until {in_words(datetime.fromisoformat(approver['away_until']))})"
