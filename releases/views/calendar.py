"""The calendar by month, week and day: what is frozen, open, locked, scheduled and done."""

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
from releases.calendar.agenda import Agenda, Change, Planned, Wanted, agenda_of
from releases.calendar.recurrence import Span
from releases.calendar.settable import Settable, set_by
from releases.forms.calendar import CalendarFilter
from releases.models import Lock, Period, PeriodKind

MOST: Final = {"month": 3, "week": 12, "day": 300}
"""Changes that are shown of each day."""
MOST_PERIODS: Final = {"month": 6, "week": 20, "day": 300}
"""Freezes and change windows, likewise."""
MOST_STANDING: Final = 50
_A_WEEK: Final = timedelta(days=7)


class PeriodOnDay(NamedTuple):
    """A freeze or a change window on one day."""

    period: Period
    hours: str
    """From when until when on that day; empty for all of it."""


@dataclass
class Day:
    """One day as the grid draws it."""

    date: date
    url: str
    is_today: bool
    is_outside: bool
    """Of the month before or after."""
    periods: list[PeriodOnDay] = field(default_factory=list)
    locks: list[Lock] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    left_out: Counter[int] = field(default_factory=Counter)
    """How many times of freezes and change windows are not shown, by their ids."""

    def hold(self, planned: Planned, view: str) -> None:
        """Show it, or say that there is more. A month has one line for what holds twice on a day."""
        period = planned.period
        if view == "month":
            if period.pk in self.left_out:
                return
            for place, before in enumerate(self.periods):
                if before.period.pk == period.pk:
                    hours = format_html("{} and {}", before.hours, _hours(planned.span, self.date))
                    self.periods[place] = PeriodOnDay(period, hours)
                    return
        if len(self.periods) < MOST_PERIODS[view]:
            self.periods.append(PeriodOnDay(period, _hours(planned.span, self.date)))
        else:
            self.left_out[period.pk] += 1

    @property
    def more(self) -> int:
        """How much is not shown."""
        changes = self.changes[0].that_day - len(self.changes) if self.changes else 0
        return changes + self.left_out.total()

    @property
    def is_empty(self) -> bool:
        """Whether nothing stands there."""
        return not (self.periods or self.locks or self.changes)


class CalendarPage(Page):
    """``/calendar/?view=week&on=2026-12-24&project=&team=&tier=``."""

    template_name = "releases/calendar/calendar.html"

    def context(self) -> dict[str, Any]:
        """Show a month, a week or a day."""
        view, on = self._asked()
        settable = set_by(self.caller)
        projects = _with_teams(Project.objects.visible_to(self.caller), settable)
        teams = {team["id"]: team["name"] for project in projects for team in project.in_teams}
        chosen = CalendarFilter(self.request.GET or None, projects=projects, teams=teams)
        fields = chosen.cleaned_data if chosen.is_bound and chosen.is_valid() else {}
        wanted = Wanted(
            project=fields.get("project", ""), team=fields.get("team"), tier=fields.get("tier", "")
        )
        first, last = _range(view, on)
        found = agenda_of(
            self.caller, since=_midnight(first), until=_midnight(last), wanted=wanted,
            zone=timezone.get_current_timezone_name(), most=MOST[view],
        )  # fmt: skip
        before, after = _beside(view, on)
        return {
            "view": view,
            "on": on,
            "title": _title(view, on),
            "days": self._days(found, first, last, view, on),
            "views": [
                {"label": each.capitalize(), "url": self._url(each, on), "is_current": each == view}
                for each in MOST
            ],
            "before_url": self._url(view, before),
            "after_url": self._url(view, after),
            "today_url": self._url(view, timezone.localdate()),
            "filter": chosen,
            "reset_url": self.request.path,
            "may_set": any(each.may_set for each in projects) or settable.everywhere,
            "standing": found.standing[:MOST_STANDING],
            "zone": timezone.get_current_timezone_name().replace("_", " "),
            "query": f"?on={on.isoformat()}" if view == "day" else "",
        }

    def _asked(self) -> tuple[str, date]:
        view = self.request.GET.get("view", "month")
        return view if view in MOST else "month", day_asked(self.request) or timezone.localdate()

    def _url(self, view: str, on: date) -> str:
        kept = {
            name: self.request.GET[name]
            for name in ("project", "team", "tier")
            if self.request.GET.get(name)
        }
        return f"{self.request.path}?{urlencode({'view': view, 'on': on.isoformat(), **kept})}"

    def _days(self, found: Agenda, first: date, last: date, view: str, on: date) -> list[Day]:
        today, zone = timezone.localdate(), timezone.get_current_timezone()
        days = {
            each: Day(
                each,
                self._url("day", each),
                is_today=each == today,
                is_outside=view == "month" and each.month != on.month,
            )
            for each in _dates(first, last)
        }
        for planned in sorted(found.periods, key=_freezes_first):
            for each in _covered(planned.span, first, last, zone):
                days[each].hold(planned, view)
        for lock in found.locks:
            ends = min(filter(None, (lock.until, lock.unlocked_at)), default=None)
            for each in _covered(Span(lock.locked_at, ends), first, last, zone):
                days[each].locks.append(lock)
        for change in found.changes:
            days[timezone.localdate(change.moment)].changes.append(change)
        return list(days.values())


