"""Expand RFC 5545 recurrence rules with dateutil, in the period's own time zone.

Start and end are both local times, so "Friday 16:00 to Monday 06:00" is unaffected by daylight
saving time. A start that falls in a skipped hour moves forward by the length of the gap, as the RFC
specifies.
"""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from threading import Lock
from typing import Final, NamedTuple, NoReturn
from zoneinfo import ZoneInfo

from dateutil.rrule import rrulestr

from catalog.errors import InvalidInput

MAX_RULE_COUNT: Final = 1000
"""The limit for COUNT. A rule without COUNT or UNTIL repeats indefinitely."""

_SUPPORTED_PARTS: Final = frozenset(
    {
        "FREQ", "INTERVAL", "COUNT", "UNTIL", "WKST",
        "BYDAY", "BYMONTHDAY", "BYMONTH", "BYSETPOS", "BYYEARDAY", "BYWEEKNO",
    }
)  # fmt: skip
_FREQUENCIES: Final = ("DAILY", "WEEKLY", "MONTHLY", "YEARLY")
_UNTIL_PATTERN: Final = re.compile(r"(\d{8})(?:T(\d{6})(Z?))?")


_MAX_DST_SHIFT: Final = timedelta(hours=3)
"""Larger than any daylight saving time shift."""
_ONE_MICROSECOND: Final = timedelta(microseconds=1)
"""Added to an exclusive end to make it inclusive."""


class TimeSpan(NamedTuple):
    """A time range with an exclusive end. Open-ended if ``ends`` is None."""

    starts: datetime
    ends: datetime | None


class RecurrenceSeries:
    """The occurrences of a rule in order, computed lazily and cached."""

    def __init__(self, rule: str, zone: str, starts_at: datetime, ends_at: datetime) -> None:
        first = starts_at.astimezone(ZoneInfo(zone))
        last = ends_at.astimezone(first.tzinfo)
        local_duration = last.replace(tzinfo=None) - first.replace(tzinfo=None)
        self._length = local_duration if local_duration > timedelta() else ends_at - starts_at
        self._upcoming: Iterator[datetime] = iter(rrulestr(rule, dtstart=first))
        self._starts: list[datetime] = []
        self._spans: list[TimeSpan] = []
        self._lock = Lock()  # generators are not thread-safe

    def at(self, timestamp: datetime) -> TimeSpan | None:
        """Return the occurrence that contains the timestamp. If several do, the one that ends last."""
        match, ends = None, timestamp
        for number in range(self._count_started(timestamp) - 1, -1, -1):
            span = self._spans[number]
            if span.starts + self._length + _MAX_DST_SHIFT <= timestamp:
                break
            if span.ends and span.ends > ends:
                match, ends = span, span.ends
        return match

    def after(self, timestamp: datetime) -> TimeSpan | None:
        """Return the first occurrence that starts after the timestamp."""
        index = self._count_started(timestamp)
        return self._spans[index] if index < len(self._spans) else None

    def between(self, since: datetime, until: datetime) -> list[TimeSpan]:
        """Return the occurrences that overlap the range."""
        return [
            span
            for span in self._spans[: self._count_started(until)]
            if span.starts < until and span.ends and span.ends > since
        ]

    def last(self) -> TimeSpan | None:
        """Return the last occurrence of a rule that has a COUNT."""
        self._count_started(datetime.max.replace(tzinfo=UTC))
        return self._spans[-1] if self._spans else None

    def _count_started(self, timestamp: datetime) -> int:
        """Count the occurrences that start by the timestamp, and compute one more."""
        if not self._starts or self._starts[-1] <= timestamp:
            self._expand_until(timestamp)
        return bisect_right(self._starts, timestamp)

    def _expand_until(self, timestamp: datetime) -> None:
        with self._lock:
            while not self._starts or self._starts[-1] <= timestamp:
                start = next(self._upcoming, None)
                if start is None:
                    return
                self._spans.append(self._build_span(start))
                self._starts.append(self._spans[-1].starts)

    def _build_span(self, start: datetime) -> TimeSpan:
        starts, ends = start.astimezone(UTC), (start + self._length).astimezone(UTC)
        # Start and end can both fall in the hour that daylight saving time skips.
        return TimeSpan(starts, ends if ends > starts else starts + self._length)


@lru_cache(maxsize=8192)
def get_series(rule: str, zone: str, starts_at: datetime, ends_at: datetime) -> RecurrenceSeries:
    """Return the rule's occurrences, cached per process."""
    return RecurrenceSeries(rule, zone, starts_at, ends_at)


def normalize_rule(text: str, starts_at: datetime, zone: str) -> str:
    """Validate a rule and return its normalized form.

    Raises:
        InvalidInput: The rule is invalid, repeats more often than daily or does not match the
            start.
    """
    parts = parse_rule_parts(text)
    unknown = sorted(parts.keys() - _SUPPORTED_PARTS)
    if unknown:
        _reject_rule(
            f"The rule part {unknown[0][:20]} is not supported. Supported parts: "
            f"{', '.join(sorted(_SUPPORTED_PARTS))}."
        )
    if parts.get("FREQ") not in _FREQUENCIES:
        _reject_rule(f"The rule must contain FREQ={' or FREQ='.join(_FREQUENCIES)}.")
    for name, maximum in (("INTERVAL", 1000), ("COUNT", MAX_RULE_COUNT)):
        if name in parts and not _is_count_in_range(parts[name], maximum):
            _reject_rule(f"{name} must be a number from 1 to {maximum}.")
    first = starts_at.astimezone(ZoneInfo(zone))
    if "UNTIL" in parts:
        parts["UNTIL"] = _normalize_until(parts["UNTIL"], first)
    rule = ";".join(f"{name}={value}" for name, value in parts.items())
    _check_first_occurrence(parts, first.replace(tzinfo=None))
    return rule


