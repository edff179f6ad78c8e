"""Resume a paused streaming destination."""

from typing import Any

from django.db import transaction

from assurance.destinations.actions.locking import lock_destination
from assurance.destinations.rule import ensure_may_stream
from audit.audit_events import StreamEvent
from audit.record import record
from audit.streaming.errors import StreamingWrongMoment
from audit.streaming.models import Destination


@transaction.atomic(durable=True)
def resume_destination(pk: int, *, by: Any) -> Destination:
    """Resume streaming immediately from the cursor.

    Raises:
        StreamingNotAllowed: ``by`` is not an administrator.
        StreamingWrongMoment: The destination is not paused or was deleted.
    """
    destination = lock_destination(pk)
    ensure_may_stream(by)
    if not destination.is_paused:
        raise StreamingWrongMoment(f"The {destination} is not paused.")
    destination.is_paused, destination.paused_because = False, ""
    destination.failures, destination.refused_in_row, destination.not_before = 0, 0, None
    destination.save(
        update_fields=["is_paused", "paused_because", "failures", "refused_in_row", "not_before"]
    )
    record(StreamEvent.RESUMED, subject=destination, by=by, from_index=destination.next_index)
    return destination
