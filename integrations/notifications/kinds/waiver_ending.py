"""Notification: a waiver is about to expire."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

from django.utils import timezone

from integrations.notifications.kind import AboutRequest, whose
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Waiver

BEFORE: Final = timedelta(days=3)


class WaiverEnding(AboutRequest):
    """Sent three days before expiry."""

    name = "waiver_ending"
    title = "Waiver about to expire"
    position = 87
    events = (ReleaseEvent.GATE_WAIVED,)
    verb = "waiverending"

    def tells_of(self, context: Occasion) -> bool:
        """Skip waivers that are shorter than the notice period."""
        waiver = _waiver(context)
        return bool(waiver and waiver.expires_at - BEFORE > timezone.now())

    def concerns(self, context: Occasion) -> Collection[int]:
        """Notify the user who granted the waiver and the requester."""
        waiver, request = _waiver(context), context.request
        return {waiver.waived_by_id, *whose(request)} if waiver and request else ()

    def due_at(self, context: Occasion) -> datetime | None:
        waiver = _waiver(context)
        return waiver.expires_at - BEFORE if waiver else None

    def still_holds(self, context: Occasion, user_id: int | None) -> bool:
        """Relevant while the waiver is active."""
        waiver = _waiver(context)
        return waiver is not None and waiver.is_standing

    def headline(self, request: ChangeRequest) -> str:
        return "has a waiver that expires soon"

    def sentence(self, context: Occasion, request: ChangeRequest) -> str:
        gate, until = context.data.get("gate"), context.data.get("until")
        return f"The waiver for gate {gate} expires on {until}. Fix the violations or request a new waiver."


def _waiver(context: Occasion) -> Waiver | None:
    return Waiver.objects.filter(pk=context.data.get("waiver", 0)).first()


KIND: Final = WaiverEnding()
