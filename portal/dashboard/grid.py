"""Load the dashboard's cells for one page of projects, in a constant number of queries."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.db.models.functions import JSONObject
from django.utils import timezone

from catalog.models import Environment, EnvironmentUserObjectPermission, User
from catalog.permissions import Permission, is_administrator
from common.db.compiled_query import compiled_query
from deployments.inventory.exposure import get_critical_vulnerabilities, with_exposure
from deployments.live_state.deployed_state import DeployedState
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.status.health import Condition, Health, assess_health, find_restrictions
from deployments.status.live_status import with_live_status
from portal.dashboard.selection import ProjectSummary
from releases.calendar.environment_calendar import load_environment_calendars
from releases.models import ChangeRequest
from releases.states import ACTIVE_STATES, STARTED_STATES

MAX_PENDING_CHANGES: Final = 5
"""The number of pending changes that a cell lists."""

_PENDING: Final = ChangeRequest.objects.filter(environment=OuterRef("pk"), state__in=ACTIVE_STATES)
_PENDING_CHANGES: Final = JSONObject(
    first=ArraySubquery(
        _PENDING.alias(is_started=Q(state__in=STARTED_STATES))
        .order_by("-is_started", "-number")
        .values(
            json=JSONObject(
                number="number",
                state="state",
                kind="kind",
                release="release__version",
                train="train_member__train",
            )
        )[:MAX_PENDING_CHANGES]
    ),
    releases=ArraySubquery(_PENDING.order_by().values("release")),
)


@dataclass(frozen=True)
class PendingChange:
    """A change request that is submitted and has not ended."""

    number: int
    state: str
    kind: str
    release: str
    train: int | None


@dataclass(frozen=True)
class Promotion:
    """A newer release in an earlier environment, which the user can request."""

    release_id: int
    release: str
    source: str


@dataclass(frozen=True, kw_only=True)
class Cell:
    """One environment. ``pending`` starts with the running change, followed by the newest."""

    environment: Environment
    state: DeployedState
    health: Health
    restrictions: Sequence[Condition]
    pending: Sequence[PendingChange]
    pending_release_ids: Sequence[int]
    promotion: Promotion | None = None

    @property
    def pending_count(self) -> int:
        return len(self.pending_release_ids)


@dataclass(frozen=True)
class Row:
    """A project and its environments in promotion order."""

    project: ProjectSummary
    cells: Sequence[Cell]


def load_rows(projects: Sequence[ProjectSummary], user: User) -> list[Row]:
    """Return a row for each of the projects, which the user must be allowed to see."""
    now = timezone.now()
    environments = _load_environments([project.pk for project in projects], user.pk, now)
    states = get_deployed_states(environments)
    quarantines = get_quarantines_by_environment(states)
    critical = get_critical_vulnerabilities(environments)
    calendars = load_environment_calendars(environments, at=now)
    may_submit_anywhere = is_administrator(user)
    cells: dict[int, list[Cell]] = defaultdict(list)
    for environment, state in states:
        annotations, earlier = vars(environment), cells[environment.project_id]
        cell = Cell(
            environment=environment,
            state=state,
            health=assess_health(
                environment, state, quarantines[environment.pk], critical[environment.pk]
            ),
            restrictions=find_restrictions(environment, calendars[environment.pk], now),
            pending=[PendingChange(**change) for change in annotations["pending"]["first"]],
            pending_release_ids=annotations["pending"]["releases"],
        )
        if annotations["may_submit"] or may_submit_anywhere:
            cell = replace(cell, promotion=_find_promotion(cell, earlier))
        earlier.append(cell)
    return [Row(project, cells[project.pk]) for project in projects]


@compiled_query("target")
def _load_environments(projects: list[int], user: int, now: datetime) -> QuerySet[Environment]:
    grants = EnvironmentUserObjectPermission.objects.with_permission(
        Permission.SUBMIT_CHANGE.codename, now
    ).filter(user=user)
    environments = Environment.objects.in_use().filter(project__in=projects)
    return (
        with_exposure(with_live_status(environments))
        .annotate(
            pending=_PENDING_CHANGES,
            may_submit=Exists(grants.filter(content_object=OuterRef("pk"))),
        )
        .order_by("position")
    )


def _find_promotion(cell: Cell, earlier: Sequence[Cell]) -> Promotion | None:
    """Return the nearest earlier release that is newer than the deployed and the requested ones.

    The search passes environments of the same tier, such as other regions, and ends at the first
    environment of another tier, so that staging is never skipped.
    """
    if any(restriction.kind == "pin" for restriction in cell.restrictions):
        return None
    newest = max([cell.state.release_id or 0, *cell.pending_release_ids])
    for source in reversed(earlier):
        state = source.state
        if state.release_id and state.release_id > newest and not (state.doubts or state.barred):
            return Promotion(state.release_id, state.release, source.environment.name)
        if source.environment.tier != cell.environment.tier:
            break
    return None
