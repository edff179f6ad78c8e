"""Build the review panel: the actions available to the viewer, or the reason there are none.

These checks only control what is displayed. The actions enforce them again.
"""

from dataclasses import dataclass, field
from typing import Final
from zlib import crc32

from django.urls import reverse

from catalog.permissions import Permission
from catalog.zones import in_words
from deployments.executors.registry import executor_named
from deployments.models import DeploymentState
from portal.change_requests.rulings import Signature, signature_of
from portal.change_requests.story import Story
from releases.forms.changes import DecisionForm, RejectForm
from releases.models import ApprovalDecision, ChangeRequest, Statement
from releases.rows import in_words as listed_in_words
from releases.rows import signs_for
from releases.rule_progress import ALREADY_REPRESENTED
from releases.states import FINAL, GRANTED, TRANSITIONS, ChangeRequestState, Verb

_S = ChangeRequestState
_UNCHECKED: Final = frozenset({_S.SUBMITTED, _S.CHECKING})


@dataclass(kw_only=True)
class Decision:
    """Context for ``components/decision_panel.html`` and the reject-only form."""

    may_decide: bool = False
    may_reject: bool = False
    may_attest: bool = False
    statement_digest: str = ""
    approve_url: str = ""
    reject_url: str = ""
    signs_for: list[str] = field(default_factory=list)
    notices: list[str] = field(default_factory=list)
    follows: str = ""
    """The effect of approving. Polling updates it while the user types a comment."""
    title: str = ""
    why_not: str = ""
    own: Signature | None = None
    form: DecisionForm | None = None
    reject_form: RejectForm | None = None

    @property
    def key(self) -> str:
        """A fingerprint of the panel. Polling renders the panel again when it changes."""
        flags = f"{self.may_decide:d}{self.may_reject:d}{self.may_attest:d}{bool(self.own):d}"
        text = "".join([self.why_not, *self.notices])
        return f"{flags}-{self.statement_digest[-12:]}-{hash_of(text)}"


def hash_of(text: str) -> str:
    """Return a short checksum of the text."""
    return f"{crc32(text.encode()):08x}"


def decision_of(detail: Story) -> Decision:
    """Return the review panel for the viewer."""
    request = detail.change_request
    digest = request.statement.digest if request.statement else ""
    decision = Decision(
        may_decide=_may_approve(detail),
        may_reject=_may_reject(detail),
        may_attest=may_attest(detail),
        statement_digest=digest,
        approve_url=reverse("portal:approve", args=[request.number]),
        reject_url=reverse("portal:reject", args=[request.number]),
        signs_for=signs_for(detail.rules, detail.reader),
        notices=request.notices,
        own=signature_of(detail.own_signature) if detail.own_signature else None,
    )
    initial = {"statement_digest": digest}
    if decision.may_decide:
        decision.follows = _follows(detail)
        decision.form = DecisionForm(initial=initial)
    else:
        decision.title, decision.why_not = _why_not(detail)
        decision.reject_form = RejectForm(initial=initial, auto_id="id_reject_%s")
    return decision


def _may_approve(detail: Story) -> bool:
    request = detail.change_request
    return (
        request.state == _S.AWAITING_APPROVAL
        and request.statement is not None
        and detail.reader.pk in request.waiting_for
        and _holds(detail)
    )


def begins(request: ChangeRequest) -> str:
    """Describe when deployment starts once the request is fully approved."""
    action = f"deployment to {request.environment.name} starts"
    if request.statement and _is_by_hand(request.statement):
        action = f"manual deployment to {request.environment.name} can start"
    if not request.held_by:
        return f"{action} immediately"
    until = request.held_until
    return f"{action} {f'on {in_words(until)}' if until else 'when no restriction applies'}"


def may_attest(detail: Story) -> bool:
    """Return whether the viewer can submit a manual result. Webhook executors report their own."""
    request, deployment = detail.change_request, detail.deployment
    if deployment is None or not request.statement:
        return False
    is_manual = deployment.state == DeploymentState.WAITING and _is_by_hand(request.statement)
    return (
        (is_manual or detail.asked_check is not None)
        and detail.reader.is_person
        and detail.permissions.may(Permission.DEPLOY, request.environment_id)
    )


def _is_by_hand(statement: Statement) -> bool:
    return executor_named(statement.document["target"]["executor"]).is_attested


def _follows(detail: Story) -> str:
    """Describe the effect of the viewer's approval. The last approval starts the deployment."""
    remaining = sum(rule["missing"] for rule in detail.rules) - 1
    if remaining > 0:
        return (
            f"{remaining} more {'approval is' if remaining == 1 else 'approvals are'} required "
            "after yours."
        )
    return f"Yours is the last required approval: {begins(detail.change_request)}."


def _may_reject(detail: Story) -> bool:
    """Return whether the viewer can reject. Approvers can also reject their own changes."""
    request = detail.change_request
    return (
        (ChangeRequestState(request.state), Verb.REJECT) in TRANSITIONS
        and request.statement is not None
        and detail.reader.is_person
        and _named(detail)
        and _holds(detail)
    )


def _holds(detail: Story) -> bool:
    return detail.permissions.may(Permission.APPROVE_CHANGE, detail.change_request.environment_id)


def _named(detail: Story) -> bool:
    name = detail.reader.username
    return any(
        name == user["username"]
        for rule in detail.rules
        for group in ("eligible", "signed_by", "excluded")
        for user in rule[group]
    )


def _why_not(detail: Story) -> tuple[str, str]:
    """Return a title and the main reason why the viewer cannot approve."""
    request, state = detail.change_request, ChangeRequestState(detail.change_request.state)
    if state in FINAL or state in {_S.DEPLOYING, _S.VERIFYING}:
        return "Review closed", f"{request.label} is {state.label.lower()}."
    if detail.own_signature and detail.own_signature.decision == ApprovalDecision.APPROVED:
        return (
            "You approved this request",
            "Your approval stays valid unless the approval statement changes.",
        )
    if reason := _excluded(detail):
        if reason == ALREADY_REPRESENTED:
            return "Another approver is required", f"You {reason}."
        return (
            "You cannot approve this request",
            (
                f"You cannot approve your own change: you {reason}. Another user with the "
                "required role must approve it."
            ),
        )
    if not _named(detail) or not _holds(detail):
        return "Your approval is not required", _no_role(detail)
    return _wrong_moment(state)


def _wrong_moment(state: ChangeRequestState) -> tuple[str, str]:
    if state == _S.BLOCKED:
        return (
            "Not ready for approval",
            "This request is blocked. It will appear in your inbox when the blockers are resolved.",
        )
    if state in _UNCHECKED:
        return "Not ready for approval", "The gates are being evaluated."
    if state in GRANTED:
        return "Fully approved", "All approval rules are met. Your approval is not required."
    return "Your approval is not required", "All approval rules that include you are already met."


def _excluded(detail: Story) -> str:
    name = detail.reader.username
    reasons = (
        str(user["why"])
        for rule in detail.rules
        for user in rule["excluded"]
        if user["username"] == name
    )
    return next(reasons, "")


def _no_role(detail: Story) -> str:
    if not detail.rules:
        return "The policy requires no approvals in this environment."
    titles = listed_in_words([rule["title"] for rule in detail.rules])
    environment_name = detail.change_request.environment.name
    return f"The policy requires approval from {titles}. None of your roles in {environment_name} qualifies."
