"""Load the calendar entries in a time range across all projects that a user can view.

Used by the calendar page, the API and the iCalendar feed. The number of queries is constant.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.models import Project, User
from catalog.models.visibility import build_project_is_visible_sql, get_visibility_parameters
from common.db.raw_sql import fetch_rows
from releases.changes.list_rows import get_change_request_url
from releases.models import Lock, Period
from releases.recurrence.rules import TimeSpan, get_series
from releases.states import APPROVED_STATES, OPEN_STATES, ChangeRequestState

MAX_OCCURRENCES_PER_PERIOD: Final = 400

_FAILED_STATES: Final = (
    ChangeRequestState.FAILED, ChangeRequestState.ERRORED, ChangeRequestState.ABORTED_BY_FREEZE,
)  # fmt: skip
_IN_PROGRESS_STATES: Final = (ChangeRequestState.DEPLOYING, ChangeRequestState.VERIFYING)

# Started changes appear at the time they ran. Approved or scheduled changes appear at their planned
# start. Each branch of the union uses its own index.
_CHANGES_SQL: Final = f"""
WITH dated AS (
    SELECT cr.number, cr.deployed_at AS moment FROM releases_changerequest cr
    WHERE cr.deployed_at >= %(since)s AND cr.deployed_at < %(until)s
    UNION ALL
    SELECT cr.number, cr.state_since FROM releases_changerequest cr
    WHERE cr.state = ANY(%(there)s) AND cr.deployed_at IS NULL
        AND cr.state_since >= %(since)s AND cr.state_since < %(until)s
    UNION ALL
    SELECT cr.number, coalesce(cr.held_until, cr.not_before) FROM releases_changerequest cr
    WHERE cr.state = ANY(%(open)s) AND (cr.not_before IS NOT NULL OR cr.state = ANY(%(granted)s))
        AND coalesce(cr.held_until, cr.not_before) >= %(since)s
        AND coalesce(cr.held_until, cr.not_before) < %(until)s
), wanted AS (
    SELECT cr.number, dated.moment, cr.state, cr.kind, cr.release_id, p.slug, p.name AS project,
        e.name AS environment, e.tier, cr.report_only,
        (dated.moment AT TIME ZONE %(zone)s)::date AS day
    FROM dated
    JOIN releases_changerequest cr ON cr.number = dated.number
    JOIN catalog_project p ON p.id = cr.project_id
    JOIN catalog_environment e ON e.id = cr.environment_id
    WHERE {build_project_is_visible_sql("cr.project_id")}
        AND (%(tier)s = '' OR e.tier = %(tier)s)
        AND (%(projects)s::bigint[] IS NULL OR cr.project_id = ANY(%(projects)s))
), counted AS (
    SELECT wanted.*, count(*) OVER (PARTITION BY day) AS that_day,
        row_number() OVER (PARTITION BY day ORDER BY moment, number) AS place
    FROM wanted
)
SELECT c.number, c.moment, c.state, c.kind, c.slug, c.project, c.environment, c.tier, r.version, c.that_day,
    c.report_only
FROM counted c JOIN releases_release r ON r.id = c.release_id
WHERE c.place <= %(most)s ORDER BY c.moment, c.number
"""  # noqa: S608 -- composed of constants


class CalendarChange(NamedTuple):
    """A change request in the calendar. ``day_total`` is the total number of changes on its day."""

    number: int
    moment: datetime
    state: str
    kind: str
    slug: str
    project: str
    environment: str
    tier: str
    release: str
    day_total: int
    report_only: bool

    @property
    def url(self) -> str:
        return get_change_request_url(self.number)

    @property
    def label(self) -> str:
        return f"CR-{self.number}"


class PeriodOccurrence(NamedTuple):
    """One occurrence of a freeze or change window."""

    period: Period
    span: TimeSpan


@dataclass(frozen=True, kw_only=True)
class AgendaFilter:
    """Limits the calendar to a project, a team's projects or an environment tier."""

    project: str = ""
    team: int | None = None
    tier: str = ""

    def get_project_ids(self, user: User) -> list[int] | None:
        """Return the IDs of the matching projects, or None for all projects."""
        if not self.project and self.team is None:
            return None
        projects = Project.objects.visible_to(user)
        if self.project:
            projects = projects.filter(slug=self.project)
        if self.team is not None:
            projects = projects.for_team(self.team)
        return sorted(set(projects.values_list("pk", flat=True)))


