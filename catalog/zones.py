"""Time zone lookup, and timestamp formatting in the user's time zone."""

import re
from datetime import UTC, datetime
from functools import cache
from typing import Final
from zoneinfo import ZoneInfo, available_timezones

from django.core.exceptions import ValidationError
from django.utils import timezone

TIME_ZONE_COOKIE: Final = "time_zone"
"""The cookie in which static/gatehouse/theme.js stores the browser's time zone."""

MAX_ZONE_NAME_LENGTH: Final = 64
_REGIONS: Final = frozenset(
    {
        "Africa", "America", "Antarctica", "Arctic", "Asia", "Atlantic", "Australia", "Europe",
        "Indian", "Pacific",
    }
)  # fmt: skip
_UTC_TIMESTAMP: Final = re.compile(
    r"\b(\d{4}-\d\d-\d\d[ T]\d\d:\d\d)(?:(:\d\d)? UTC|:\d\d(?:\.\d{1,6})?Z)\b"
)


@cache
def _get_zone_names() -> frozenset[str]:
    return frozenset(available_timezones() - {"Factory"})


@cache
def get_selectable_zones() -> tuple[str, ...]:
    """Return UTC and the geographic time zones. Legacy and technical names are valid but not offered."""
    return (
        "UTC",
        *sorted(name for name in _get_zone_names() if name.partition("/")[0] in _REGIONS),
    )


def find_zone(name: str) -> ZoneInfo | None:
    """Return the time zone with this name, or None."""
    return ZoneInfo(name) if name in _get_zone_names() else None


def check_zone(name: str) -> None:
    """Model field validator: raise ``ValidationError`` for an unknown time zone."""
    if name not in _get_zone_names():
        raise ValidationError("Unknown time zone. Use a name such as Europe/Berlin.")


def format_local_time(timestamp: datetime, *, with_seconds: bool = False) -> str:
    """Format a timestamp in the user's time zone, such as ``23 Nov 2026, 15:05 CET``."""
    local = timestamp.astimezone(timezone.get_current_timezone())
    return format_time(local, with_seconds=with_seconds)


def format_time(local: datetime, *, with_seconds: bool = False) -> str:
    """Format a timestamp in its own time zone."""
    seconds = f":{local:%S}" if with_seconds else ""
    return f"{local.day} {local:%b %Y, %H:%M}{seconds} {get_zone_abbreviation(local)}"


def get_zone_abbreviation(timestamp: datetime) -> str:
    """Return the time zone abbreviation at this timestamp, such as ``CEST`` or ``UTC+04``.

    Numeric abbreviations get the prefix ``UTC`` so that they do not look like part of the time.
    """
    name = timestamp.tzname() or "UTC"
    return f"UTC{name}" if name[0] in "+-" else name


def localize_timestamps(message: str) -> str:
    """Convert the UTC timestamps in a message to the user's time zone.

    Messages are shared by the audit log, the API and all users, so they contain timestamps such as
    ``2026-11-23 14:05 UTC`` or ``2026-11-23T14:05:00Z``.
    """
    return _UTC_TIMESTAMP.sub(_localize_match, message)


def _localize_match(match: re.Match[str]) -> str:
    try:
        timestamp = datetime.fromisoformat(f"{match[1]}{match[2] or ''}").replace(tzinfo=UTC)
        return format_local_time(timestamp, with_seconds=bool(match[2]))
    except (
        ValueError,
        OverflowError,
    ):  # an invalid date in user text, such as February 31 or the year 1
        return match[0]


def describe_expiry(at: datetime) -> str:
    """Return "expires on …" or "expired on …"."""
    return f"{'expired' if at <= timezone.now() else 'expires'} on {format_local_time(at)}"
