"""Check that a user can approve or endorse a change request now."""

from django.conf import settings

from catalog.models import User
from releases.context.change import ChangeContext
from releases.errors import (
    AlreadyDecided,
    IllegalTransition,
    NotAnApprover,
    ReauthenticationRequired,
    SelfApproval,
)
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest, Statement
from releases.states import ChangeRequestState


def check_can_approve(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    """Reject a user who matches no approval rule or is involved in the change."""
    if not by.is_person:
        raise NotAnApprover("Service accounts cannot approve change requests.")
    approvers = evaluation.approvers
    if approvers is None or evaluation.policy is None:
        raise IllegalTransition(
            f"Cannot approve because {change_request.environment.name} has no active policy."
        )
    # A commit author's approval is stored even if it cannot count yet, but a trainer's is not.
    trainers = evaluation.review.get_sole_authors().intersection(
        evaluation.context.people.authors.other_roles
    )
    excluded = {pk: approvers.contributions[pk] for pk in trainers} | {**approvers.excluded}
    if by.pk in excluded:
        can_endorse = by.pk in evaluation.review.get_useful_endorsers()
        raise SelfApproval(
            f"You cannot approve your own change: you {excluded[by.pk]}. Another user "
            "with the required role must approve it."
            + (" You can endorse the work of others in it." if can_endorse else "")
        )
    if not any(by.pk in user_ids for user_ids in approvers.holders.values()):
        names = ", ".join(rule.title or rule.name for rule in evaluation.policy.approvals)
        raise NotAnApprover(
            f"You are not an approver for this change request. Required approvals: {names or 'none'}."
        )


def check_can_endorse(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    is_offered = evaluation.policy and evaluation.policy.accepts_endorsements
    if not (is_offered or evaluation.review.needs_two_people):
        raise NotAnApprover(
            f"The policy of {change_request.environment.name} accepts no endorsements: it has neither "
            "cross review nor a second approver."
        )
    if by.pk not in evaluation.review.endorsers:
        raise NotAnApprover(
            "Only a user whom an approval rule includes, and who cannot approve because of their own part "
            "in the change, can endorse it."
        )


def check_reauthentication(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, method: str
) -> None:
    requirement = evaluation.policy.reauthentication if evaluation.policy else None
    if requirement is None or requirement.accepts(method):
        return
    url = f"{settings.PUBLIC_URL.rstrip('/')}/change-requests/{change_request.label}/"
    raise ReauthenticationRequired(
        f"The policy of {change_request.environment.name} requires approvers to "
        f"{requirement.description}, which an API token cannot do. Approve "
        f"{change_request.label} in a browser: {url}",
        requirement,
    )


def check_not_already_decided(context: ChangeContext, *, by: User) -> None:
    request = context.change_request
    is_rejected = request.state == ChangeRequestState.REJECTED
    for row in request.approvals.filter(voided_at=None) if is_rejected else context.decisions:
        if row.person_id == by.pk:
            raise AlreadyDecided(
                f"You have already {row.get_decision_display().lower()} {request.label}."
            )


def get_pending_statement(change_request: ChangeRequest, *, is_needed: bool) -> Statement:
    statement = change_request.statement
    may_accept = is_needed and change_request.awaits_deployer
    if statement and (may_accept or change_request.state == ChangeRequestState.AWAITING_APPROVAL):
        return statement
    label = ChangeRequestState(change_request.state).label.lower()
    raise IllegalTransition(
        f"Cannot approve {change_request.label} because it is {label}. Only requests awaiting "
        "approval can be approved."
    )
