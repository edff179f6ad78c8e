"""Manually verify whether a training run started."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.models import User
from models_registry.audit_events import RetrainingEvent
from models_registry.models import RetrainingRequest
from models_registry.queue import nudge_retraining
from models_registry.retraining_rules import locked_request, move, require_asking, said
from models_registry.states import RetrainingVerb


@transaction.atomic(durable=True)
def clear_retraining(
    request: RetrainingRequest, *, has_begun: bool, comment: str, by: User
) -> RetrainingRequest:
    """Wait for the new version if the run started, or call the tool again if it did not.

    Raises:
        NotPermitted: The user has neither ``register_artifact`` nor ``manage_project``.
        InvalidRetrainingState: The request does not need verification.
        InvalidInput: The comment is empty or too long.
    """
    row = locked_request(request.pk)
    require_asking(by, row.model.registry.project)
    comment = said("comment", comment, what="Describe what you checked in the training tool.")
    if has_begun:
        move(row, RetrainingVerb.TRIGGER)
        row.triggered_at, row.sentence = (
            row.called_at,
            "A user confirmed that the run started.",
        )
    else:
        move(row, RetrainingVerb.CALL_AGAIN)
        row.called_at, row.sentence = None, "A user confirmed that the run did not start."
    row.tries, row.try_at = 0, timezone.now()
    row.save()
    record(
        RetrainingEvent.CLEARED,
        subject=row,
        by=by,
        private={"comment": comment},
        verdict="was begun" if has_begun else "was not begun",
    )
    nudge_retraining(row.pk)
    return row
