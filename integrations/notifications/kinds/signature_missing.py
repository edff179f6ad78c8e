"""Somebody's signature would bring a change request nearer to its approval."""

from collections.abc import Collection
from datetime import timedelta
from typing import Final

from integrations.notifications.kind import AboutRequest
from integrations.notifications.message import Occasion
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from releases.rows import held_up_by
from releases.states import ChangeRequestState


class SignatureMissing(AboutRequest):
    """Once per person and change request, and once more a day later."""

    name = "signature_missing"
    title = "A signature is missing"
    position = 10
    events = (ReleaseEvent.AWAITING_APPROVAL, ReleaseEvent.APPROVERS_ADDED)
    verb = "signaturemissing"
    action = "Read it and decide"

    def concerns(self, occasion: Occasion) -> Collection[int]:
        """Those whose signature counts."""
        return set(occasion.request.waiting_for) if occasion.request else set()

    def once(self, occasion: Occasion) -> str:
        """Per change request: new evidence asks everybody anew, and is no news to who did not sign yet."""
        return occasion.subject

    def reminds_after(self) -> timedelta:
        """A day."""
        return timedelta(days=1)

    def still_holds(self, occasion: Occasion, person: int | None) -> bool:
        """As long as it waits, and for this person."""
        request = occasion.request
        if request is None or request.state != ChangeRequestState.AWAITING_APPROVAL:
            return False
        return person is None or person in request.waiting_for

    def headline(self, request: ChangeRequest) -> str:
        """Say where it is to go."""
        return f"needs a signature for {request.environment.name}"

    def sentence(self, occasion: Occasion, request: ChangeRequest) -> str:
        """Say for which functions it waits. What exactly is signed, the page shows."""
        waits = held_up_by(request) or "It waits for signatures."
        return f"{waits} Read what it changes, then approve or reject it on its page."


KIND: Final = SignatureMissing()
