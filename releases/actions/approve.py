"""Approve or endorse a change request: one user's decision on one approval statement."""

from collections.abc import Sequence
from typing import Any

from django.conf import settings
from django.db import transaction

from audit.recording.record import record
from catalog.accounts.authentication_methods import describe_method
from catalog.errors import DomainError
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.approvals.duties.token_issuers import has_issued_build_token
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.context.change import ChangeContext
from releases.errors import (
    AlreadyDecided,
    IllegalTransition,
    NotAnApprover,
    ReauthenticationRequired,
    SelfApproval,
)
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import Approval, ApprovalDecision, ChangeRequest, Statement
from releases.rules.approvals.explanations import COUNTED_ONCE
from releases.states import ChangeRequestState
from releases.validation.conditions import NewCondition, add_conditions
from releases.workflow.apply_evaluation import apply_evaluation
from releases.workflow.decisions import (
    check_statement_is_current,
    clean_comment,
    record_denied_decision,
)


@governed(Safeguard.SECOND_PERSON)
def approve(
    number: int,
    *,
    statement_digest: str,
    comment: str = "",
    conditions: Sequence[NewCondition] = (),
    reauthentication: str = "",
    by: User,
) -> ChangeRequest:
    """Record the user's approval.

    A denied attempt is recorded too, in a separate transaction.

    Args:
        statement_digest: the approval statement that the user reviewed.
        conditions: follow-up work that the user requires. It does not delay the deployment.
        reauthentication: the method with which the user just re-authenticated, if any.

    Raises:
        NotPermitted: the user has no role that may approve here.
        SelfApproval: the user is involved in the change.
        NotAnApprover: no approval rule includes the user.
        AlreadyDecided: the user, or their delegate or principal, has already approved this
            statement.
        StaleStatement: the request changed since the user reviewed it.
        IllegalTransition: the request is not awaiting approval.
        InvalidInput: the comment or a condition is invalid.
        ReauthenticationRequired: the policy requires a method that the user has not just used.
    """
    try:
        return _decide(
            number,
            ApprovalDecision.APPROVED,
            statement_digest=statement_digest,
            comment=comment,
            conditions=conditions,
            reauthentication=reauthentication,
            by=by,
        )
    except DomainError as error:
        record_denied_decision(number, error, by=by)
        raise


@governed(Safeguard.SECOND_PERSON)
def endorse_change(
    number: int, *, statement_digest: str, comment: str = "", reauthentication: str = "", by: User
) -> ChangeRequest:
    """Record that a requester or registrar has reviewed the work of others. Someone else must approve.

    Raises:
        NotAnApprover: the user's endorsement cannot count. Otherwise as ``approve``.
    """
    return _decide(
        number,
        ApprovalDecision.ENDORSED,
        statement_digest=statement_digest,
        comment=comment,
        conditions=(),
        reauthentication=reauthentication,
        by=by,
    )


@transaction.atomic(durable=True)
def _decide(
    number: int,
    decision: ApprovalDecision,
    *,
    statement_digest: str,
    comment: str,
    conditions: Sequence[NewCondition],
    reauthentication: str,
    by: User,
) -> ChangeRequest:
    change_request = lock_change_request(number)
    require_permission(Permission.APPROVE_CHANGE, by, change_request.environment)
    comment = clean_comment(comment)
    evaluation = evaluate(ChangeContext(change_request))
    is_approval = decision == ApprovalDecision.APPROVED
    (check_can_approve if is_approval else _check_can_endorse)(change_request, evaluation, by=by)
    _check_not_already_decided(evaluation.context, by=by)
    if by.pk in evaluation.review.get_counted_once():
        raise AlreadyDecided(f"You {COUNTED_ONCE}. {change_request.label} needs another approver.")
    check_statement_is_current(change_request, statement_digest, evaluation)
    statement = _get_pending_statement(change_request)
    _check_reauthentication(change_request, evaluation, reauthentication)
    roles = list(evaluation.approvers.roles.get(by.pk, ())) if evaluation.approvers else []
    approval = Approval.objects.create(
        change_request=change_request,
        statement=statement,
        person=by,
        person_name=by.display_name,
        roles=roles,
        decision=decision,
        comment=comment,
        reauthentication=reauthentication,
    )
    has_issued = has_issued_build_token(by, evaluation.context.history.versions)
    # Omit these fields when they are empty, so that other entries keep their format.
    optional: dict[str, Any] = {"reauthentication": reauthentication, "issued_ci_token": has_issued}
    record(
        ReleaseEvent.APPROVED if is_approval else ReleaseEvent.ENDORSED,
        subject=change_request,
        by=by,
        private={"comment": comment},
        approval=approval.pk,
        statement_digest=statement_digest,
        roles=roles,
        as_roles=_describe_approver(roles, reauthentication)
        + (", and had issued the CI token that built it" if has_issued else ""),
        meaning="approval" if is_approval else "confirmation",
        **{name: value for name, value in optional.items() if value},
    )
    add_conditions(change_request, conditions, by=by)
    # If the request still shows an earlier statement, it must be evaluated again.
    is_current = statement.digest == evaluation.digest
    updated = evaluation.with_approval(approval) if is_current else None
    apply_evaluation(change_request, by=by, why="an approval was added", evaluation=updated)
    return change_request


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
    if by.pk in approvers.excluded:
        can_endorse = by.pk in evaluation.review.get_useful_endorsers()
        raise SelfApproval(
            f"You cannot approve your own change: you {approvers.excluded[by.pk]}. Another user "
            "with the required role must approve it."
            + (" You can endorse the work of others in it." if can_endorse else "")
        )
    if not any(by.pk in user_ids for user_ids in approvers.holders.values()):
        names = ", ".join(rule.title or rule.name for rule in evaluation.policy.approvals)
        raise NotAnApprover(
            f"You are not an approver for this change request. Required approvals: {names or 'none'}."
        )


def _check_can_endorse(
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


def _check_reauthentication(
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


def _describe_approver(roles: list[str], method: str) -> str:
    as_roles = f" as {', '.join(roles)}" if roles else ""
    return as_roles + (f" after re-authenticating with {describe_method(method)}" if method else "")


def _check_not_already_decided(context: ChangeContext, *, by: User) -> None:
    request = context.change_request
    is_rejected = request.state == ChangeRequestState.REJECTED
    for row in request.approvals.filter(voided_at=None) if is_rejected else context.decisions:
        if row.person_id == by.pk:
            raise AlreadyDecided(
                f"You have already {row.get_decision_display().lower()} {request.label}."
            )


def _get_pending_statement(change_request: ChangeRequest) -> Statement:
    statement = change_request.statement
    if change_request.state == ChangeRequestState.AWAITING_APPROVAL and statement is not None:
        return statement
    label = ChangeRequestState(change_request.state).label.lower()
    raise IllegalTransition(
        f"Cannot approve {change_request.label} because it is {label}. Only requests awaiting "
        "approval can be approved."
    )
