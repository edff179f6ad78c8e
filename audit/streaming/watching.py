"""Raise alerts for destinations that lag or reject too many entries."""

from collections.abc import Iterator
from typing import Final

from django.conf import settings

from audit.completeness.alarms import lift_alarm, open_alarms, raise_alarm
from audit.completeness.models import AlarmKind
from audit.streaming.lag import Lag, lags
from audit.streaming.models import Destination

_FINE: Final = "The destination has caught up."
_GONE: Final = "The destination was removed or renamed."


def watch_destinations() -> None:
    """Raise or resolve the alert for each destination.

    Raises:
        DatabaseError: The database is unavailable.
    """
    destinations = list(Destination.objects.all())
    lag_by_id = lags(destinations)
    for destination in destinations:
        message = " ".join(_troubles(destination, lag_by_id[destination.pk]))
        if message:
            raise_alarm(AlarmKind.STREAM, message, about=destination.name)
        else:
            lift_alarm(AlarmKind.STREAM, _FINE, about=destination.name)
    _lift_about_others({destination.name for destination in destinations})


def _troubles(destination: Destination, lag: Lag) -> Iterator[str]:
    # Avoid rapidly changing numbers, because an open alert is saved whenever its message changes.
    if lag.seconds > settings.STREAMING_ALARM_SECONDS:
        minutes = settings.STREAMING_ALARM_SECONDS / 60
        yield f"The {destination} is more than {minutes:g} minutes behind the audit log."
        yield _why_behind(destination)
    if lag.dead_letters > settings.STREAMING_ALARM_DEAD_LETTERS:
        yield (
            f"The {destination} permanently rejected {lag.dead_letters} entries, which are still "
            "undelivered."
        )


def _why_behind(destination: Destination) -> str:
    if destination.is_paused:
        return "The destination is paused."
    if destination.failures:
        return "Delivery is failing. See the destination's page for the error."
    return "Check that the streamer is running."


def _lift_about_others(names: set[str]) -> None:
    """Resolve the alerts of destinations that were removed or renamed."""
    for alarm in open_alarms():
        if alarm.kind == AlarmKind.STREAM and alarm.about not in names:
            lift_alarm(AlarmKind.STREAM, _GONE, about=alarm.about)
