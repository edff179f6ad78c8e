"""One day of the calendar page, and the layout of its freezes and change windows."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from itertools import pairwise
from typing import Final

from django.utils import timezone
from django.utils.html import format_html

from releases.calendar.agenda import (
    CalendarChange,
    PeriodOccurrence,
)
from releases.calendar.events import CalendarEvent
from releases.models import Lock, Period
from releases.recurrence.rules import TimeSpan

MAX_PERIODS_PER_DAY: Final = {"upcoming": 6, "month": 6, "week": 20, "day": 300}
"""Freezes and change windows shown per day, by view."""
COMPACT_VIEWS: Final = ("upcoming", "month")
_ONE_DAY: Final = timedelta(days=1)


@dataclass(eq=False)
class CalendarDayEntry:
    """A freeze or a change window on one day. Entries with the same key form a bar across a week."""

    period: Period
    span: TimeSpan
    hours: str
    """The time range on that day, or an empty string for the whole day."""
    repeats: bool
    """Whether its bar stands for the same hours on each day, and not for one long occurrence."""
    joins_previous: bool = False
    """Whether the bar continues from the day to the left."""
    length: int = 1
    """The number of days from this one to the end of the bar."""
    extent: str = ""
    """Where the bar ends, if that is on a later day."""

    @property
    def key(self) -> tuple[int, str | TimeSpan]:
        return self.period.pk, self.hours if self.repeats else self.span

    @property
    def is_repetition(self) -> bool:
        return self.repeats and self.joins_previous


@dataclass
class CalendarDay:
    """One day in the calendar grid."""

    date: date
    url: str
    is_today: bool
    is_outside: bool
    """Whether the day belongs to the previous or next month."""
    periods: list[CalendarDayEntry] = field(default_factory=list)
    lanes: list[CalendarDayEntry | None] = field(default_factory=list)
    """The periods from top to bottom. A gap keeps the bars below it level with the previous day's."""
    locks: list[Lock] = field(default_factory=list)
    events: list[CalendarEvent] = field(default_factory=list)
    changes: list[CalendarChange] = field(default_factory=list)
    hidden_occurrences: Counter[int] = field(default_factory=Counter)
    """The number of hidden occurrences, by period ID."""

    def add_occurrence(self, occurrence: PeriodOccurrence, view: str) -> None:
        """Add an occurrence, or count it as hidden if the day is full.

        The month view merges a period's occurrences on the same day into one line.
        """
        period, span = occurrence
        if view in COMPACT_VIEWS:
            if period.pk in self.hidden_occurrences:
                return
            for existing in self.periods:
                if existing.period.pk == period.pk:
                    existing.hours = format_html(
                        "{} and {}", existing.hours, _format_hours(span, self.date)
                    )
                    existing.repeats = True
                    return
        if len(self.periods) < MAX_PERIODS_PER_DAY[view]:
            repeats = bool(period.recurrence and span.ends and span.ends - span.starts <= _ONE_DAY)
            self.periods.append(
                CalendarDayEntry(period, span, _format_hours(span, self.date), repeats)
            )
        else:
            self.hidden_occurrences[period.pk] += 1

    def assign_lanes(self, previous: Sequence[CalendarDayEntry | None]) -> None:
        """Keep continuing bars in their lanes of the previous day, and fill the others from the top."""
        by_key = {entry.key: entry for entry in self.periods}
        kept = [by_key.pop(entry.key, None) if entry else None for entry in previous]
        for entry in self.periods:
            entry.joins_previous = entry in kept
        others = (entry for entry in self.periods if not entry.joins_previous)
        self.lanes = [*(entry or next(others, None) for entry in kept), *others]
        while self.lanes and self.lanes[-1] is None:
            self.lanes.pop()

    @property
    def hidden_count(self) -> int:
        """The number of hidden changes and occurrences."""
        changes = self.changes[0].day_total - len(self.changes) if self.changes else 0
        return changes + self.hidden_occurrences.total()

    @property
    def is_empty(self) -> bool:
        """Whether the day adds nothing to the previous day's repeating entries."""
        return all(entry.is_repetition for entry in self.periods) and not (
            self.hidden_count or self.locks or self.events or self.changes
        )


def assign_lanes(days: list[CalendarDay]) -> list[CalendarDay]:
    previous: Sequence[CalendarDayEntry | None] = ()
    for day in days:
        day.assign_lanes(previous if day.date.weekday() else ())
        previous = day.lanes
    for following, day in pairwise(reversed(days)):
        for entry, rest in zip(day.lanes, following.lanes, strict=False):
            if entry and rest and rest.joins_previous:
                entry.length = rest.length + 1
                entry.extent = rest.extent or _format_extent(rest, following.date)
    return days


def _format_extent(last: CalendarDayEntry, day: date) -> str:
    if last.repeats:
        return f"(daily through {day:%a})"
    if last.span.ends is None:
        return "until removed"
    ends = timezone.localtime(last.span.ends)
    return _with_zone(f"until {ends.day} {ends:%b, %H:%M}", ends)


def midnight(day: date) -> datetime:
    return timezone.make_aware(datetime.combine(day, time()))


def _format_hours(span: TimeSpan, day: date) -> str:
    """Format the part of the span that falls on the day. Empty for the whole day.

    The page shows the time zone once at the top. Screen readers announce it with each time.
    """
    starts, ends = timezone.localtime(span.starts), span.ends and timezone.localtime(span.ends)
    since = f"{starts:%H:%M}" if starts > midnight(day) else ""
    until = f"{ends:%H:%M}" if ends and ends.date() == day else ""
    if not since and not until:
        return ""
    hours = (
        f"{since} to {until}" if since and until else f"from {since}" if since else f"until {until}"
    )
    return _with_zone(hours, ends or starts)


def _with_zone(text: str, at: datetime) -> str:
    return format_html('{}<span class="visually-hidden"> {}</span>', text, f"{at:%Z}")
