"""Erase the reasons that a user gave for pausing streaming destinations."""

from typing import Any

from audit.audit_events import StreamEvent
from audit.models import Event
from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from audit.streaming.models import Destination


def erase(user: Any) -> ErasureResult:
    """Erase the user's pause reasons. The destinations stay paused."""
    paused = Destination.objects.filter(is_paused=True).exclude(paused_because=ERASED_PLACEHOLDER)
    destination_ids = [
        destination.pk for destination in paused if _get_paused_by(destination) == user.pseudonym
    ]
    return ErasureResult(
        {
            "reasons": Destination.objects.filter(pk__in=destination_ids).update(
                paused_because=ERASED_PLACEHOLDER
            )
        }
    )


def _get_paused_by(destination: Destination) -> str | None:
    pauses = Event.objects.filter(stream=destination.audit_stream, type=str(StreamEvent.PAUSED))
    return pauses.order_by("-stream_seq").values_list("actor", flat=True).first()
