"""The calendar of one environment: what holds a start there at a moment, and when nothing does any more.

Freezes, change windows and locks are read together, by one statement, and answer together: one may begin
where another ends. Deny beats allow: an open window lets nothing through a freeze.

Change windows with the same scope are alternatives. Every scope that has windows must be open, so a project's
windows can only narrow the company's, and an environment's only the project's.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property, partial
from heapq import merge
from operator import attrgetter
from typing import Final, NamedTuple

from catalog.models import Environment
from catalog.statement import rows_of
from releases.calendar.recurrence import Span, series
from releases.models import ChangeKind, ChangeRequest, PeriodKind, UnderWay

LOCK: Final = "lock"
"""What holds, beside the kinds of periods."""

_PLANNED_ONLY: Final = frozenset({ChangeKind.PROMOTION})
"""Change windows are for planned changes: what goes back, and what cannot wait, does not wait for one."""

_MOST_TIMES: Final = 10_000
"""Of freezes and windows, that are looked at in search of an opening."""

_AHEAD: Final = timedelta(days=3)
"""So far ahead freezes are read at once. Later ones are read when somebody asks about a later moment."""

_ALWAYS: Final = datetime.max.replace(tzinfo=UTC)
_BEGIN: Final = attrgetter("starts")

# Windows that are over are read as well: where there was one, nobody deploys without another. OFFSET 0 lets
# PostgreSQL filter while it reads the periods, and not while it joins, which takes twice the time.
_STANDING: Final = """
SELECT standing.*, e.id FROM catalog_environment e, LATERAL (
    SELECT p.kind, p.id, p.name, p.reason, p.starts_at, p.ends_at, p.recurrence, p.time_zone, p.under_way,
        CASE WHEN p.kind <> 'window' THEN '' ELSE p.project_ids::text || CASE
            WHEN cardinality(p.environment_names) > 0 THEN ' environment'
            WHEN cardinality(p.tiers) > 0 THEN ' tier' ELSE '' END END AS scope
    FROM releases_period p
    WHERE p.lifted_at IS NULL AND %(change)s <> ALL (p.allows)
        AND (p.kind = 'window' OR p.starts_at <= %(until)s AND (p.over_at IS NULL OR p.over_at > %(at)s))
        AND (cardinality(p.project_ids) = 0 OR e.project_id = ANY(p.project_ids))
        AND (cardinality(p.tiers) = 0 OR e.tier = ANY(p.tiers))
        AND (cardinality(p.environment_names) = 0 OR (e.former_names || e.name) && p.environment_names)
    OFFSET 0
) standing
WHERE e.id = ANY(%(environments)s)
UNION ALL
SELECT 'lock', l.id, coalesce(nullif(u.full_name, ''), u.username), l.reason, l.locked_at, l.until,
    '', '', 'finish', '', l.environment_id
FROM releases_lock l JOIN catalog_user u ON u.id = l.locked_by_id
WHERE l.environment_id = ANY(%(environments)s) AND l.unlocked_at IS NULL
    AND (l.until IS NULL OR l.until > %(at)s)
"""
_LET_THROUGH: Final = """
SELECT hold ->> 'what', (hold ->> 'id')::bigint, (hold ->> 'until')::timestamptz
FROM releases_override o, jsonb_array_elements(o.holds) hold
WHERE o.change_request_id = %(change_request)s
    -- A freeze that was rescheduled afterwards is not the one that was overridden.
    AND NOT EXISTS (
        SELECT FROM releases_period p
        WHERE hold ->> 'what' = 'freeze' AND p.id = (hold ->> 'id')::bigint
            AND (p.starts_at > o.given_at OR p.recurrence <> '' AND hold ->> 'until' IS NULL))
    -- The environment may have been protected, or the person involved, only afterwards.
    AND NOT EXISTS (
        SELECT FROM releases_contributor c
        JOIN releases_changerequest cr ON cr.number = c.change_request_id
        JOIN catalog_environment e ON e.id = cr.environment_id AND e.protected
        WHERE c.change_request_id = o.change_request_id AND c.person_id = o.given_by_id)
