"""Detect clock skew between this server and external services."""

from datetime import datetime, timedelta
from typing import Final

from audit.completeness.alarms import lift_alarm, raise_alarm
from audit.completeness.models import AlarmKind

LARGEST_DIFFERENCE: Final = timedelta(minutes=2)


def compare_clocks(local_time: datetime, remote_time: datetime, *, whose: str) -> None:
    """Raise an alert if two clocks differ too much, and resolve it otherwise.

    Args:
        local_time: This server's time in UTC.
        remote_time: The time that the service reported, in UTC.
        source: The service's display name, which also identifies the alert.
    """
    if abs(remote_time - local_time) > LARGEST_DIFFERENCE:
        raise_alarm(
            AlarmKind.CLOCK,
            f"This server's clock shows {local_time:%Y-%m-%d %H:%M:%S} UTC, but {whose} reports "
            f"{remote_time:%Y-%m-%d %H:%M:%S} UTC. Times in the audit log may be off by the same "
            "amount.",
            about=whose,
        )
    else:
        lift_alarm(
            AlarmKind.CLOCK, f"This server's clock is in sync with {whose} again.", about=whose
        )
