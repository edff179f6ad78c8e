"""Read the stored inventory of the environments that a user can see."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Final

from django.db.models import (
    BooleanField,
    ExpressionWrapper,
    Func,
    IntegerField,
    Q,
    QuerySet,
    Value,
)
from django.utils import timezone

from catalog.models import Project, Tier, User
from catalog.models.project import get_visible_project_ids
from catalog.models.visibility import can_view_all_projects
from common.db.arrays import is_in
from common.db.compiled_query import compiled_values
from common.db.snapshot import read_snapshot
from deployments.inventory.feed_coverage import StoredArtifact
from deployments.inventory.running import (
    STORED_FIELDS,
    Doubt,
    Location,
    doubt_live_state,
)
from deployments.inventory.table import INVENTORY
from deployments.models import InventoryEntry, RunningReport, Target, Watcher
from deployments.models.inventory import InventoryRow, Observation
from deployments.observation.display import NO_WATCHER_MESSAGE
from deployments.observation.polling import MAX_READING_AGE, STALE_READING_MESSAGE, get_polled_kinds

_PRODUCTION_FIRST: Final = (
    Func(
        Value(f"{{{','.join(Tier.values)}}}"),
        "tier",
        function="array_position",
        output_field=IntegerField(),
    ).desc(),
    "project_slug",
    "environment_position",
    "environment_id",
    "position",
)
_LOCATION_FIELDS: Final = ("environment", "project", "project_slug", "environment_name", "tier")
_WHY_UNOBSERVED: Final = {
    Observation.WATCHER: NO_WATCHER_MESSAGE,
    Observation.POLLING: STALE_READING_MESSAGE,
}


@dataclass
class InventoryScope:
    """The stored rows that match the filters. Use it only inside ``open_inventory``."""

    user: User
    condition: Q

    def filter[Row: InventoryRow](self, model: type[Row]) -> QuerySet[Row]:
        return model._default_manager.filter(self.condition)

    @cached_property
    def entries(self) -> QuerySet[InventoryEntry]:
        return self.filter(InventoryEntry)

    @cached_property
    def reports(self) -> QuerySet[RunningReport]:
        return self.filter(RunningReport)

    @cached_property
    def is_unobserved(self) -> Q:
        """The condition that an entry's last snapshot is too old, which depends on the clock."""
        now = timezone.now()
        unread = _load_unread(list(get_polled_kinds()), now - MAX_READING_AGE, now)
        condition = Q(
            is_in("environment", (pk for (pk,) in unread)), observation=Observation.POLLING
        )
        if _load_watchers(now):
            return condition
        return condition | Q(observation=Observation.WATCHER)

    @property
    def is_doubtful(self) -> Q:
        """The condition that an entry is unknown to every search, even if it matches."""
        return Q(has_doubts=True) | Q(is_unindexed=True) | self.is_unobserved

    def load(self, condition: Q, window: slice, *order: str) -> list[StoredArtifact]:
        """Return some of the entries, by default with production first."""
        entries = self.entries.filter(condition).order_by(*order, *_PRODUCTION_FIRST)
        rows = entries.values(
            *_LOCATION_FIELDS,
            *STORED_FIELDS,
            "feed_coverage",
            "feed_doubts",
            "limited_releases",
            is_unobserved=ExpressionWrapper(self.is_unobserved, BooleanField()),
        )
        items = []
        for row in rows[window]:
            item = StoredArtifact.from_fields(Location(*map(row.get, _LOCATION_FIELDS)), row)
            item.feed_coverage = row["feed_coverage"]
            item.feed_doubts = list(map(Doubt._make, row["feed_doubts"]))
            item.limited_releases = row["limited_releases"]
            if row["is_unobserved"]:
                item.doubts = (doubt_live_state(_WHY_UNOBSERVED[row["observation"]]), *item.doubts)
            items.append(item)
        return items


@dataclass
class EntryList:
    """Entries whose number is known, and of which one page at a time is loaded."""

    scope: InventoryScope
    condition: Q
    length: int
    order: tuple[str, ...] = ()

    def __len__(self) -> int:
        return self.length

    def __getitem__(self, window: slice) -> list[StoredArtifact]:
        if (window.start or 0) >= self.length:
            return []
        return self.scope.load(self.condition, window, *self.order)


@contextmanager
def open_inventory(user: User, *, tier: str = "", project: str = "") -> Iterator[InventoryScope]:
    """Derive the user's stale projects again, then read one state of the inventory.

    Otherwise a version that is deployed between two queries of a search could count as not found.
    """
    condition = Q(tier=tier) if tier else Q()
    if project:
        condition &= Q(project__slug=project)
    if not can_view_all_projects(user):
        condition &= Q(project__in=get_visible_project_ids(user))
    if stale := INVENTORY.get_stale_keys():
        projects = Project.objects.visible_to(user).filter(Q(slug=project) if project else Q())
        INVENTORY.refresh(stale.intersection(projects.values_list("pk", flat=True)))
    with read_snapshot():
        yield InventoryScope(user, condition)


@compiled_values
def _load_unread(executors: list[str], since: datetime, now: datetime) -> QuerySet[Target, Any]:
    is_old = Q(polled_at=None) | Q(polled_at__lte=since)
    is_unread = Q(is_old, executor__in=executors) | Q(reported_until__lte=now)
    return Target.objects.filter(is_unread).values_list("environment")


@compiled_values
def _load_watchers(now: datetime) -> QuerySet[Watcher, Any]:
    return Watcher.objects.filter(lease_until__gt=now).values_list("pk")
