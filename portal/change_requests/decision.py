"""Build the review panel: the actions available to the viewer, or the reason there are none.

These checks only control what is displayed. The actions enforce them again.
"""

from dataclasses import dataclass, field
from typing import Final
from zlib import crc32

from django.template.defaultfilters import pluralize
from django.urls import reverse

from catalog.permissions import Permission
from catalog.zones import format_local_time
from common.text_lists import join_with_and as listed_in_words
from deployments.executors.registry import get_executor_by_kind
from deployments.models import DeploymentState
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.gates_and_approvals import ApprovalRow, build_approval_row
from portal.change_requests.options import can_unpin, get_waiver_request_rows
from releases.changes.list_rows import get_approvable_rules, is_listed
from releases.forms.changes import DecisionForm, RejectForm
from releases.forms.shown_risks import format_shown_findings
from releases.forms.validations import ApprovalForm
from releases.models import ApprovalDecision, ChangeRequest, Statement
from releases.reasons import ApprovalNeed, Effect, Ineligibility, Reason
from releases.reasons.reason import list_finding_ids
from releases.reasons.stored import awaits_review, get_reasons, get_unaccepted_risk
from releases.states import (
    APPROVED_STATES,
    OPEN_STATES,
    PIPELINE_EXECUTOR,
    TRANSITIONS,
    ChangeRequestState,
    ChangeRequestTransition,
)

_State = ChangeRequestState
_UNEVALUATED_STATES: Final = frozenset({_State.SUBMITTED, _State.CHECKING})
_REPORT_ONLY: Final = (
    "No approval requested",
    "Report-only changes are deployed without approval.",
)
_CLOSED_PHRASES: Final = {
    _State.FAILED: "failed",
    _State.ERRORED: "ended with an unknown result",
    _State.EXPIRED: "has expired",
    _State.REJECTED: "was rejected",
    _State.WITHDRAWN: "was withdrawn",
    _State.SUPERSEDED: "was superseded",
    _State.ROLLED_BACK: "was rolled back",
    _State.ABORTED_BY_FREEZE: "was stopped by a freeze",
    _State.VERIFYING: "is being verified",
}


@dataclass(kw_only=True)
class DecisionPanel:
    """Context for ``components/decision_panel.html`` and the reject-only form."""

    may_decide: bool = False
    may_reject: bool = False
    may_unpin: bool = False
    may_report_result: bool = False
    has_started: bool = False
    lacks_clearance: bool = False
    statement_digest: str = ""
    approve_url: str = ""
    confirm_url: str = ""
    """Set if the viewer can endorse instead of approving."""
    reject_url: str = ""
    approver_groups: list[str] = field(default_factory=list)
    has_risks: bool = False
    risks_url: str = "#cr-risks"
    serious_risks: list[Reason] = field(default_factory=list)
    """Those that the viewer's decision accepts."""
    lists_risks: bool = False
    """Whether the panel shows them, because the current tab does not."""
    unaccepted_risk: Reason | None = None
    approval_effect: str = ""
    """The effect of approving. Polling updates it while the user types a comment."""
    reauthentication: str = ""
    """What the policy requires on approval, such as "re-authenticate with a passkey"."""
    title: str = ""
    unavailable_reason: str = ""
    own_approval: ApprovalRow | None = None
    form: DecisionForm | None = None
    reject_form: RejectForm | None = None

    @property
    def reviewed(self) -> dict[str, str]:
        """The hidden fields that say what the page shows."""
        risks = format_shown_findings(list_finding_ids(self.serious_risks))
        return {"statement_digest": self.statement_digest, "risks": risks}

    @property
    def key(self) -> str:
        """A fingerprint of the panel. Polling renders the panel again when it changes."""
        flags = f"{self.may_decide:d}{self.may_reject:d}{self.may_report_result:d}{bool(self.own_approval):d}"
        text = f"{self.unavailable_reason}{self.has_risks}{self.confirm_url}{self.reviewed}"
        text += f"{self.lacks_clearance}{self.may_unpin}"
        text += self.unaccepted_risk.message if self.unaccepted_risk else ""
        return f"{flags}-{self.statement_digest[-12:]}-{compute_checksum(text)}"


def compute_checksum(text: str) -> str:
    return f"{crc32(text.encode()):08x}"


