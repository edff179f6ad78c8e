"""Checks shared by approving and rejecting."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import DomainError
from catalog.models import User
from releases.approvals.statement import describe_statement_changes
from releases.audit_events import ReleaseEvent
from releases.changes.queue import enqueue_reevaluation
from releases.errors import NotAnApprover, ReauthenticationRequired, SelfApproval, StaleStatement
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest, Statement

MAX_COMMENT_LENGTH = 4000


def clean_comment(comment: str) -> str:
    """Return the comment without surrounding whitespace.

    Raises:
        InvalidInput: the comment is too long or not valid text.
    """
    return check_text("comment", comment, max_length=MAX_COMMENT_LENGTH).strip()


def check_statement_is_current(
    change_request: ChangeRequest, reviewed_digest: str, evaluation: ChangeRequestEvaluation
) -> None:
    """Reject a decision on any statement but the current one.

    Raises:
        StaleStatement: lists what changed since the user's review.
    """
    if reviewed_digest == evaluation.digest:
        return
    enqueue_reevaluation(change_request.number)
    reviewed = Statement.objects.filter(
        change_request=change_request, digest=reviewed_digest
    ).first()
    if reviewed is None:
        raise StaleStatement(
            f"The statement digest does not belong to {change_request.label}. Reload the request "
            "and review it again.",
            extra={"statement_digest": evaluation.digest, "changed": []},
        )
    changed = describe_statement_changes(reviewed.document, evaluation.document)
    raise StaleStatement(
        f"Since your review, {', '.join(changed)} changed. Reload the request and review it again.",
        extra={"statement_digest": evaluation.digest, "changed": changed},
    )


def describe_decision_error(error: DomainError) -> str:
    """Return the message for a page, where re-authentication fails only for lack of a method."""
    if not isinstance(error, ReauthenticationRequired):
        return error.message
    return (
        f"The policy requires you to {error.requirement.description}, but you have not set that "
        "up. Add a passkey under Account security in your user menu, then approve again."
    )


def record_denied_decision(number: int, error: DomainError, *, by: User) -> None:
    """Record a denied attempt to approve or reject. Other errors are not recorded."""
    if not isinstance(error, SelfApproval | NotAnApprover):
        return
    with transaction.atomic(durable=True):
        change_request = ChangeRequest.objects.select_related("project").get(pk=number)
        record(
            ReleaseEvent.APPROVAL_REFUSED,
            subject=change_request,
            by=by,
            outcome="denied",
            code=error.code,
            why=error.message,
        )
