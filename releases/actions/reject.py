"""Reject a change request. A single rejection is final."""

from django.db import transaction
from django.utils import timezone

from catalog.errors import DomainError, InvalidInput
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.context.change import ChangeContext
from releases.errors import IllegalTransition, NotAnApprover
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import Approval, ApprovalDecision, ChangeRequest
from releases.states import ChangeRequestTransition
from releases.workflow.decisions import (
    check_statement_is_current,
    clean_comment,
    record_denied_decision,
)
from releases.workflow.transitions import apply_transition


@governed(Safeguard.ONLY_TIGHTENS)
def reject(number: int, *, statement_digest: str, comment: str, by: User) -> ChangeRequest:
    """Record the user's rejection. To try again, the requester submits a new change request.

    Raises:
        NotPermitted, NotAnApprover: the user is not an approver here.
        InvalidInput: the comment is missing.
        StaleStatement: the request changed since the user reviewed it.
        IllegalTransition: the request has already started or ended.
    """
    try:
        return _reject(number, statement_digest=statement_digest, comment=comment, by=by)
    except DomainError as error:
        record_denied_decision(number, error, by=by)
        raise


@transaction.atomic(durable=True)
def _reject(number: int, *, statement_digest: str, comment: str, by: User) -> ChangeRequest:
    change_request = lock_change_request(number)
    require_permission(Permission.APPROVE_CHANGE, by, change_request.environment)
    comment = clean_comment(comment)
    if not comment:
        raise InvalidInput.for_field("comment", "Enter a reason for the rejection.")
    change_request.next_state(ChangeRequestTransition.REJECT)
    evaluation = evaluate(ChangeContext(change_request))
    _check_can_reject(evaluation, by=by)
    check_statement_is_current(change_request, statement_digest, evaluation)
    if change_request.statement is None:
        raise IllegalTransition(
            f"{change_request.label} is still being checked. Try again in a moment."
        )
    now = timezone.now()
    change_request.approvals.filter(person=by, voided_at=None).update(
        voided_at=now, void_reason="the same user rejected it later"
    )
    approval = Approval.objects.create(
        change_request=change_request,
        statement=change_request.statement,
        person=by,
        person_name=by.display_name,
        roles=list(evaluation.approvers.roles.get(by.pk, ())) if evaluation.approvers else [],
        decision=ApprovalDecision.REJECTED,
        comment=comment,
    )
    change_request.rejected_commits = list(evaluation.context.history.commits)
    apply_transition(
        change_request,
        ChangeRequestTransition.REJECT,
        ReleaseEvent.REJECTED,
        by=by,
        private={"comment": comment},
        approval=approval.pk,
        statement_digest=statement_digest,
        roles=approval.roles,
    )
    return change_request


def _check_can_reject(evaluation: ChangeRequestEvaluation, *, by: User) -> None:
    """Any user named by an approval rule may reject, even their own change."""
    holders = evaluation.approvers.holders.values() if evaluation.approvers else ()
    if not by.is_person or not any(by.pk in user_ids for user_ids in holders):
        raise NotAnApprover(
            "You cannot reject this change request because none of its approval rules includes you."
        )