def build_decision_panel(detail: ChangeRequestDetail) -> DecisionPanel:
    """Return the review panel for the viewer."""
    request = detail.change_request
    digest = request.statement.digest if request.statement else ""
    decision = DecisionPanel(
        may_decide=_can_approve(detail),
        may_reject=not request.report_only and _can_reject(detail),
        may_unpin=can_unpin(detail),
        may_report_result=can_submit_result(detail),
        has_started=request.awaits_deployer,
        lacks_clearance=request.awaits_deployer and bool(request.held_by),
        statement_digest=digest,
        approve_url=reverse("portal:approve", args=[request.number]),
        reject_url=reverse("portal:reject", args=[request.number]),
        approver_groups=get_approvable_rules(detail.rules, detail.viewer),
        has_risks=bool(detail.risks),
        serious_risks=[risk for risk in detail.risks if risk.findings],
        unaccepted_risk=get_unaccepted_risk(request),
        own_approval=build_approval_row(detail.own_approval, detail)
        if detail.own_approval
        else None,
    )
    initial = decision.reviewed
    if decision.may_decide:
        decision.approval_effect = _describe_approval_effect(detail)
        decision.form = ApprovalForm(initial=initial)
        if is_listed(detail.rules, "can_confirm", detail.viewer):
            decision.confirm_url = reverse("portal:confirm", args=[request.number])
            decision.unavailable_reason = (
                f"You cannot approve: you {_get_exclusion_reason(detail)}."
            )
            decision.form = DecisionForm(initial=initial)
        if decision.may_report_result:  # that form has a comment too
            decision.form.auto_id = "id_review_%s"
        if detail.policy and detail.policy.reauthentication:
            decision.reauthentication = detail.policy.reauthentication.description
    else:
        decision.title, decision.unavailable_reason = _describe_waiver_decision(detail) or (
            _REPORT_ONLY if request.report_only else _explain_cannot_approve(detail)
        )
        decision.reject_form = RejectForm(initial=initial, auto_id="id_reject_%s")
    return decision


def _can_approve(detail: ChangeRequestDetail) -> bool:
    request = detail.change_request
    return (
        awaits_review(request)
        and request.statement is not None
        and (
            detail.viewer.pk in request.waiting_for
            or is_listed(detail.rules, "can_confirm", detail.viewer)
        )
        and _has_approve_permission(detail)
    )


def describe_deployment_start(request: ChangeRequest) -> str:
    """Describe when deployment starts once the request is fully approved."""
    action = f"deployment to {request.environment.name} starts"
    if request.imported:
        action = "the import completes"
    elif (
        request.statement and request.statement.document["target"]["executor"] == PIPELINE_EXECUTOR
    ):
        if "trigger" not in request.statement.document["target"]:
            action = f"the pipeline can deploy to {request.environment.name}"
    elif request.statement and _is_manual(request.statement):
        action = f"manual deployment to {request.environment.name} can start"
    if all(row.code == ApprovalNeed.UNACCEPTED_RISK for row in get_reasons(request, Effect.WAIT)):
        return f"{action} immediately"
    until = request.held_until
    return (
        f"{action} {f'on {format_local_time(until)}' if until else 'when no restriction applies'}"
    )


def can_submit_result(detail: ChangeRequestDetail) -> bool:
    """Return whether the viewer can submit a manual result. Webhook executors report their own."""
    request, deployment = detail.change_request, detail.deployment
    if deployment is None or not request.statement:
        return False
    is_manual = deployment.state == DeploymentState.WAITING and _is_manual(request.statement)
    return (
        (is_manual or detail.pending_manual_check is not None)
        and detail.viewer.is_person
        and detail.permissions.has(Permission.DEPLOY, request.environment_id)
    )


def _is_manual(statement: Statement) -> bool:
    return get_executor_by_kind(statement.document["target"]["executor"]).is_attested


def _describe_approval_effect(detail: ChangeRequestDetail) -> str:
    """Describe the effect of the viewer's approval. The last approval starts the deployment."""
    if reason := get_unaccepted_risk(detail.change_request):
        if detail.viewer.pk not in reason.params["can_complete"]:
            return "Someone else must also accept the risks."
        return f"If you accept the risks, {describe_deployment_start(detail.change_request)}."
    if any("can_complete" in rule for rule in detail.rules):
        if not is_listed(detail.rules, "can_complete", detail.viewer):
            return "Someone else must also review this change."
        return f"Yours is the last required review: {describe_deployment_start(detail.change_request)}."
    remaining = sum(rule["missing"] for rule in detail.rules) - 1
    if remaining > 0:
        return (
            f"{remaining} more {'approval is' if remaining == 1 else 'approvals are'} required "
            "after yours."
        )
    return (
        f"Yours is the last required approval: {describe_deployment_start(detail.change_request)}."
    )