@dataclass(frozen=True)
class CalendarAgenda:
    """The calendar entries in a time range, in chronological order."""

    since: datetime
    until: datetime
    active_periods: list[Period]
    """All active and future freezes and change windows, regardless of the time range."""
    periods: list[PeriodOccurrence]
    locks: list[Lock]
    changes: list[CalendarChange]


def load_agenda(
    user: User,
    *,
    since: datetime,
    until: datetime,
    agenda_filter: AgendaFilter,
    zone: str,
    max_per_day: int,
) -> CalendarAgenda:
    """Return the entries that the user can view, in at most five queries.

    Args:
        zone: The time zone used to group changes by day.
        max_per_day: The number of changes to return per day. ``day_total`` has the full count.
    """
    projects, now = agenda_filter.get_project_ids(user), timezone.now()
    rows = _get_periods(user, min(since, now), projects, agenda_filter.tier)
    occurrences = [
        PeriodOccurrence(row, span) for row in rows for span in get_occurrences(row, since, until)
    ]
    return CalendarAgenda(
        since,
        until,
        [row for row in rows if not row.lifted_at and (not row.over_at or row.over_at > now)],
        sorted(occurrences, key=lambda occurrence: (occurrence.span.starts, occurrence.period.pk)),
        list(_get_locks(user, since, until, projects, agenda_filter.tier)),
        _get_changes(user, since, until, projects, agenda_filter.tier, zone, max_per_day),
    )


def _get_periods(
    user: User, since: datetime, projects: list[int] | None, tier: str
) -> list[Period]:
    rows = Period.objects.with_visible_scope(user).filter(
        Q(over_at=None) | Q(over_at__gt=since), Q(lifted_at=None) | Q(lifted_at__gt=since)
    )
    if projects is not None:
        rows = rows.filter(Q(project_ids=[]) | Q(project_ids__overlap=projects))
    if tier:
        rows = rows.filter(Q(tiers=[]) | Q(tiers__contains=[tier]))
    return list(rows.select_related(None).order_by("starts_at", "pk"))


def get_occurrences(period: Period, since: datetime, until: datetime) -> list[TimeSpan]:
    """Return the occurrences that overlap the range. A removed period ends at its removal."""
    ends = period.ends_at
    if period.recurrence and ends is not None:
        rule = get_series(period.recurrence, period.time_zone, period.starts_at, ends)
        spans = rule.between(since, until)[:MAX_OCCURRENCES_PER_PERIOD]
    else:
        spans = [TimeSpan(period.starts_at, ends)]
    removed_at = period.lifted_at
    if removed_at is not None:
        spans = [
            TimeSpan(span.starts, min(span.ends, removed_at) if span.ends else removed_at)
            for span in spans
            if span.starts < removed_at
        ]
    return [
        span for span in spans if span.starts < until and (span.ends is None or span.ends > since)
    ]


def _get_locks(
    user: User, since: datetime, until: datetime, projects: list[int] | None, tier: str
) -> QuerySet[Lock]:
    locks = Lock.objects.filter(
        Q(unlocked_at=None) | Q(unlocked_at__gt=since),
        Q(until=None) | Q(until__gt=since),
        locked_at__lt=until,
        environment__project__in=Project.objects.visible_to(user),
    )
    if projects is not None:
        locks = locks.filter(environment__project__in=projects)
    if tier:
        locks = locks.filter(environment__tier=tier)
    return locks.select_related("environment__project", "locked_by").order_by("locked_at")


def _get_changes(
    user: User, since: datetime, until: datetime, projects: list[int] | None, tier: str, zone: str,
    max_per_day: int,
) -> list[CalendarChange]:  # fmt: skip
    params: dict[str, Any] = {
        **get_visibility_parameters(user),
        "since": since,
        "until": until,
        "projects": projects,
        "tier": tier,
        "zone": zone,
        "most": max_per_day,
        "there": [str(state) for state in (*_FAILED_STATES, *_IN_PROGRESS_STATES)],
        "open": [str(state) for state in OPEN_STATES],
        "granted": [str(state) for state in APPROVED_STATES],
    }
    return [CalendarChange._make(row) for row in fetch_rows(_CHANGES_SQL, params)]
