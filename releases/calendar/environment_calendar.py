"""Compute which restrictions block deployments to an environment, and when they end.

Freezes, change windows and locks are loaded in one query and evaluated together, because one can
start when another ends. Deny takes precedence: an open window does not override a freeze.

Change windows with the same scope are alternatives. Every scope that has windows must be open, so a
project's windows can only narrow the organization's, and an environment's only the project's.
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
from common.db.raw_sql import fetch_rows
from releases.models import ChangeKind, ChangeRequest, InProgressAction, PeriodKind
from releases.recurrence.rules import TimeSpan, get_series

LOCK_ENTRY_KIND: Final = "lock"
"""The kind of a lock restriction. The other kinds are the values of ``PeriodKind``."""

_KINDS_REQUIRING_WINDOW: Final = frozenset({ChangeKind.PROMOTION})
"""Change windows apply only to promotions. Rollbacks and emergency changes are exempt."""

_MAX_OCCURRENCES: Final = 10_000
"""The number of occurrences to examine when searching for the next opening."""

_PRELOAD_RANGE: Final = timedelta(days=3)
"""Freezes are preloaded this far ahead. Later ones are loaded on demand."""

_END_OF_TIME: Final = datetime.max.replace(tzinfo=UTC)
_BY_START: Final = attrgetter("starts")

# Past windows are loaded too, because an environment stays closed after its last window ends.
# OFFSET 0 makes PostgreSQL filter during the scan instead of the join, which is twice as fast.
_RESTRICTIONS_SQL: Final = """
SELECT standing.*, e.id, 0 FROM catalog_environment e, LATERAL (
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
    '', '', 'finish', '', l.environment_id, l.locked_by_id
FROM releases_lock l JOIN catalog_user u ON u.id = l.locked_by_id
WHERE l.environment_id = ANY(%(environments)s) AND l.unlocked_at IS NULL
    AND (l.until IS NULL OR l.until > %(at)s)
"""
_OVERRIDES_SQL: Final = """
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


class CalendarEntry(NamedTuple):
    """A freeze, change window or lock as loaded by the query. A lock's name is that of its creator."""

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
    locked_by_id: int = 0

    def at(self, timestamp: datetime) -> TimeSpan | None:
        """Return the occurrence that contains the timestamp."""
        if self.recurrence and self.ends_at:
            return get_series(self.recurrence, self.time_zone, self.starts_at, self.ends_at).at(
                timestamp
            )
        if self.starts_at <= timestamp and (self.ends_at is None or timestamp < self.ends_at):
            return TimeSpan(self.starts_at, self.ends_at)
        return None

    def after(self, timestamp: datetime) -> TimeSpan | None:
        """Return the first occurrence that starts after the timestamp."""
        if self.recurrence and self.ends_at:
            rule = get_series(self.recurrence, self.time_zone, self.starts_at, self.ends_at)
            return rule.after(timestamp)
        return TimeSpan(self.starts_at, self.ends_at) if self.starts_at > timestamp else None

    def since(self, timestamp: datetime) -> Iterator[TimeSpan]:
        """Yield the occurrences from the timestamp onward, in order."""
        span = self.at(timestamp)
        if span:
            yield TimeSpan(timestamp, span.ends)
        span = self.after(span.starts if span else timestamp)
        while span:
            yield span
            span = self.after(span.starts)


@dataclass(frozen=True)
class ActiveRestriction:
    """A restriction that blocks deployments at a given time.

    Attributes:
        kind: ``freeze``, ``window`` (all windows of one scope are closed) or ``lock``.
        pk: The ID of the freeze or lock, or of the oldest window in the closed scope.
        until: When the restriction ends, or None if it has no end.
    """

    kind: str
    pk: int
    until: datetime | None
    entry: CalendarEntry

    @property
    def requires_rollback(self) -> bool:
        """Whether deployments in progress are rolled back."""
        return self.kind == PeriodKind.FREEZE and self.entry.under_way == InProgressAction.PUT_BACK


@dataclass(frozen=True)
class EnvironmentCalendar:
    """The restrictions of one environment, for a specific change request or for any promotion."""

    environment_name: str
    entries: tuple[CalendarEntry, ...]
    """Locks, windows, and the freezes that start by ``known_until`` and do not exempt ``kind``."""
    kind: str = ChangeKind.PROMOTION
    change_request: int | None = None
    known_until: datetime = _END_OF_TIME
    read_all: Callable[[], Iterable[CalendarEntry]] = tuple

    def get_restrictions(self, at: datetime) -> list[ActiveRestriction]:
        """Return the restrictions that apply at the given time. Empty if a deployment can start."""
        restrictions = [
            ActiveRestriction(entry.kind, entry.pk, span.ends, entry)
            for entry in self._get_entries_until(at)
            if entry.kind != PeriodKind.WINDOW and (span := entry.at(at))
        ]
        restrictions += self._get_closed_windows(at)
        return (
            [
                restriction
                for restriction in restrictions
                if not self._is_overridden(restriction, at)
            ]
            if restrictions
            else restrictions
        )

    def find_next_opening(self, since: datetime) -> datetime | None:
        """Return the earliest unrestricted time from ``since`` onward, or None if it is unknown."""
        timestamp = since
        if not self.get_restrictions(timestamp):
            return timestamp
        blocked = merge(
            self._iter_blocked_spans(since), *self._iter_closed_spans(since), key=_BY_START
        )
        for number, span in enumerate(blocked):
            if span.starts > timestamp:
                break
            if span.ends is None or number >= _MAX_OCCURRENCES:
                return None
            timestamp = max(timestamp, span.ends)
        return timestamp

    def find_next_window(self, after: datetime) -> datetime | None:
        """Return the earliest unrestricted time from the start of the next change window."""
        opens = _find_next_start(self.windows, after)
        return self.find_next_opening(opens) if opens else None

    def get_upcoming_freezes(
        self, at: datetime, until: datetime
    ) -> list[tuple[CalendarEntry, TimeSpan]]:
        """Return the freezes that start before ``until``, earliest first."""
        freezes = [
            (entry, span)
            for entry in self._get_entries_until(until)
            if entry.kind == PeriodKind.FREEZE and (span := entry.after(at)) and span.starts < until
        ]
        return sorted(freezes, key=lambda freeze: freeze[1].starts)

    @property
    def lock(self) -> CalendarEntry | None:
        """The environment's lock, if any."""
        return next((entry for entry in self.entries if entry.kind == LOCK_ENTRY_KIND), None)

    @cached_property
    def windows(self) -> list[CalendarEntry]:
        return [entry for entry in self.entries if entry.kind == PeriodKind.WINDOW]

    @cached_property
    def window_scopes(self) -> Mapping[int, list[CalendarEntry]]:
        """The change windows grouped by scope, keyed by the id of each group's oldest window."""
        scopes = defaultdict(list)
        for window in sorted(self.windows, key=attrgetter("pk")):
            scopes[window.scope].append(window)
        return {windows[0].pk: windows for windows in scopes.values()}

    def _get_entries_until(self, timestamp: datetime) -> Iterable[CalendarEntry]:
        """Return all entries that can start by the given time."""
        return self.entries if timestamp <= self.known_until else self._all_entries_cache

    @cached_property
    def _all_entries_cache(self) -> tuple[CalendarEntry, ...]:
        return tuple(self.read_all())

    def _get_closed_windows(self, at: datetime) -> list[ActiveRestriction]:
        if not self._needs_window:
            return []
        return [
            ActiveRestriction(PeriodKind.WINDOW, pk, _find_next_start(windows, at), windows[0])
            for pk, windows in self.window_scopes.items()
            if not any(window.at(at) for window in windows)
        ]

    @property
    def _needs_window(self) -> bool:
        return self.kind in _KINDS_REQUIRING_WINDOW and bool(self.windows)

    def _iter_blocked_spans(self, since: datetime) -> Iterator[TimeSpan]:
        """Yield the spans of freezes and locks from ``since`` onward, in order, excluding overrides."""
        entries = (
            (entry, self._override_ends.get((entry.kind, entry.pk), since))
            for entry in self._get_entries_until(_END_OF_TIME)
            if entry.kind != PeriodKind.WINDOW
        )
        spans = [entry.since(max(since, until)) for entry, until in entries if until]
        return merge(*spans, key=_BY_START)

    def _iter_closed_spans(self, since: datetime) -> Iterator[Iterator[TimeSpan]]:
        """Yield for each scope the times at which its windows are closed and not overridden."""
        for pk, windows in self.window_scopes.items() if self._needs_window else ():
            until = self._overridden_until(PeriodKind.WINDOW, pk, since)
            if until is not None:
                yield _iter_gaps(windows, max(since, until))

    def _is_overridden(self, restriction: ActiveRestriction, at: datetime) -> bool:
        until = self._overridden_until(restriction.kind, restriction.pk, at)
        return until is None or at < until

    def _overridden_until(self, kind: str, pk: int, default: datetime) -> datetime | None:
        # Overrides stored before windows had scopes use the id 0 for all windows.
        return self._override_ends.get((kind, pk), self._override_ends.get((kind, 0), default))

    @cached_property
    def _override_ends(self) -> Mapping[tuple[str, int], datetime | None]:
        """The end time of each of the request's overrides. Loaded only if a restriction applies."""
        if self.change_request is None:
            return {}
        rows = fetch_rows(_OVERRIDES_SQL, {"change_request": self.change_request}, binary=True)
        return {(kind, pk): until for kind, pk, until in rows}


def _find_next_start(windows: Iterable[CalendarEntry], after: datetime) -> datetime | None:
    upcoming = (window.after(after) for window in windows)
    return min((span.starts for span in upcoming if span), default=None)


def _iter_gaps(windows: Iterable[CalendarEntry], since: datetime) -> Iterator[TimeSpan]:
    """Yield the times between the windows, in order; an empty span where two windows touch or overlap."""
    closes = since
    for span in merge(*(window.since(since) for window in windows), key=_BY_START):
        yield TimeSpan(closes, max(closes, span.starts))
        closes = max(closes, span.ends or _END_OF_TIME)
    yield TimeSpan(closes, None)


def load_environment_calendar(environment: Environment, *, at: datetime) -> EnvironmentCalendar:
    """Load an environment's restrictions for promotions, in one query."""
    return load_environment_calendars([environment], at=at)[environment.pk]


def load_environment_calendars(
    environments: Iterable[Environment], *, at: datetime
) -> dict[int, EnvironmentCalendar]:
    """Load the restrictions for promotions by environment ID, in one query."""
    return _load_calendars(environments, ChangeKind.PROMOTION, at)


def load_request_calendar(change_request: ChangeRequest, *, at: datetime) -> EnvironmentCalendar:
    """Load the restrictions for a change request, considering its kind and its overrides."""
    environment = change_request.environment
    calendar = _load_calendars([environment], change_request.kind, at)[environment.pk]
    return replace(calendar, change_request=change_request.pk)


def _load_calendars(
    environments: Iterable[Environment], kind: str, at: datetime
) -> dict[int, EnvironmentCalendar]:
    environments_by_id = {environment.pk: environment for environment in environments}
    entries = _load_entries(environments_by_id, kind, at, at + _PRELOAD_RANGE)
    return {
        pk: EnvironmentCalendar(
            environment.name,
            tuple(entries[pk]),
            kind=kind,
            known_until=at + _PRELOAD_RANGE,
            read_all=partial(_load_all_entries, pk, kind, at),
        )
        for pk, environment in environments_by_id.items()
    }


def _load_all_entries(environment: int, kind: str, at: datetime) -> list[CalendarEntry]:
    return _load_entries([environment], kind, at, _END_OF_TIME)[environment]


def _load_entries(
    environments: Iterable[int], kind: str, at: datetime, until: datetime
) -> Mapping[int, list[CalendarEntry]]:
    params = {"environments": list(environments), "change": kind, "at": at, "until": until}
    entries = defaultdict(list)
    for entry in map(CalendarEntry._make, fetch_rows(_RESTRICTIONS_SQL, params, binary=True)):
        entries[entry.environment].append(entry)
    return entries
