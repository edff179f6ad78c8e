"""The month, week and day views of freezes, change windows, locks and changes."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta, tzinfo
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import JSONObject
from django.http import HttpRequest
from django.utils import timezone
from django.utils.html import format_html

from catalog.models import Project, Team
from catalog.views.page import Page
from releases.calendar.agenda import (
    AgendaFilter,
    CalendarAgenda,
    CalendarChange,
    PeriodOccurrence,
    load_agenda,
)
from releases.calendar.events import CalendarEvent, EventQuery, find_events
from releases.calendar.permissions import CalendarAccess, get_calendar_access
from releases.forms.calendar import CalendarFilter
from releases.models import Lock, Period, PeriodKind
from releases.recurrence.rules import TimeSpan

MAX_CHANGES_PER_DAY: Final = {"month": 3, "week": 12, "day": 300}
"""Changes shown per day, by view."""
MAX_PERIODS_PER_DAY: Final = {"month": 6, "week": 20, "day": 300}
"""Freezes and change windows shown per day, by view."""
MAX_ACTIVE_PERIODS: Final = 50
_ONE_WEEK: Final = timedelta(days=7)


class CalendarDayEntry(NamedTuple):
    """A freeze or a change window on one day."""

    period: Period
    hours: str
    """The time range on that day, or an empty string for the whole day."""


@dataclass
class CalendarDay:
    """One day in the calendar grid."""

    date: date
    url: str
    is_today: bool
    is_outside: bool
    """Whether the day belongs to the previous or next month."""
    periods: list[CalendarDayEntry] = field(default_factory=list)
    locks: list[Lock] = field(default_factory=list)
    events: list[CalendarEvent] = field(default_factory=list)
    changes: list[CalendarChange] = field(default_factory=list)
    hidden_occurrences: Counter[int] = field(default_factory=Counter)
    """The number of hidden occurrences, by period ID."""

    def add_occurrence(self, occurrence: PeriodOccurrence, view: str) -> None:
        """Add an occurrence, or count it as hidden if the day is full.

        The month view merges a period's occurrences on the same day into one line.
        """
        period = occurrence.period
        if view == "month":
            if period.pk in self.hidden_occurrences:
                return
            for index, existing in enumerate(self.periods):
                if existing.period.pk == period.pk:
                    hours = format_html(
                        "{} and {}", existing.hours, _format_hours(occurrence.span, self.date)
                    )
                    self.periods[index] = CalendarDayEntry(period, hours)
                    return
        if len(self.periods) < MAX_PERIODS_PER_DAY[view]:
            self.periods.append(CalendarDayEntry(period, _format_hours(occurrence.span, self.date)))
        else:
            self.hidden_occurrences[period.pk] += 1

    @property
    def hidden_count(self) -> int:
        """The number of hidden changes and occurrences."""
        changes = self.changes[0].day_total - len(self.changes) if self.changes else 0
        return changes + self.hidden_occurrences.total()

    @property
    def is_empty(self) -> bool:
        return not (self.periods or self.locks or self.events or self.changes)


class CalendarPage(Page):
    """``/calendar/?view=week&on=2026-12-24&project=&team=&tier=``."""

    template_name = "releases/calendar/calendar.html"

    def get_context(self) -> dict[str, Any]:
        view, on = self._parse_view_and_date()
        access = get_calendar_access(self.caller)
        projects = _annotate_projects(Project.objects.visible_to(self.caller), access)
        teams = {team["id"]: team["name"] for project in projects for team in project.in_teams}
        filter_form = CalendarFilter(self.request.GET or None, projects=projects, teams=teams)
        fields = filter_form.cleaned_data if filter_form.is_bound and filter_form.is_valid() else {}
        agenda_filter = AgendaFilter(
            project=fields.get("project", ""), team=fields.get("team"), tier=fields.get("tier", "")
        )
        first, last = _get_date_range(view, on)
        agenda = load_agenda(
            self.caller, since=_midnight(first), until=_midnight(last), agenda_filter=agenda_filter,
            zone=timezone.get_current_timezone_name(), max_per_day=MAX_CHANGES_PER_DAY[view],
        )  # fmt: skip
        project_ids = agenda_filter.get_project_ids(self.caller)
        events = find_events(
            EventQuery(self.caller, agenda.since, agenda.until, project_ids, agenda_filter.tier)
        )
        before, after = _get_adjacent_dates(view, on)
        return {
            "view": view,
            "on": on,
            "title": _format_title(view, on),
            "days": self._build_days(agenda, events, first, last, view, on),
            "views": [
                {
                    "label": view_name.capitalize(),
                    "url": self._build_url(view_name, on),
                    "is_current": view_name == view,
                }
                for view_name in MAX_CHANGES_PER_DAY
            ],
            "before_url": self._build_url(view, before),
            "after_url": self._build_url(view, after),
            "today_url": self._build_url(view, timezone.localdate()),
            "filter": filter_form,
            "reset_url": self.request.path,
            "may_set": any(project.may_set for project in projects) or access.can_manage_all,
            "standing": agenda.active_periods[:MAX_ACTIVE_PERIODS],
            "zone": timezone.get_current_timezone_name().replace("_", " "),
            "query": f"?on={on.isoformat()}" if view == "day" else "",
        }

    def _parse_view_and_date(self) -> tuple[str, date]:
        view = self.request.GET.get("view", "month")
        return view if view in MAX_CHANGES_PER_DAY else "month", get_requested_date(
            self.request
        ) or timezone.localdate()

    def _build_url(self, view: str, on: date) -> str:
        filters = {
            name: self.request.GET[name]
            for name in ("project", "team", "tier")
            if self.request.GET.get(name)
        }
        return f"{self.request.path}?{urlencode({'view': view, 'on': on.isoformat(), **filters})}"

    def _build_days(
        self,
        agenda: CalendarAgenda,
        events: list[CalendarEvent],
        first: date,
        last: date,
        view: str,
        on: date,
    ) -> list[CalendarDay]:
        today, zone = timezone.localdate(), timezone.get_current_timezone()
        days = {
            day: CalendarDay(
                day,
                self._build_url("day", day),
                is_today=day == today,
                is_outside=view == "month" and day.month != on.month,
            )
            for day in _iter_dates(first, last)
        }
        for occurrence in sorted(agenda.periods, key=_freezes_first):
            for day in _get_overlapping_days(occurrence.span, first, last, zone):
                days[day].add_occurrence(occurrence, view)
        for lock in agenda.locks:
            ends = min(filter(None, (lock.until, lock.unlocked_at)), default=None)
            for day in _get_overlapping_days(TimeSpan(lock.locked_at, ends), first, last, zone):
                days[day].locks.append(lock)
        for event in events:
            for day in _get_overlapping_days(event.span, first, last, zone):
                days[day].events.append(event)
        for change in agenda.changes:
            days[timezone.localdate(change.moment)].changes.append(change)
        return list(days.values())


def get_requested_date(request: HttpRequest) -> date | None:
    """Return the date in ``?on=``, or None if it is invalid or out of range."""
    try:
        on = date.fromisoformat(request.GET.get("on", ""))
    except ValueError:
        return None
    # The earliest and latest years have no previous or next month.
    return on if date(2000, 1, 1) <= on < date(2200, 1, 1) else None


def _annotate_projects(projects: "QuerySet[Project]", access: "CalendarAccess") -> list[Any]:
    """Return the projects annotated with their teams and calendar permission, in one query."""
    teams = Team.objects.filter(memberships__project=OuterRef("pk"), memberships__ended_at=None)
    choices = teams.order_by().distinct().values(choice=JSONObject(id="pk", name="name"))
    manageable = access.projects.order_by().filter(pk=OuterRef("pk"))
    return list(
        projects.order_by("name").annotate(
            in_teams=ArraySubquery(choices), may_set=Exists(manageable)
        )
    )


def _get_date_range(view: str, on: date) -> tuple[date, date]:
    """Return the first day shown and the day after the last. Weeks start on Monday."""
    if view == "day":
        return on, on + timedelta(days=1)
    start = on.replace(day=1) if view == "month" else on
    end = _next_month(on) if view == "month" else on + timedelta(days=1)
    first = start - timedelta(days=start.weekday())
    return first, end + timedelta(days=-end.weekday() % 7)


def _get_adjacent_dates(view: str, on: date) -> tuple[date, date]:
    if view == "month":
        return (on.replace(day=1) - timedelta(days=1)).replace(day=1), _next_month(on)
    step = _ONE_WEEK if view == "week" else timedelta(days=1)
    return on - step, on + step


def _next_month(on: date) -> date:
    return (on.replace(day=1) + timedelta(days=31)).replace(day=1)


def _format_title(view: str, on: date) -> str:
    if view == "month":
        return f"{on:%B %Y}"
    if view == "week":
        monday = on - timedelta(days=on.weekday())
        return f"Week of {monday.day} {monday:%B %Y}"
    return f"{on:%A}, {on.day} {on:%B %Y}"


def _midnight(day: date) -> datetime:
    return timezone.make_aware(datetime.combine(day, time()))


def _iter_dates(first: date, last: date) -> Iterator[date]:
    while first < last:
        yield first
        first += timedelta(days=1)


def _freezes_first(occurrence: PeriodOccurrence) -> bool:
    return occurrence.period.kind != PeriodKind.FREEZE


def _format_hours(span: TimeSpan, day: date) -> str:
    """Format the part of the span that falls on the day. Empty for the whole day.

    The page shows the time zone once at the top. Screen readers announce it with each time.
    """
    starts, ends = timezone.localtime(span.starts), span.ends and timezone.localtime(span.ends)
    since = f"{starts:%H:%M}" if starts > _midnight(day) else ""
    until = f"{ends:%H:%M}" if ends and ends.date() == day else ""
    if not since and not until:
        return ""
    hours = (
        f"{since} to {until}" if since and until else f"from {since}" if since else f"until {until}"
    )
    zone = f"{ends or starts:%Z}"
    return format_html('{}<span class="visually-hidden"> {}</span>', hours, zone)


def _get_overlapping_days(span: TimeSpan, first: date, last: date, zone: tzinfo) -> Iterator[date]:
    """Yield the days that overlap the span."""
    starts = max(span.starts.astimezone(zone).date(), first)
    if span.ends is None:
        ends = last
    else:
        ends = (span.ends - timedelta(microseconds=1)).astimezone(zone).date() + timedelta(days=1)
    return _iter_dates(starts, min(ends, last))