def day_asked(request: HttpRequest) -> date | None:
    """Return the day that ``?on=`` names, if it is one that a calendar shows."""
    try:
        on = date.fromisoformat(request.GET.get("on", ""))
    except ValueError:
        return None
    # The first and the last years have no month before or after.
    return on if date(2000, 1, 1) <= on < date(2200, 1, 1) else None


def _with_teams(projects: "QuerySet[Project]", settable: "Settable") -> list[Any]:
    """Return the projects, each with its teams and whether one may set something there; one query."""
    teams = Team.objects.filter(memberships__project=OuterRef("pk"), memberships__ended_at=None)
    choices = teams.order_by().distinct().values(choice=JSONObject(id="pk", name="name"))
    is_settable = settable.projects.order_by().filter(pk=OuterRef("pk"))
    return list(
        projects.order_by("name").annotate(
            in_teams=ArraySubquery(choices), may_set=Exists(is_settable)
        )
    )


def _range(view: str, on: date) -> tuple[date, date]:
    """Return the first day that is shown, and the first that is not; weeks begin on Monday."""
    if view == "day":
        return on, on + timedelta(days=1)
    start = on.replace(day=1) if view == "month" else on
    end = _next_month(on) if view == "month" else on + timedelta(days=1)
    first = start - timedelta(days=start.weekday())
    return first, end + timedelta(days=-end.weekday() % 7)


def _beside(view: str, on: date) -> tuple[date, date]:
    if view == "month":
        return (on.replace(day=1) - timedelta(days=1)).replace(day=1), _next_month(on)
    step = _A_WEEK if view == "week" else timedelta(days=1)
    return on - step, on + step


def _next_month(on: date) -> date:
    return (on.replace(day=1) + timedelta(days=31)).replace(day=1)


def _title(view: str, on: date) -> str:
    if view == "month":
        return f"{on:%B %Y}"
    if view == "week":
        monday = on - timedelta(days=on.weekday())
        return f"Week of {monday.day} {monday:%B %Y}"
    return f"{on:%A}, {on.day} {on:%B %Y}"


def _midnight(day: date) -> datetime:
    return timezone.make_aware(datetime.combine(day, time()))


def _dates(first: date, last: date) -> Iterator[date]:
    while first < last:
        yield first
        first += timedelta(days=1)


def _freezes_first(planned: Planned) -> bool:
    return planned.period.kind != PeriodKind.FREEZE


def _hours(span: Span, day: date) -> str:
    """Return the part of the day that lies in it, in words; nothing for the whole day.

    The page names the zone once above. Who hears the page hears it with each time.
    """
    begins, ends = timezone.localtime(span.starts), span.ends and timezone.localtime(span.ends)
    since = f"{begins:%H:%M}" if begins > _midnight(day) else ""
    until = f"{ends:%H:%M}" if ends and ends.date() == day else ""
    if not since and not until:
        return ""
    hours = (
        f"{since} to {until}" if since and until else f"from {since}" if since else f"until {until}"
    )
    zone = f"{ends or begins:%Z}"
    return format_html('{}<span class="visually-hidden"> {}</span>', hours, zone)


def _covered(span: Span, first: date, last: date, zone: tzinfo) -> Iterator[date]:
    """Yield the days of which a part lies in it."""
    begins = max(span.starts.astimezone(zone).date(), first)
    if span.ends is None:
        ends = last
    else:
        ends = (span.ends - timedelta(microseconds=1)).astimezone(zone).date() + timedelta(days=1)
    return _dates(begins, min(ends, last))