ORDER BY o.id
"""


class Entry(NamedTuple):
    """A freeze, a window or a lock, as the statement reads it; the name of a lock is that of who holds it."""

    kind: str
    pk: int
    name: str
    reason: str
    starts_at: datetime
    ends_at: datetime | None
    recurrence: str
    time_zone: str
    under_way: str
    scope: str = ""
    """Equal for change windows that are alternatives: the same projects, and the same level within them."""
    environment: int = 0

    def at(self, moment: datetime) -> Span | None:
        """Return the time of it that the moment lies in."""
        if self.recurrence and self.ends_at:
            return series(self.recurrence, self.time_zone, self.starts_at, self.ends_at).at(moment)
        if self.starts_at <= moment and (self.ends_at is None or moment < self.ends_at):
            return Span(self.starts_at, self.ends_at)
        return None

    def after(self, moment: datetime) -> Span | None:
        """Return the next time of it that begins later."""
        if self.recurrence and self.ends_at:
            rule = series(self.recurrence, self.time_zone, self.starts_at, self.ends_at)
            return rule.after(moment)
        return Span(self.starts_at, self.ends_at) if self.starts_at > moment else None

    def since(self, moment: datetime) -> Iterator[Span]:
        """Yield its times from then on, in order."""
        span = self.at(moment)
        if span:
            yield Span(moment, span.ends)
        span = self.after(span.starts if span else moment)
        while span:
            yield span
            span = self.after(span.starts)


@dataclass(frozen=True)
class Holding:
    """One thing that is in the way at a moment.

    Attributes:
        what: ``freeze``, ``window`` (all windows of one scope are closed) or ``lock``.
        pk: of the freeze or the lock; for closed windows, of the oldest window of their scope.
        until: when it ends by itself, if it does.
    """

    what: str
    pk: int
    until: datetime | None
    entry: Entry

    @property
    def puts_back(self) -> bool:
        """Whether a change that has begun is taken back."""
        return self.what == PeriodKind.FREEZE and self.entry.under_way == UnderWay.PUT_BACK


@dataclass(frozen=True)
class Calendar:
    """What stands in the calendar for one environment, and for one change request or any planned one."""

    place: str
    entries: tuple[Entry, ...]
    """Locks, windows, and the freezes that begin by ``known_until`` and do not let its kind through."""
    kind: str = ChangeKind.PROMOTION
    change_request: int | None = None
    known_until: datetime = _ALWAYS
    read_all: Callable[[], Iterable[Entry]] = tuple

    def holding(self, at: datetime) -> list[Holding]:
        """Return what is in the way then; nothing if one may begin."""
        found = [
            Holding(entry.kind, entry.pk, span.ends, entry)
            for entry in self._until(at)
            if entry.kind != PeriodKind.WINDOW and (span := entry.at(at))
        ]
        found += self._closed(at)
        return [each for each in found if not self._is_let_through(each, at)] if found else found

    def opening(self, since: datetime) -> datetime | None:
        """Return the first moment, from then on, at which nothing is in the way; None if nobody knows."""
        moment = since
        if not self.holding(moment):
            return moment
        blocked = merge(self._holds(since), *self._closed_times(since), key=_BEGIN)
        for number, span in enumerate(blocked):
            if span.starts > moment:
                break
            if span.ends is None or number >= _MOST_TIMES:
                return None
            moment = max(moment, span.ends)
        return moment

    def next_window(self, after: datetime) -> datetime | None:
        """Return when a change window opens next and nothing else is in the way."""
        opens = _next_start(self.windows, after)
        return self.opening(opens) if opens else None

    def coming(self, at: datetime, until: datetime) -> list[tuple[Entry, Span]]:
        """Return the freezes that begin before ``until``, the first one first."""
        found = [
            (entry, span)
            for entry in self._until(until)
            if entry.kind == PeriodKind.FREEZE and (span := entry.after(at)) and span.starts < until
        ]
        return sorted(found, key=lambda each: each[1].starts)

    @property
    def lock(self) -> Entry | None:
        """Who holds the environment, if somebody does."""
        return next((entry for entry in self.entries if entry.kind == LOCK), None)

    @cached_property
    def windows(self) -> list[Entry]:
        """The change windows."""
        return [entry for entry in self.entries if entry.kind == PeriodKind.WINDOW]

    @cached_property
    def window_scopes(self) -> Mapping[int, list[Entry]]:
        """The change windows grouped by scope, keyed by the id of each group's oldest window."""
        scopes = defaultdict(list)
        for window in sorted(self.windows, key=attrgetter("pk")):
            scopes[window.scope].append(window)
        return {windows[0].pk: windows for windows in scopes.values()}

    def _until(self, moment: datetime) -> Iterable[Entry]:
        """Return all that may begin by then."""
        return self.entries if moment <= self.known_until else self._all

    @cached_property
    def _all(self) -> tuple[Entry, ...]:
        return tuple(self.read_all())

    def _closed(self, at: datetime) -> list[Holding]:
        if not self._needs_window:
            return []
        return [
            Holding(PeriodKind.WINDOW, pk, _next_start(windows, at), windows[0])
            for pk, windows in self.window_scopes.items()
            if not any(window.at(at) for window in windows)
        ]

    @property
    def _needs_window(self) -> bool:
        return self.kind in _PLANNED_ONLY and bool(self.windows)

    def _holds(self, since: datetime) -> Iterator[Span]:
        """Yield the times of freezes and locks from then on, in order, without what was let through."""
        standing = (
            (entry, self._overridden.get((entry.kind, entry.pk), since))
            for entry in self._until(_ALWAYS)
            if entry.kind != PeriodKind.WINDOW
        )
        times = [entry.since(max(since, until)) for entry, until in standing if until]
        return merge(*times, key=_BEGIN)

    def _closed_times(self, since: datetime) -> Iterator[Iterator[Span]]:
        """Yield for each scope the times at which its windows are closed and not overridden."""
        for pk, windows in self.window_scopes.items() if self._needs_window else ():
            until = self._overridden_until(PeriodKind.WINDOW, pk, since)
            if until is not None:
                yield _gaps(windows, max(since, until))

    def _is_let_through(self, holding: Holding, at: datetime) -> bool:
        until = self._overridden_until(holding.what, holding.pk, at)
        return until is None or at < until

    def _overridden_until(self, what: str, pk: int, default: datetime) -> datetime | None:
        # Overrides stored before windows had scopes use the id 0 for all windows.
        return self._overridden.get((what, pk), self._overridden.get((what, 0), default))

    @cached_property
    def _overridden(self) -> Mapping[tuple[str, int], datetime | None]:
        """Until when this request was let through what; read only where something is in the way."""
        if self.change_request is None:
            return {}
        found = rows_of(_LET_THROUGH, {"change_request": self.change_request}, binary=True)
        return {(what, pk): until for what, pk, until in found}


