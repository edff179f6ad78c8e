"""Manually verify whether a training run started."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from common.governance import Safeguard, governed
from models_registry.audit_events import RetrainingEvent
from models_registry.models import RetrainingRequest
from models_registry.retraining.rules import (
    apply_retraining_transition,
    clean_required_text,
    lock_retraining_request,
    require_retraining_permission,
)
from models_registry.states import RetrainingTransition
from models_registry.sync.queue import enqueue_retraining


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def verify_retraining_start(
    request: RetrainingRequest, *, has_begun: bool, comment: str, by: User
) -> RetrainingRequest:
    """Wait for the new version if the run started, or call the tool again if it did not.

    Raises:
        NotPermitted: The user has neither ``register_artifact`` nor ``manage_project``.
        InvalidRetrainingState: The request does not need verification.
        InvalidInput: The comment is empty or too long.
    """
    row = lock_retraining_request(request.pk)
    require_retraining_permission(by, row.model.registry.project)
    comment = clean_required_text(
        "comment", comment, empty_message="Describe what you checked in the training tool."
    )
    if has_begun:
        apply_retraining_transition(row, RetrainingTransition.TRIGGER)
        row.triggered_at, row.sentence = (
            row.called_at,
            "A user reported that the run started.",
        )
    else:
        apply_retraining_transition(row, RetrainingTransition.CALL_AGAIN)
        row.called_at, row.sentence = None, "A user reported that the run did not start."
    row.tries, row.try_at = 0, timezone.now()
    row.save()
    record(
        RetrainingEvent.CLEARED,
        subject=row,
        by=by,
        private={"comment": comment},
        verdict="was begun" if has_begun else "was not begun",
    )
    enqueue_retraining(row.pk)
    return row
