"""Read an environment's current and past states. Each function runs one query.

Some return a subquery instead, for lists and reports. They leave it to the periodic sweep to catch up
with a 0.6.0 process, so no decision may use them.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import zip_longest
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import F, FilteredRelation, OuterRef, Q, QuerySet, Subquery

from catalog.models import Artifact, ArtifactKind, ArtifactVersion, Environment
from common.db.compiled_query import compiled_query
from releases.models import (
    ArtifactRetirement,
    AttemptOutcome,
    EnvironmentState,
    StateCause,
    StateItem,
)
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.state_history.catch_up import IS_BEHIND, read_current

MAX_UNKNOWN_OUTCOMES: Final = 5
"""The limit per artifact on deployments with an unknown outcome since the last success, newest first."""
_MODEL_KINDS: Final = (ArtifactKind.MODEL, ArtifactKind.PROMPT)
_ITEM_RELATIONS: Final = ("item", "item__state", "item__version", "item__version__artifact")


@dataclass(frozen=True, kw_only=True)
class DeployedVersion:
    """A version deployed to an environment, and the change request that deployed it."""

    environment_id: int
    version: ArtifactVersion
    """Loaded with its artifact."""
    release: str
    number: int
    """The change request's number."""
    since: datetime | None
    is_certain: bool = True
    """False if the deployment did not succeed, so this or the previous version may be live."""
    was_applied: bool = True
    """False for a file that was approved, but that the target does not apply."""
    report_only: bool = False
    outcome: str = ""
    started_at: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class DeployedTimeSpan:
    """When an artifact's digest was live in an environment; open-ended if it still is."""

    environment_id: int
    artifact_id: int
    began: datetime
    ended: datetime | None


def present_in(
    environments: Collection[int], artifacts: Collection[int], *, before: int | None = None
) -> list[DeployedVersion]:
    """Return each artifact's last deployed version, and then the attempts that may have replaced it.

    Args:
        before: a deployment ID; return the state before that deployment.
    """
    if before is None:
        items = _read_items(lambda: _load_current(list(environments), list(artifacts)))
    else:
        items = _read_items(lambda: _load_before(list(environments), list(artifacts), before))
    groups = _group_by_artifact(items)
    return [_describe(item) for group in groups for item in _select_present(group)]


def find_deployed_models(environment_id: int) -> list[DeployedVersion]:
    """Return the last applied version of each model and prompt that is not retired."""
    items = find_current_items([environment_id])
    models = [item for item in items if item.version.artifact.kind in _MODEL_KINDS]
    return [_describe(item) for item in models if item.state.succeeded]


def find_current_items(environments: Collection[int]) -> list[StateItem]:
    """Return the items that run or may run, newest first."""
    return _read_items(lambda: _load_applied(list(environments)))


def find_retired_versions(environment_id: int) -> list[DeployedVersion]:
    """Return the last version of each artifact that was retired and has not been deployed again."""
    retirements = ArtifactRetirement.objects.filter(environment=environment_id)
    items = StateItem.objects.filter(
        Q(ended_by=None) | Q(ended_by__cause=StateCause.RETIREMENT),
        environment=environment_id,
        artifact__in=retirements.values("artifact"),
    )
    latest: dict[int, StateItem] = {}
    for item in _find_items([environment_id], items):
        if item.is_applied and item.state.succeeded:
            latest.setdefault(item.artifact_id, item)
    return [_describe(item) for item in latest.values() if item.ended_by_id]


def find_artifact_history(
    environment_id: int, artifacts: QuerySet[Any], limit: int
) -> list[StateItem]:
    """Return the last successful deployments of an artifact, newest first."""
    items = StateItem.objects.filter(
        environment=environment_id,
        artifact__in=artifacts,
        is_applied=True,
        state__outcome=AttemptOutcome.SUCCEEDED,
    ).exclude(ended_by=F("state"))
    return _find_items([environment_id], items.order_by("-state_id")[:limit])


def find_deployed_version_ids(environment_id: int, artifacts: Collection[int]) -> list[int]:
    """Return these artifacts' versions in every successful deployment, newest first."""
    items = StateItem.objects.filter(
        environment=environment_id, artifact__in=artifacts, state__outcome=AttemptOutcome.SUCCEEDED
    )
    ids = ArraySubquery(items.order_by("-state_id").values("version"))
    rows = _select_environments().filter(pk=environment_id).annotate(version_ids=ids)
    [row] = _read(lambda: list(rows.all()))
    return list(vars(row)["version_ids"])


