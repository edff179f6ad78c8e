"""Close a condition of a validation or an approval."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState
from catalog.models import User
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.queue import enqueue_overdue_check
from releases.changes.reevaluation import mark_artifact_for_evaluation
from releases.models import Condition
from releases.models.validation import MAX_SUMMARY_LENGTH
from releases.protection.lifted_blocks import build_model_block, record_lifted_block
from releases.reasons import Risk
from releases.validation.validators import require_may_close
from releases.workflow.risks import refresh_requests_with_risk


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def close_condition(condition: Condition, *, comment: str, by: User) -> Condition:
    """Confirm that the condition is met or no longer needed. A worker then resolves its findings.

    Raises:
        NotPermitted: ``by`` is not a validator of the model, or cannot approve in the environment.
        SelfApproval: ``by`` is involved in the model or change, or owns the condition.
        InvalidState: it is already closed, or has lapsed.
        InvalidInput: the comment is empty or too long.
    """
    lock_row(condition.subject)
    condition = lock_row(condition)
    require_may_close(condition, by)
    if not condition.is_open:
        raise InvalidState(f"Cannot close the condition because it is already {condition.state}.")
    condition.comment = check_text("comment", comment, max_length=MAX_SUMMARY_LENGTH).strip()
    if not condition.comment:
        raise InvalidInput.for_field("comment", "Describe how the condition was met.")
    condition.closed_by, condition.closed_at = by, timezone.now()
    condition.save(update_fields=["comment", "closed_by", "closed_at"])
    record(
        ReleaseEvent.CONDITION_CLOSED,
        subject=condition.subject,
        by=by,
        private={"comment": condition.comment},
        condition=condition.pk,
    )
    if (model := condition.inventory_model) is not None:
        record_lifted_block(build_model_block(model, f"closed a condition of {model}"), by=by)
        mark_artifact_for_evaluation(model.artifact_id)
    refresh_requests_with_risk(condition.project_id, Risk.OPEN_CONDITION)
    enqueue_overdue_check(condition.project_id)
    return condition