def get_series_end(rule: str, zone: str, starts_at: datetime, ends_at: datetime) -> datetime | None:
    """Return a time by which the last occurrence has ended, or None if the rule never ends."""
    parts = parse_rule_parts(rule)
    if "UNTIL" in parts:
        return datetime.fromisoformat(parts["UNTIL"]) + (ends_at - starts_at) + _MAX_DST_SHIFT
    last = get_series(rule, zone, starts_at, ends_at).last() if "COUNT" in parts else None
    return last.ends if last else None


def split_series(
    rule: str, zone: str, first: TimeSpan, excluded: Collection[datetime]
) -> Iterator[tuple[TimeSpan, str]]:
    """Split a series at excluded dates, yielding the first occurrence and the rule of each run.

    Args:
        rule: A rule from ``normalize_rule``.
        excluded: The start times of the excluded occurrences.
    """
    if first.ends is None:
        raise ValueError("A recurring period must have an end time.")
    occurrences, run_start = get_series(rule, zone, first.starts, first.ends), first
    for excluded_start in sorted(excluded):
        run = _get_started_between(occurrences, run_start, excluded_start)
        if not run or run[-1].starts != excluded_start:
            continue  # not an occurrence of this rule
        if run[:-1]:
            yield run_start, _build_run_rule(run[:-1], rule)
        after = occurrences.after(excluded_start)
        if after is None:
            return
        run_start = after
    last = occurrences.last() if "COUNT" in parse_rule_parts(rule) and run_start != first else None
    yield (
        run_start,
        _build_run_rule(_get_started_between(occurrences, run_start, last.starts), rule)
        if last
        else rule,
    )


def _get_started_between(
    occurrences: RecurrenceSeries, since: TimeSpan, until: datetime
) -> list[TimeSpan]:
    spans = occurrences.between(since.starts, until + _ONE_MICROSECOND)
    return [span for span in spans if span.starts >= since.starts]


def _build_run_rule(run: Sequence[TimeSpan], rule: str) -> str:
    """Return a rule for exactly these occurrences, or an empty string if there is only one."""
    return truncate_rule(rule, run[-1].starts) if len(run) > 1 else ""


def truncate_rule(rule: str, timestamp: datetime) -> str:
    """Return the rule without the occurrences that start after the timestamp."""
    parts = parse_rule_parts(rule)
    parts.pop("COUNT", None)
    parts["UNTIL"] = f"{timestamp.astimezone(UTC):%Y%m%dT%H%M%SZ}"
    return ";".join(f"{name}={value}" for name, value in parts.items())


def parse_rule_parts(rule: str) -> dict[str, str]:
    """Parse a rule into its named parts, such as ``FREQ``."""
    text = rule.strip().upper().removeprefix("RRULE:")
    pairs = [part.partition("=") for part in text.split(";") if part]
    parts = {name.strip(): value.strip() for name, _, value in pairs}
    if not parts or len(parts) < len(pairs) or not all(parts.values()):
        _reject_rule("Enter a valid RFC 5545 recurrence rule, such as FREQ=WEEKLY;BYDAY=FR.")
    return parts


def _is_count_in_range(text: str, maximum: int) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < 6 and 1 <= int(text) <= maximum  # noqa: PLR2004 -- digits


def _normalize_until(text: str, first: datetime) -> str:
    """Convert UNTIL to UTC, as dateutil requires.

    A date includes that whole day in the period's time zone.
    """
    match = _UNTIL_PATTERN.fullmatch(text)
    day, time, is_utc = match.groups() if match else ("", "", "")
    zone = UTC if is_utc else first.tzinfo
    try:
        local = datetime.fromisoformat(f"{day}T{time or '235959'}").replace(tzinfo=zone)
        until = local.astimezone(UTC)
    except ValueError, OverflowError:
        _reject_rule("UNTIL must be a date, such as 20271231, or a time, such as 20271231T230000Z.")
    if until < first:
        _reject_rule("UNTIL must not be before the start.")
    return f"{until:%Y%m%dT%H%M%SZ}"


def _check_first_occurrence(parts: Mapping[str, str], first: datetime) -> None:
    """Reject a rule that does not match the start, because calendar apps handle that case inconsistently.

    For a rule that never matches, such as February 30, dateutil searches until the year 9999. The
    calendar repeats every 400 years, so the check uses the latest equivalent year and takes at most
    a second.
    """
    year_shift = (9999 - first.year) // 400 * 400
    endless = ";".join(
        f"{name}={value}" for name, value in parts.items() if name not in {"UNTIL", "COUNT"}
    )
    try:
        rule = rrulestr(endless, dtstart=first.replace(year=first.year + year_shift))
        first_match = next(iter(rule), None)
    except ValueError, OverflowError, IndexError, KeyError, TypeError:
        _reject_rule("Enter a valid RFC 5545 recurrence rule, such as FREQ=WEEKLY;BYDAY=FR.")
    if first_match is None:
        _reject_rule("The rule does not match any date.")
    first_match = first_match.replace(year=first_match.year - year_shift)
    if first_match != first.replace(microsecond=0):
        _reject_rule(
            f"The start date {first:%A, %Y-%m-%d} does not match the rule. Use the next matching "
            f"date, {first_match:%A, %Y-%m-%d}."
        )


def _reject_rule(message: str) -> NoReturn:
    raise InvalidInput.for_field("recurrence", message)