def spans_in(
    environments: Collection[int], versions: Collection[ArtifactVersion]
) -> list[DeployedTimeSpan]:
    """Return the periods in which these versions' digests were deployed, oldest first."""
    digests = {(version.artifact_id, version.digest) for version in versions}
    candidates = StateItem.objects.filter(
        Q(version__digest__in=[digest for _, digest in digests])
        | Q(state__outcome__in=UNCERTAIN_OUTCOMES),
        environment__in=environments,
        artifact__in=[pk for pk, _ in digests],
    ).exclude(ended_by=F("state"))
    spans = []
    for group in _group_by_artifact(_find_items(environments, candidates)):
        finished = [item for item in group if item.state.finished_at and _counts_as_deployed(item)]
        spans += [
            DeployedTimeSpan(
                environment_id=item.environment_id,
                artifact_id=item.artifact_id,
                began=began,
                ended=_get_span_end(item, following),
            )
            for item, began, following in _iter_span_starts(finished[::-1])
            if began and (item.artifact_id, item.version.digest) in digests
        ]
    return sorted(spans, key=lambda span: span.began)


def rollouts_in(environments: Collection[int], version: ArtifactVersion) -> dict[int, datetime]:
    """Return when each environment first got the digest. A canary serves it before it is deployed."""
    labels = ArtifactVersion.objects.filter(artifact=version.artifact_id, digest=version.digest)
    items = _find_items(environments, StateItem.objects.filter(version__in=labels))
    return {item.environment_id: item.state.started_at for item in items if item.is_applied}


def find_last_success(environment_id: int, *, before: int | None = None) -> EnvironmentState | None:
    """Return the state that the last successful deployment left, with its values.

    Args:
        before: the number of a deployed change request; consider only earlier deployments.
    """
    if before is None:
        [row] = _read(lambda: _load_last_success(environment_id))
    else:
        [row] = _read(lambda: _load_success_before(environment_id, before))
    return getattr(row, "state", None)


def select_last_success(environment: Any) -> QuerySet[EnvironmentState]:
    """Return a subquery of an environment's successful deployments, newest first."""
    states = EnvironmentState.objects.filter(
        environment=environment, outcome=AttemptOutcome.SUCCEEDED
    )
    return states.order_by("-pk")


def select_latest_requests(project_ids: Collection[int]) -> QuerySet[Any, Any]:
    """Return a subquery of each environment's last deployed request, unless all of it was retired."""
    last = select_last_success(OuterRef("pk")).values("pk")[:1]
    states = Environment.objects.filter(project__in=project_ids).values(state=Subquery(last))
    return StateItem.objects.filter(state__in=states, ended_by=None).values("state__change_request")


def build_deployed_at_sql(time: str) -> str:
    """Return a subquery of the artifacts that were deployed just before a time, which is SQL too."""
    return f"""
        SELECT item.artifact_id, own.change_request_id FROM releases_stateitem item
        JOIN releases_environmentstate own ON own.id = item.state_id
        LEFT JOIN releases_environmentstate later ON later.id = item.ended_by_id
        WHERE item.is_applied AND own.outcome = 'succeeded' AND own.finished_at < {time}
            AND coalesce(later.finished_at >= {time}, true)
    """  # noqa: S608 -- callers pass a constant


def _counts_as_deployed(item: StateItem) -> bool:
    """A model or prompt counts only once it is applied, because a binding can make the next request apply it.

    A file that the target never applies is still compared with the last approved one. Otherwise each
    release would count as its first, with every author of its history.
    """
    return item.is_applied or item.version.artifact.kind not in _MODEL_KINDS


def _select_present(items: Sequence[StateItem]) -> Iterator[StateItem]:
    attempts, unknown_count = [], 0
    for item in filter(_counts_as_deployed, items):
        if item.state.succeeded:
            yield item
            break
        is_unknown = item.state.outcome == AttemptOutcome.UNKNOWN
        unknown_count += is_unknown
        if not is_unknown or unknown_count <= MAX_UNKNOWN_OUTCOMES:
            attempts.append(item)
    yield from attempts


def _group_by_artifact(items: Sequence[StateItem]) -> list[list[StateItem]]:
    groups = defaultdict(list)
    for item in items:
        groups[item.environment_id, item.artifact_id].append(item)
    return list(groups.values())


def _iter_span_starts(
    items: Sequence[StateItem],
) -> Iterator[tuple[StateItem, datetime | None, StateItem | None]]:
    """Yield a deployed item, when it was deployed or observed after a failure, and the next attempt.

    Args:
        items: of one artifact, oldest first.
    """
    deployed = None
    for item, following in zip_longest(items, items[1:]):
        end = item.ended_by
        if item.state.succeeded:
            deployed = item
            yield item, item.state.finished_at, following
        elif deployed and end and end.cause == StateCause.OBSERVATION:
            is_still_deployed = deployed.ended_by_id is None or end.pk < deployed.ended_by_id
            if is_still_deployed and (following is None or end.pk < following.state_id):
                yield deployed, end.finished_at, following


