"""The period that a result covers, as pages, the API and commands state it."""

from datetime import UTC, date, datetime, time, timedelta
from typing import Final, NamedTuple

from django.utils import timezone

from common.dates import format_day, parse_day_or_time

PERIOD_HEADER: Final = "Gatehouse-Period"


class Period(NamedTuple):
    """From ``since`` up to, but not including, ``until``. None is an open end."""

    since: datetime | None
    until: datetime | None

    @property
    def headers(self) -> dict[str, str]:
        """The response header: an interval in UTC, with ``..`` for an open end."""
        ends = (end.astimezone(UTC).isoformat() if end else ".." for end in self)
        return {PERIOD_HEADER: "/".join(ends).replace("+00:00", "Z")}

    @property
    def description(self) -> str:
        """The period in the current time zone. Empty if both ends are open."""
        since, until = (timezone.localtime(end) if end else None for end in self)
        parts = [f"from {_format_bound(since)}"] if since else []
        if until and until.time() == time() and until.date() > date.min:
            parts.append(f"through {format_day(until - timedelta(days=1))}")
        elif until:
            parts.append(f"until {_format_bound(until)}")
        zone = timezone.get_current_timezone_name().replace("_", " ")
        return f"Period: {' '.join(parts)} ({zone})" if parts else ""


def get_excluded_day_warnings(until: str | None) -> list[str]:
    """Return a warning if a valid, exclusive ``until`` is a date, which looks like the last day."""
    day = parse_day_or_time(until) if until else None
    if day is None or isinstance(day, datetime) or day == date.max:
        return []
    return [
        f"The period excludes {day}. To include that day, set until to {day + timedelta(days=1)}."
    ]


def _format_bound(at: datetime) -> str:
    return format_day(at) if at.time() == time() else f"{format_day(at)}, {at:%H:%M:%S}"
