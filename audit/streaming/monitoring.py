"""Raise alerts for destinations that lag or reject too many entries."""

from collections.abc import Iterator
from typing import Final

from django.conf import settings

from audit.integrity.alerts import (
    get_open_integrity_alerts,
    raise_integrity_alert,
    resolve_integrity_alert,
)
from audit.integrity.models import IntegrityAlertKind
from audit.streaming.lag import StreamingLag, get_streaming_lags
from audit.streaming.models import Destination

_CAUGHT_UP_MESSAGE: Final = "The destination has caught up."
_REMOVED_MESSAGE: Final = "The destination was removed or renamed."


def check_destinations() -> None:
    """Raise or resolve the alert for each destination.

    Raises:
        DatabaseError: The database is unavailable.
    """
    destinations = list(Destination.objects.all())
    lag_by_id = get_streaming_lags(destinations)
    for destination in destinations:
        message = " ".join(_find_problems(destination, lag_by_id[destination.pk]))
        if message:
            raise_integrity_alert(IntegrityAlertKind.STREAM, message, about=destination.name)
        else:
            resolve_integrity_alert(
                IntegrityAlertKind.STREAM, _CAUGHT_UP_MESSAGE, about=destination.name
            )
    _resolve_stale_alerts({destination.name for destination in destinations})


def _find_problems(destination: Destination, lag: StreamingLag) -> Iterator[str]:
    # Avoid rapidly changing numbers, because an open alert is saved whenever its message changes.
    if lag.seconds > settings.STREAMING_ALARM_SECONDS:
        minutes = settings.STREAMING_ALARM_SECONDS / 60
        yield f"The {destination} is more than {minutes:g} minutes behind the audit log."
        yield _explain_lag(destination)
    if lag.dead_letters > settings.STREAMING_ALARM_DEAD_LETTERS:
        yield (
            f"The {destination} permanently rejected {lag.dead_letters} entries, which are still "
            "undelivered."
        )


def _explain_lag(destination: Destination) -> str:
    if destination.is_paused:
        return "The destination is paused."
    if destination.failures:
        return "Delivery is failing. See the destination's page for the error."
    return "Check that the streamer is running."


def _resolve_stale_alerts(names: set[str]) -> None:
    """Resolve the alerts of destinations that were removed or renamed."""
    for alarm in get_open_integrity_alerts():
        if alarm.kind == IntegrityAlertKind.STREAM and alarm.about not in names:
            resolve_integrity_alert(IntegrityAlertKind.STREAM, _REMOVED_MESSAGE, about=alarm.about)