def _get_span_end(item: StateItem, following: StateItem | None) -> datetime | None:
    """A version runs until the next attempt starts. Redeploying its digest continues the period."""
    end = item.ended_by
    if following is None or (end and end.pk < following.state_id):
        return end.started_at if end else None
    if following.state.succeeded and following.version.digest == item.version.digest:
        return following.state.finished_at
    return following.state.started_at


def _describe(item: StateItem) -> DeployedVersion:
    return DeployedVersion(
        environment_id=item.environment_id,
        version=item.version,
        release=item.release_name,
        number=item.state.change_request_id or 0,
        since=item.state.finished_at,
        is_certain=item.state.succeeded,
        was_applied=item.is_applied,
        report_only=item.report_only,
        outcome=item.state.outcome,
        started_at=item.state.started_at,
    )


def _find_items(environments: Collection[int], items: QuerySet[StateItem]) -> list[StateItem]:
    condition = Q(state_items__id__in=Subquery(items.values("pk")))
    rows = _join_items(environments, condition).select_related(*_ITEM_RELATIONS, "item__ended_by")
    return _read_items(lambda: list(rows.all()))


def _read_items(load: Callable[[], list[Environment]]) -> list[StateItem]:
    items = []
    for row in map(vars, _read(load)):
        if item := row.get("item"):
            item.release_id, item.release_name = row["release_id"], row["release_name"]
            item.report_only = row["was_report_only"]
            items.append(item)
    return items


def _read(load: Callable[[], list[Environment]]) -> list[Environment]:
    return read_current(load, lambda row: (row.pk, vars(row)["is_behind"]))


def _select_environments() -> QuerySet[Environment]:
    """Queries start at the environment, so that one without a history still has a row."""
    return Environment.objects.annotate(is_behind=IS_BEHIND).order_by()


def _join_items(environments: Collection[int], condition: Q) -> QuerySet[Any]:
    rows = _select_environments().filter(pk__in=environments)
    return rows.annotate(
        item=FilteredRelation("state_items", condition=condition),
        release_id=F("item__state__change_request__release"),
        release_name=F("item__state__change_request__release__version"),
        was_report_only=F("item__state__change_request__report_only"),
    ).order_by("-item__state_id", "item__id")


def _join_state(environment_id: int, states: QuerySet[EnvironmentState]) -> QuerySet[Any]:
    first = Q(states__id=Subquery(states.values("pk")[:1]))
    rows = _select_environments().filter(pk=environment_id)
    return rows.annotate(state=FilteredRelation("states", condition=first))


@compiled_query(*_ITEM_RELATIONS)
def _load_current(environments: list[int], artifacts: list[int]) -> QuerySet[Environment]:
    ids = Artifact.objects.filter(pk__in=artifacts).order_by().values("pk")
    condition = Q(state_items__ended_by=None, state_items__artifact__in=Subquery(ids))
    return _join_items(environments, condition)


@compiled_query(*_ITEM_RELATIONS, "item__ended_by")
def _load_before(
    environments: list[int], artifacts: list[int], deployment_id: int
) -> QuerySet[Environment]:
    later = EnvironmentState.objects.filter(
        environment=OuterRef("environment"), deployment_id__gte=deployment_id
    )
    items = StateItem.objects.filter(
        Q(ended_by=None) | Q(ended_by__gte=later.order_by("deployment_id").values("pk")[:1]),
        environment__in=environments,
        artifact__in=artifacts,
        state__deployment_id__lt=deployment_id,
    )
    return _join_items(environments, Q(state_items__id__in=Subquery(items.values("pk"))))


@compiled_query(*_ITEM_RELATIONS)
def _load_applied(environments: list[int]) -> QuerySet[Environment]:
    return _join_items(environments, Q(state_items__ended_by=None, state_items__is_applied=True))


@compiled_query("state", "state__helm_values")
def _load_last_success(environment_id: int) -> QuerySet[Environment]:
    return _join_state(environment_id, select_last_success(environment_id))


@compiled_query("state", "state__helm_values")
def _load_success_before(environment_id: int, number: int) -> QuerySet[Environment]:
    own = EnvironmentState.objects.filter(change_request=number).values("pk")[:1]
    return _join_state(environment_id, select_last_success(environment_id).filter(pk__lt=own))