def _can_reject(detail: ChangeRequestDetail) -> bool:
    """Return whether the viewer can reject. Approvers can also reject their own changes."""
    request = detail.change_request
    return (
        (ChangeRequestState(request.state), ChangeRequestTransition.REJECT) in TRANSITIONS
        and request.statement is not None
        and detail.viewer.is_person
        and _is_listed_in_rules(detail)
        and _has_approve_permission(detail)
    )


def _has_approve_permission(detail: ChangeRequestDetail) -> bool:
    return detail.permissions.has(Permission.APPROVE_CHANGE, detail.change_request.environment_id)


def _is_listed_in_rules(detail: ChangeRequestDetail) -> bool:
    groups = ("eligible", "signed_by", "excluded")
    return any(is_listed(detail.rules, group, detail.viewer) for group in groups)


def _describe_waiver_decision(detail: ChangeRequestDetail) -> tuple[str, str] | None:
    """Return a title and the next step if the viewer can decide a waiver request."""
    gates = [row.request.gate for row in get_waiver_request_rows(detail) if row.grant_url]
    if not gates:
        return None
    return (
        "A waiver needs your decision",
        f"Grant or decline the request to waive the gate{pluralize(gates)} {listed_in_words(gates)}.",
    )


def _explain_cannot_approve(detail: ChangeRequestDetail) -> tuple[str, str]:
    """Return a title and the main reason why the viewer cannot approve."""
    request, state = detail.change_request, ChangeRequestState(detail.change_request.state)
    if state not in OPEN_STATES:
        return _explain_closed_review(request)
    if detail.own_approval and detail.own_approval.decision != ApprovalDecision.REJECTED:
        is_approval = detail.own_approval.decision == ApprovalDecision.APPROVED
        noun = "approval" if is_approval else "endorsement"
        return (
            f"You {detail.own_approval.get_decision_display().lower()} this request",
            f"Your {noun} stays valid unless the approval statement changes.",
        )
    if reason := _get_exclusion_reason(detail):
        codes = {row.user_ids: row.code for row in get_reasons(request, Effect.INELIGIBLE)}
        if codes.get((detail.viewer.pk,)) == Ineligibility.COUNTED_ONCE:
            return "Another approver is required", f"You {reason}."
        return (
            "You cannot approve this request",
            (
                f"You cannot approve your own change: you {reason}. Another user with the "
                "required role must approve it."
            ),
        )
    if not _is_listed_in_rules(detail) or not _has_approve_permission(detail):
        return "Your approval is not required", _explain_missing_role(detail)
    return _explain_state(state, detail)


def _explain_closed_review(request: ChangeRequest) -> tuple[str, str]:
    if get_unaccepted_risk(request):
        return (
            "Another approver is required",
            "Someone else must accept the new risks.",
        )
    state = ChangeRequestState(request.state)
    phrase = _CLOSED_PHRASES.get(state) or f"is {state.label.lower()}"
    title = "Approvals closed" if request.is_reviewed_afterward else "Review closed"
    return title, f"{request.label} {phrase}."


def _explain_state(state: ChangeRequestState, detail: ChangeRequestDetail) -> tuple[str, str]:
    if state == _State.BLOCKED:
        return (
            "Not ready for approval",
            "This request is blocked. It will appear in your inbox when the blockers are resolved.",
        )
    if state in _UNEVALUATED_STATES:
        return "Not ready for approval", "The gates are being evaluated."
    if state in APPROVED_STATES:
        return "Fully approved", "All approval rules are met. Your approval is not required."
    if get_unaccepted_risk(detail.change_request):
        return "Another approver is required", "Someone else must accept the new risks."
    if is_listed(detail.rules, "unreviewed_authors", detail.viewer):
        return "Another approver is required", "Your commits need approval from someone else."
    return "Your approval is not required", "All approval rules that include you are already met."


def _get_exclusion_reason(detail: ChangeRequestDetail) -> str:
    name = detail.viewer.username
    reasons = (
        str(user["why"])
        for rule in detail.rules
        for user in rule["excluded"]
        if user["username"] == name
    )
    return next(reasons, "")


def _explain_missing_role(detail: ChangeRequestDetail) -> str:
    if not detail.rules:
        if detail.change_request.is_immediate:
            return "An immediate rollback is reviewed afterward."
        return "The policy requires no approvals in this environment."
    titles = listed_in_words([rule["title"] for rule in detail.rules])
    environment_name = detail.change_request.environment.name
    return f"The policy requires approval from {titles}. None of your roles in {environment_name} qualifies."
