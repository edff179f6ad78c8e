"""Load an environment's whole stored history, in the compact form that ``DeploymentHistory`` replays."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from operator import itemgetter
from typing import Any, NamedTuple

import orjson
from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import OuterRef, QuerySet, Subquery, TextField
from django.db.models.functions import Cast, Greatest, JSONArray

from catalog.models import ArtifactVersion, Bar, Environment
from common.db.compiled_query import compiled_values
from models_registry.models import AliasOrder
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import AttemptOutcome, EnvironmentState, StateCause, StateItem
from releases.state_history.catch_up import IS_BEHIND, read_current


class DeployedItem(NamedTuple):
    """An artifact version of a deployment."""

    state_id: int
    ended_by: int | None
    is_applied: bool
    artifact_id: int
    artifact: str
    registry_name: str
    kind: str
    version_id: int
    label: str
    digest: str
    uri: str
    commit: str
    repository: str
    source_id: int
    """The ordinary release that it came from."""
    source_digest: str
    deleted_at: str | None
    """When the model was deleted from its registry."""

    @property
    def name(self) -> str:
        return self.registry_name or self.artifact


@dataclass(eq=False)
class DeployedChange:
    """A deployment with any outcome."""

    state_id: int
    number: int
    kind: str
    """A ``StateCause``: the kind of its request, or ``import``."""
    outcome: str
    values: str | None
    """The digest of its Helm values, whether its own or carried over."""
    commit: str
    ran_scripts: bool
    restores_id: int | None
    undoes: int | None
    release_id: int
    release_name: str
    content_digest: str
    composed_for: int | None
    composed_after: int | None
    base_id: int | None
    base_name: str | None
    is_report_only: bool
    deployed_at: datetime
    """When it ended or, if it is still running, started."""
    items: dict[int, DeployedItem] = field(default_factory=dict)
    """By artifact ID, without those that the target did not apply."""
    not_applied: dict[int, DeployedItem] = field(default_factory=dict)

    @property
    def label(self) -> str:
        """The name of the change request, such as ``CR-12``."""
        return f"CR-{self.number}"

    @property
    def succeeded(self) -> bool:
        return self.outcome == AttemptOutcome.SUCCEEDED

    def has_content_of(self, release_id: int, content_digest: str) -> bool:
        """A copy of a composed release lacks its sources, so it does not share its history."""
        if self.composed_for:
            return self.release_id == release_id
        return self.content_digest == content_digest

    def completes(self, other: DeployedChange) -> bool:
        """Return whether this is the other change, or applies the items of its release that it left out."""
        return self is other or (self.release_id == other.release_id and bool(other.not_applied))


class Removal(NamedTuple):
    """An artifact left the environment, normally because it was retired."""

    state_id: int
    artifact_id: int


class StoredHistory(NamedTuple):
    events: Sequence[DeployedChange | Removal]
    """Oldest first."""
    quarantined: frozenset[str]
    """The digests that are quarantined in the project."""
    unregistered_at: datetime | None = None
    """When the last deployment without a release started."""


def load_history(environment_id: int) -> StoredHistory:
    """Run one query, or more if a model's alias moved although it was not applied."""
    [row] = read_current(lambda: _load(environment_id), itemgetter(0, 1))
    states, items, retirements, quarantined, unregistered_at = row[2:]
    changes = {change.state_id: change for change in map(_parse_change, states)}
    for text in items:
        item = DeployedItem._make(orjson.loads(text))
        change = changes[item.state_id]
        group = change.items if item.is_applied else change.not_applied
        group[item.artifact_id] = item
    events: list[DeployedChange | Removal] = [*changes.values(), *_find_dropped(changes)]
    events += [Removal._make(orjson.loads(text)) for text in retirements]
    _count_moved_aliases(environment_id, [row for row in changes.values() if row.succeeded])
    return StoredHistory(
        sorted(events, key=lambda event: event.state_id), frozenset(quarantined), unregistered_at
    )


def _parse_change(text: str) -> DeployedChange:
    *fields, started_at, finished_at = orjson.loads(text)
    fields.append(datetime.fromisoformat(finished_at or started_at))
    return DeployedChange(*fields)


def _find_dropped(changes: Mapping[int, DeployedChange]) -> list[Removal]:
    """Return the artifacts that a deployment ended without replacing them; see ``Attempt.dropped``."""
    removals = []
    for change in changes.values():
        for pk, item in change.items.items():
            end = changes.get(item.ended_by or 0)
            if end and pk not in end.items:
                removals.append(Removal(end.state_id, pk))
    return removals


def _count_moved_aliases(environment_id: int, changes: Sequence[DeployedChange]) -> None:
    """Count a model as applied if only its alias moved.

    A service may load that alias, so a rollback moves it back, unless the target would apply the model.
    """
    skipped: dict[int, dict[int, DeployedChange]] = defaultdict(dict)
    for change in changes:
        for pk in change.items:
            skipped.pop(pk, None)
        for pk in change.not_applied:
            skipped[pk][change.number] = change
    if not skipped:
        return
    orders = AliasOrder.objects.filter(
        environment=environment_id, model__artifact__in=list(skipped)
    )
    moved = orders.order_by("pk").values_list(
        "change_request", "model__artifact", "version__artifact_version"
    )
    latest = {pk: version for number, pk, version in moved if number in skipped[pk]}
    if not latest:
        return
    versions = ArtifactVersion.objects.filter(pk__in=latest.values()).select_related("artifact")
    environment = Environment.objects.get(pk=environment_id)
    unbound = TARGET_NOT_APPLIED.load()(list(versions), environment, None)
    for number, pk, _ in moved:
        if pk in unbound and number in skipped[pk]:
            change = skipped[pk].pop(number)
            change.items[pk] = change.not_applied.pop(pk)


@compiled_values
def _load(environment_id: int) -> QuerySet[Environment, Any]:
    states = EnvironmentState.objects.filter(environment=environment_id).order_by("pk")
    release = "change_request__release"
    changes = _select_json(
        states.exclude(change_request=None),
        "pk", "change_request", "cause", "outcome", "helm_values__digest", "commit",
        "ran_scripts", "change_request__restores", "change_request__undoes", release,
        f"{release}__version", f"{release}__content_digest", f"{release}__composed_for",
        f"{release}__restores", f"{release}__base", f"{release}__base__version",
        "change_request__report_only", "started_at", "finished_at",
    )  # fmt: skip
    items = _select_json(
        StateItem.objects.filter(environment=environment_id).order_by("pk"),
        "state", "ended_by", "is_applied", "artifact", "artifact__name", "artifact__registry_name",
        "artifact__kind", "version", "version__version", "version__digest", "version__uri",
        "version__commit", "version__repository", "source", "source__content_digest",
        "version__model_version__gone_at",
    )  # fmt: skip
    retirements = _select_json(states.exclude(retirement=None), "pk", "retirement__artifact")
    quarantines = Bar.objects.active().applying_to(OuterRef("project")).values("digest")
    unregistered = states.filter(cause=StateCause.UNREGISTERED).order_by("-pk").values("started_at")
    # A 0.6.0 process records it only on the target.
    unregistered_at = Greatest(Subquery(unregistered[:1]), "target__unregistered_at")
    environment = Environment.objects.filter(pk=environment_id).order_by()
    return environment.values_list(
        "pk", IS_BEHIND, changes, items, retirements, ArraySubquery(quarantines), unregistered_at
    )


def _select_json(rows: QuerySet[Any], *columns: str) -> ArraySubquery:
    return ArraySubquery(rows.values(json=Cast(JSONArray(*columns), TextField())))
