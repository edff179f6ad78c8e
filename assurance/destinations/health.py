"""The status badge of a streaming destination."""

from datetime import timedelta
from typing import Final, NamedTuple

from django.utils import timezone

from audit.streaming.lag import Lag
from audit.streaming.models import Destination

NOTICED_AFTER: Final = timedelta(seconds=15)
"""A destination with less lag than this counts as up to date."""


class Health(NamedTuple):
    """A status badge and its description."""

    label: str
    tone: str
    icon: str
    sentence: str


def health_of(destination: Destination, lag: Lag) -> Health:
    if destination.is_paused:
        message = f"Reason for pausing: {destination.paused_because}"
        return Health("Paused", "neutral", "player-pause", message)
    if destination.trouble:
        retry = _next(destination)
        return Health("Failing", "bad", "alert-octagon", f"{destination.trouble} {retry}")
    if lag.seconds > NOTICED_AFTER.total_seconds():
        return Health("Behind", "active", "loader-2", f"{_counted(lag.entries)} pending.")
    if lag.dead_letters:
        rejected = _counted(lag.dead_letters)
        message = (
            f"Up to date except for {rejected} that the destination rejected. Retry or dismiss "
            "undelivered events."
        )
        return Health("Undelivered events", "warn", "alert-triangle", message)
    return Health("Up to date", "good", "circle-check", "All sealed entries have been delivered.")


def _counted(entries: int) -> str:
    return "1 entry" if entries == 1 else f"{entries} entries"


def _next(destination: Destination) -> str:
    if destination.not_before is None or destination.not_before <= timezone.now():
        return "Retrying now."
    seconds = round((destination.not_before - timezone.now()).total_seconds())
    return f"Retrying in {max(seconds, 1)} s."
