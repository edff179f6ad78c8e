"""Notification: a waiver is about to expire."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

from django.utils import timezone

from integrations.notifications.kind import ChangeRequestNotification, get_requester_ids
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Waiver

NOTICE_PERIOD: Final = timedelta(days=3)


class WaiverExpiringNotification(ChangeRequestNotification):
    """Sent three days before expiry."""

    name = "waiver_ending"
    title = "Waiver about to expire"
    position = 87
    events = (ReleaseEvent.GATE_WAIVED,)
    needs_action = True
    verb = "waiverending"

    def applies_to(self, context: EventContext) -> bool:
        """Skip waivers that are shorter than the notice period."""
        waiver = _get_waiver(context)
        return bool(waiver and waiver.expires_at - NOTICE_PERIOD > timezone.now())

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the user who granted the waiver and the requester."""
        waiver, request = _get_waiver(context), context.request
        return {waiver.waived_by_id, *get_requester_ids(request)} if waiver and request else ()

    def get_due_at(self, context: EventContext) -> datetime | None:
        waiver = _get_waiver(context)
        return waiver.expires_at - NOTICE_PERIOD if waiver else None

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant while the waiver is active."""
        waiver = _get_waiver(context)
        return waiver is not None and waiver.is_standing

    def get_headline(self, request: ChangeRequest) -> str:
        return "has a waiver that expires soon"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        gate, until = context.data.get("gate"), context.data.get("until")
        return f"The waiver for gate {gate} expires on {until}. Fix the violations or request a new waiver."


def _get_waiver(context: EventContext) -> Waiver | None:
    return Waiver.objects.filter(pk=context.data.get("waiver", 0)).first()


KIND: Final = WaiverExpiringNotification()
