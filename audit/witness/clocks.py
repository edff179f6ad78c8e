"""Detect clock skew between this server and external services."""

from datetime import datetime, timedelta
from typing import Final

from audit.integrity.alerts import raise_integrity_alert, resolve_integrity_alert
from audit.integrity.models import IntegrityAlertKind

MAX_CLOCK_SKEW: Final = timedelta(minutes=2)


def compare_clocks(local_time: datetime, remote_time: datetime, *, source: str) -> None:
    """Raise an alert if two clocks differ too much, and resolve it otherwise.

    Args:
        local_time: This server's time in UTC.
        remote_time: The time that the service reported, in UTC.
        source: The service's display name, which also identifies the alert.
    """
    if abs(remote_time - local_time) > MAX_CLOCK_SKEW:
        raise_integrity_alert(
            IntegrityAlertKind.CLOCK,
            f"This server's clock shows {local_time:%Y-%m-%d %H:%M:%S} UTC, but {source} reports "
            f"{remote_time:%Y-%m-%d %H:%M:%S} UTC. Times in the audit log may be off by the same "
            "amount.",
            about=source,
        )
    else:
        resolve_integrity_alert(
            IntegrityAlertKind.CLOCK,
            f"This server's clock is in sync with {source} again.",
            about=source,
        )
