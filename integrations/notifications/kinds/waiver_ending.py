"""A waiver will end, and its gate closes again."""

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
    """Some days before, to whoever accepted it and whose change it was."""

    name = "waiver_ending"
    title = "A waiver is about to end"
    position = 87
    events = (ReleaseEvent.GATE_WAIVED,)
    verb = "waiverending"

    def tells_of(self, occasion: Occasion) -> bool:
        """Not of what lasts for some days only."""
        waiver = _waiver(occasion)
        return bool(waiver and waiver.expires_at - BEFORE > timezone.now())

    def concerns(self, occasion: Occasion) -> Collection[int]:
        """Both sides: one mends it, the other may waive it anew."""
        waiver, request = _waiver(occasion), occasion.request
        return {waiver.waived_by_id, *whose(request)} if waiver and request else ()

    def due_at(self, occasion: Occasion) -> datetime | None:
        """Some days before."""
        waiver = _waiver(occasion)
        return waiver.expires_at - BEFORE if waiver else None

    def still_holds(self, occasion: Occasion, person: int | None) -> bool:
        """Unless somebody ended it."""
        waiver = _waiver(occasion)
        return waiver is not None and waiver.is_standing

    def headline(self, request: ChangeRequest) -> str:
        """Say what happens."""
        return "has a waiver that ends soon"

    def sentence(self, occasion: Occasion, request: ChangeRequest) -> str:
        """Say which gate, and when."""
        gate, until = occasion.data.get("gate"), occasion.data.get("until")
        return (
            f"The gate {gate} closes again on {until}. Mend what it says, or have it waived anew."
        )


def _waiver(occasion: Occasion) -> Waiver | None:
    return Waiver.objects.filter(pk=occasion.data.get("waiver", 0)).first()


KIND: Final = WaiverEnding()
