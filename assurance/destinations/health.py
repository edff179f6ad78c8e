"""The status badge of a streaming destination."""

from datetime import timedelta
from typing import Final, NamedTuple

from django.utils import timezone

from audit.streaming.lag import StreamingLag
from audit.streaming.models import Destination

LAG_THRESHOLD: Final = timedelta(seconds=15)
"""A destination with less lag than this counts as up to date."""


class DestinationHealth(NamedTuple):
    """A status badge and its description."""

    label: str
    tone: str
    icon: str
    sentence: str


def get_destination_health(destination: Destination, lag: StreamingLag) -> DestinationHealth:
    if destination.is_paused:
        message = f"Reason for pausing: {destination.paused_because}"
        return DestinationHealth("Paused", "neutral", "player-pause", message)
    if destination.trouble:
        retry = _describe_next_retry(destination)
        return DestinationHealth(
            "Failing", "bad", "alert-octagon", f"{destination.trouble} {retry}"
        )
    if lag.seconds > LAG_THRESHOLD.total_seconds():
        return DestinationHealth(
            "Behind", "active", "loader-2", f"{_format_entry_count(lag.entries)} pending."
        )
    if lag.dead_letters:
        rejected = _format_entry_count(lag.dead_letters)
        message = (
            f"Up to date except for {rejected} that the destination rejected. Retry or dismiss "
            "undelivered events."
        )
        return DestinationHealth("Undelivered events", "warn", "alert-triangle", message)
    return DestinationHealth(
        "Up to date", "good", "circle-check", "All sealed entries have been delivered."
    )


def _format_entry_count(entries: int) -> str:
    return "1 entry" if entries == 1 else f"{entries} entries"


def _describe_next_retry(destination: Destination) -> str:
    if destination.not_before is None or destination.not_before <= timezone.now():
        return "Retrying now."
    seconds = round((destination.not_before - timezone.now()).total_seconds())
    return f"Retrying in {max(seconds, 1)} s."
