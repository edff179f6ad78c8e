"""Resend part of the audit log to a destination."""

from typing import Any

from django.db import transaction

from assurance.destinations.actions.locking import lock_destination
from assurance.destinations.rule import ensure_may_stream
from audit.audit_events import StreamEvent
from audit.record import record
from audit.streaming.batches import present_log
from audit.streaming.errors import StreamingRefused, StreamingWrongMoment
from audit.streaming.models import Destination


@transaction.atomic(durable=True)
def replay_destination(pk: int, *, from_index: int, by: Any) -> Destination:
    """Rewind the cursor to ``from_index``. Replayed records keep their original IDs.

    An active streamer loses its lease, so its batch in flight cannot move the cursor.

    Raises:
        StreamingNotAllowed: ``by`` is not an administrator.
        StreamingRefused: The entry has not been sent yet. A replay cannot skip entries.
        StreamingWrongMoment: The destination has not started the current log or was deleted.
    """
    destination = lock_destination(pk)
    ensure_may_stream(by)
    origin, _ = present_log()
    if destination.origin != origin:
        raise StreamingWrongMoment(
            f"The {destination} has not started streaming the current log, {origin}. It will "
            "receive that log from the first entry."
        )
    reached = destination.next_index
    if not 0 <= from_index < reached:
        raise StreamingRefused(_why_not(reached), field="from_index")
    destination.next_index, destination.sending_until = from_index, None
    destination.tries = destination.refused_in_row = destination.failures = 0
    destination.not_before, destination.trouble = None, ""
    destination.lease_holder, destination.lease_until = "", None
    destination.save(
        update_fields=[
            "next_index", "sending_until", "tries", "refused_in_row", "failures", "not_before",
            "trouble", "lease_holder", "lease_until",
        ]
    )  # fmt: skip
    record(
        StreamEvent.REPLAYED,
        subject=destination,
        by=by,
        from_index=from_index,
        reached=reached,
    )
    return destination


def _why_not(reached: int) -> str:
    if not reached:
        return "Cannot replay because nothing has been sent to this destination yet."
    return f"Enter an index from 0 to {reached - 1}. Later entries are sent automatically."
