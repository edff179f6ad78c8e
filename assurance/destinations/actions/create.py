"""Create a streaming destination."""

from typing import Any

from django.db import IntegrityError, transaction

from assurance.destinations.actions.naming import facts_of, refuse_taken
from assurance.destinations.rule import ensure_may_stream
from audit.audit_events import StreamEvent
from audit.record import record
from audit.streaming.batches import present_log
from audit.streaming.errors import StreamingRefused, StreamingWrongMoment
from audit.streaming.models import Destination
from audit.streaming.streamer import MOST_DESTINATIONS
from audit.streaming.wanted import Wanted


@transaction.atomic(durable=True)
def create_destination(wanted: Wanted, *, from_now: bool = False, by: Any) -> Destination:
    """Create a destination. Streaming starts within a second.

    Args:
        from_now: Start after the entries that are already signed, not at the first entry.

    Raises:
        StreamingNotAllowed: ``by`` is not an administrator.
        StreamingRefused: The configuration is invalid or the name is taken.
        StreamingWrongMoment: The destination limit is reached.
    """
    ensure_may_stream(by)
    validated = wanted.checked()
    if Destination.objects.count() >= MOST_DESTINATIONS:
        raise StreamingWrongMoment(
            f"The limit of {MOST_DESTINATIONS} destinations is reached. Remove one first."
        )
    refuse_taken(validated)
    origin, signed = present_log()
    try:
        with transaction.atomic():
            destination = Destination.objects.create(
                **validated.values,
                created_by=by,
                origin=origin,
                next_index=signed if from_now else 0,
            )
    except IntegrityError as error:
        raise StreamingRefused(
            "A destination with this name already exists.", field="name"
        ) from error
    record(
        StreamEvent.CREATED,
        subject=destination,
        by=by,
        place=destination.place,
        from_index=destination.next_index,
        set_up=facts_of(destination),
    )
    return destination