def _next_start(windows: Iterable[Entry], after: datetime) -> datetime | None:
    coming = (window.after(after) for window in windows)
    return min((span.starts for span in coming if span), default=None)


def _gaps(windows: Iterable[Entry], since: datetime) -> Iterator[Span]:
    """Yield the times between the windows, in order; an empty span where two windows touch or overlap."""
    closes = since
    for span in merge(*(window.since(since) for window in windows), key=_BEGIN):
        yield Span(closes, max(closes, span.starts))
        closes = max(closes, span.ends or _ALWAYS)
    yield Span(closes, None)


def calendar_of(environment: Environment, *, at: datetime) -> Calendar:
    """Return what stands there for any planned change; one query."""
    return calendars_of([environment], at=at)[environment.pk]


def calendars_of(environments: Iterable[Environment], *, at: datetime) -> dict[int, Calendar]:
    """Return the same of each environment, by its id; one query for all."""
    return _calendars(environments, ChangeKind.PROMOTION, at)


def calendar_for(change_request: ChangeRequest, *, at: datetime) -> Calendar:
    """Return the same for this change request: its kind, and what it was let through."""
    place = change_request.environment
    calendar = _calendars([place], change_request.kind, at)[place.pk]
    return replace(calendar, change_request=change_request.pk)


def _calendars(environments: Iterable[Environment], kind: str, at: datetime) -> dict[int, Calendar]:
    places = {each.pk: each for each in environments}
    found = _entries(places, kind, at, at + _AHEAD)
    return {
        pk: Calendar(
            place.name,
            tuple(found[pk]),
            kind=kind,
            known_until=at + _AHEAD,
            read_all=partial(_all_entries, pk, kind, at),
        )
        for pk, place in places.items()
    }


def _all_entries(environment: int, kind: str, at: datetime) -> list[Entry]:
    return _entries([environment], kind, at, _ALWAYS)[environment]


def _entries(
    environments: Iterable[int], kind: str, at: datetime, until: datetime
) -> Mapping[int, list[Entry]]:
    asked = {"environments": list(environments), "change": kind, "at": at, "until": until}
    found = defaultdict(list)
    for entry in map(Entry._make, rows_of(_STANDING, asked, binary=True)):
        found[entry.environment].append(entry)
    return found
