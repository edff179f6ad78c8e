"""Create a streaming destination."""

from typing import Any

from django.db import IntegrityError, transaction

from assurance.destinations.actions.config import (
    check_destination_unique,
    get_audited_config,
    reject_tokens,
)
from assurance.destinations.permissions import require_destination_manager
from audit.audit_events import StreamEvent
from audit.recording.record import record
from audit.streaming.batches import get_signed_log
from audit.streaming.errors import StreamingError, StreamingInvalidState
from audit.streaming.models import Destination
from audit.streaming.spec import DestinationSpec
from audit.streaming.streamer import MAX_DESTINATIONS
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_destination(wanted: DestinationSpec, *, from_now: bool = False, by: Any) -> Destination:
    """Create a destination. Streaming starts within a second.

    Args:
        from_now: Start after the entries that are already signed, not at the first entry.

    Raises:
        StreamingPermissionDenied: ``by`` is not an administrator.
        StreamingError: The configuration is invalid or the name is taken.
        StreamingInvalidState: The destination limit is reached.
    """
    require_destination_manager(by)
    validated = wanted.validated()
    reject_tokens(validated)
    if Destination.objects.count() >= MAX_DESTINATIONS:
        raise StreamingInvalidState(
            f"The limit of {MAX_DESTINATIONS} destinations is reached. Remove one first."
        )
    check_destination_unique(validated)
    origin, signed = get_signed_log()
    try:
        with transaction.atomic():
            destination = Destination.objects.create(
                **validated.values,
                created_by=by,
                origin=origin,
                next_index=signed if from_now else 0,
            )
    except IntegrityError as error:
        raise StreamingError(
            "A destination with this name already exists.", field="name"
        ) from error
    record(
        StreamEvent.CREATED,
        subject=destination,
        by=by,
        place=destination.place,
        from_index=destination.next_index,
        set_up=get_audited_config(destination),
    )
    return destination
