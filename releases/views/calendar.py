"""The month, week and day views of freezes, change windows, locks and changes."""

from collections.abc import Iterator
from datetime import date, timedelta, tzinfo
from typing import Any, Final
from urllib.parse import urlencode

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import JSONObject
from django.http import HttpRequest
from django.utils import timezone

from catalog.models import Project, Team, Tier
from catalog.views.page import Page
from common.dates import InvalidDate, parse_day
from releases.calendar.agenda import (
    AgendaFilter,
    CalendarAgenda,
    PeriodOccurrence,
    load_agenda,
)
from releases.calendar.events import CalendarEvent, EventQuery, find_events
from releases.calendar.permissions import CalendarAccess, get_calendar_access
from releases.forms.calendar import CalendarFilter
from releases.models import PeriodKind
from releases.recurrence.rules import TimeSpan
from releases.views.calendar_days import COMPACT_VIEWS, CalendarDay, assign_lanes, midnight

MAX_CHANGES_PER_DAY: Final = {"upcoming": 3, "month": 3, "week": 12, "day": 300}
"""Changes shown per day, by view."""
MAX_ACTIVE_PERIODS: Final = 50
_ONE_WEEK: Final = timedelta(days=7)
_UPCOMING_LENGTH: Final = 4 * _ONE_WEEK


class CalendarPage(Page):
    """``/calendar/?view=week&on=2026-12-24&project=&team=&tier=``."""

    template_name = "releases/calendar/calendar.html"

    def get_context(self) -> dict[str, Any]:
        view, on = self._parse_view_and_date()
        access = get_calendar_access(self.caller)
        projects = _annotate_projects(Project.objects.visible_to(self.caller), access)
        teams = {team["id"]: team["name"] for project in projects for team in project.in_teams}
        query = self.request.GET.dict()
        query["tier"] = query.get("tier", Tier.PRODUCTION.value) or "all"
        filter_form = CalendarFilter(query, projects=projects, teams=teams)
        filter_form.full_clean()
        fields = filter_form.cleaned_data
        tier = query["tier"] if query["tier"] in Tier.values else ""
        agenda_filter = AgendaFilter(
            project=fields.get("project", ""), team=fields.get("team"), tier=tier
        )
        first, last = _get_date_range(view, on)
        agenda = load_agenda(
            self.caller, since=midnight(first), until=midnight(last), agenda_filter=agenda_filter,
            zone=timezone.get_current_timezone_name(), max_per_day=MAX_CHANGES_PER_DAY[view],
        )  # fmt: skip
        project_ids = agenda_filter.get_project_ids(self.caller)
        events = find_events(
            EventQuery(self.caller, agenda.since, agenda.until, project_ids, agenda_filter.tier)
        )
        before, after = _get_adjacent_dates(view, on)
        return {
            "view": view,
            "is_compact": view in COMPACT_VIEWS,
            "is_filtered": bool(self.request.GET.keys() & {"project", "team", "tier"}),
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
        view, on = self.request.GET.get("view", ""), get_requested_date(self.request)
        default = "month" if on else "upcoming"
        return view if view in MAX_CHANGES_PER_DAY else default, on or timezone.localdate()

    def _build_url(self, view: str, on: date) -> str:
        filters = {
            name: self.request.GET[name]
            for name in ("project", "team", "tier")
            if name in self.request.GET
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
        return assign_lanes(list(days.values()))


def get_requested_date(request: HttpRequest) -> date | None:
    """Return the date in ``?on=``, or None if it is invalid or out of range."""
    try:
        on = parse_day(request.GET.get("on", ""))
    except InvalidDate:
        return None
    # The earliest and latest years have no previous or next month.
    return on if date(2000, 1, 1) <= on < date(2200, 1, 1) else None


def _annotate_projects(projects: QuerySet[Project], access: CalendarAccess) -> list[Any]:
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
    if view == "upcoming":
        monday = on - timedelta(days=on.weekday())
        return monday, monday + _UPCOMING_LENGTH
    start = on.replace(day=1) if view == "month" else on
    end = _next_month(on) if view == "month" else on + timedelta(days=1)
    first = start - timedelta(days=start.weekday())
    return first, end + timedelta(days=-end.weekday() % 7)


def _get_adjacent_dates(view: str, on: date) -> tuple[date, date]:
    if view == "month":
        return (on.replace(day=1) - timedelta(days=1)).replace(day=1), _next_month(on)
    step = {"upcoming": _UPCOMING_LENGTH, "week": _ONE_WEEK}.get(view, timedelta(days=1))
    return on - step, on + step


def _next_month(on: date) -> date:
    return (on.replace(day=1) + timedelta(days=31)).replace(day=1)


def _format_title(view: str, on: date) -> str:
    if view == "month":
        return f"{on:%B %Y}"
    if view != "day":
        monday = on - timedelta(days=on.weekday())
        return f"{'Week of' if view == 'week' else 'Four weeks from'} {monday.day} {monday:%B %Y}"
    return f"{on:%A}, {on.day} {on:%B %Y}"


def _iter_dates(first: date, last: date) -> Iterator[date]:
    while first < last:
        yield first
        first += timedelta(days=1)


def _freezes_first(occurrence: PeriodOccurrence) -> bool:
    return occurrence.period.kind != PeriodKind.FREEZE


def _get_overlapping_days(span: TimeSpan, first: date, last: date, zone: tzinfo) -> Iterator[date]:
    """Yield the days that overlap the span."""
    starts = max(span.starts.astimezone(zone).date(), first)
    if span.ends is None:
        ends = last
    else:
        ends = (span.ends - timedelta(microseconds=1)).astimezone(zone).date() + timedelta(days=1)
    return _iter_dates(starts, min(ends, last))
