"""Append states to an environment's history."""

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime
from typing import NamedTuple

from django.db import connection
from django.db.models import Q, QuerySet

from common.db.compiled_query import compiled_query
from releases.models import (
    ArtifactRetirement,
    AttemptOutcome,
    ChangeRequest,
    EnvironmentState,
    ReleaseItem,
    StateCause,
    StateItem,
)
from releases.models.environment_state import UNCERTAIN_OUTCOMES


class Attempt(NamedTuple):
    """A deployment, as the history needs it.

    Attributes:
        skipped: the IDs of the artifacts that the target left out.
        commit: empty if neither the request nor its release has one.
        dropped: the earlier deployments whose artifacts 0.6.0 stopped listing after this one, because
            they had been unbound for 20 deployments.
    """

    deployment_id: int
    request: ChangeRequest
    outcome: AttemptOutcome
    started_at: datetime
    finished_at: datetime | None
    items: Sequence[ReleaseItem]
    skipped: Collection[int]
    commit: str
    ran_scripts: bool
    dropped: Collection[int]


class HistoryWriter:
    """Locks one environment's history until the transaction ends. Add to it in order, then call ``save``."""

    def __init__(self, environment_id: int) -> None:
        with connection.cursor() as cursor:
            key = f"state-history:{environment_id}"
            cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [key])
        self._environment_id = environment_id
        attempts = _load_last_attempts(environment_id)
        self._last_attempt = attempts[0] if attempts else None
        self._last_success = next((row for row in attempts if row.succeeded), EnvironmentState())
        self._open = _load_open_items(environment_id)
        self._states: list[EnvironmentState] = []
        self._items: dict[int, StateItem] = {}
        """The new and changed items by ``id()``, because unsaved ones cannot be hashed."""

    @property
    def next_deployment_id(self) -> int:
        """The lowest ID of a deployment whose end is not recorded."""
        last = self._last_attempt
        if last is None or last.deployment_id is None:
            return 0
        return last.deployment_id + 1 if last.finished_at else last.deployment_id

    def add_attempt(self, attempt: Attempt) -> None:
        """Record that a deployment has started or ended."""
        state = self._last_attempt
        if state is None or state.deployment_id != attempt.deployment_id:
            state = self._last_attempt = self._start(attempt)
        else:
            self._states.append(state)
        state.outcome, state.finished_at = attempt.outcome, attempt.finished_at
        if attempt.outcome == AttemptOutcome.RUNNING:
            return
        own = [item for item in self._open if item.state == state]
        for item in own:
            item.state, item.is_applied = state, item.artifact_id not in attempt.skipped
            self._items[id(item)] = item
            if state.succeeded:
                self._deploy(item, is_left_out=item.artifact_id in attempt.request.not_applied)
            elif attempt.outcome == AttemptOutcome.RESTORED or not item.is_applied:
                self._end([item], state)
        if state.succeeded:
            self._last_success = state
            self._drop(attempt.dropped, state)

    def add_retirement(self, retirement: ArtifactRetirement) -> None:
        state = self._append(StateCause.RETIREMENT, retirement.retired_at)
        state.retirement = retirement
        self._end(self._get_items(retirement.artifact_id), state)

    def add_observation(self, artifact_ids: Collection[int], at: datetime) -> None:
        """Record that these artifacts run only their last deployed versions."""
        uncertain = [item for item in self._open if item.state.outcome in UNCERTAIN_OUTCOMES]
        state = self._append(StateCause.OBSERVATION, at)
        self._end([item for item in uncertain if item.artifact_id in artifact_ids], state)

    def add_unregistered(self, at: datetime) -> None:
        """Record a deployment without a release."""
        self._append(StateCause.UNREGISTERED, at)

    def save(self) -> None:
        """Insert the new rows, and update the changed ones."""
        EnvironmentState.objects.bulk_create(
            self._states,
            update_conflicts=True,
            unique_fields=["id"],
            update_fields=["outcome", "finished_at"],
        )
        StateItem.objects.bulk_create(
            self._items.values(),
            update_conflicts=True,
            unique_fields=["id"],
            update_fields=["is_applied", "since", "ended_by"],
        )
        self._states, self._items = [], {}

    def _append(self, cause: str, at: datetime) -> EnvironmentState:
        state = EnvironmentState(
            environment_id=self._environment_id,
            cause=cause,
            started_at=at,
            finished_at=at,
            helm_values_id=self._last_success.helm_values_id,
            commit=self._last_success.commit,
        )
        self._states.append(state)
        return state

    def _start(self, attempt: Attempt) -> EnvironmentState:
        request = attempt.request
        cause = StateCause.IMPORT if request.imported else request.kind
        state = self._append(cause, attempt.started_at)
        state.change_request_id, state.deployment_id = request.pk, attempt.deployment_id
        state.helm_values_id = request.helm_values_id or state.helm_values_id
        state.commit, state.ran_scripts = attempt.commit or state.commit, attempt.ran_scripts
        for row in attempt.items:
            item = StateItem(
                state=state,
                environment_id=self._environment_id,
                artifact_id=row.artifact_version.artifact_id,
                version=row.artifact_version,
                source_id=row.source_id or row.release_id,
            )
            self._open.append(item)
            self._items[id(item)] = item
        return state

    def _deploy(self, item: StateItem, *, is_left_out: bool) -> None:
        """Replace the artifact's earlier items. One that was not applied replaces only others like it."""
        earlier = [row for row in self._get_items(item.artifact_id) if row is not item]
        previous = next((row for row in earlier if row.is_applied and row.state.succeeded), None)
        if item.is_applied:
            item.since = item.state.finished_at
            if previous and previous.version.digest == item.version.digest:
                item.since = previous.since
            self._end(earlier, item.state)
            return
        self._end([row for row in earlier if not row.is_applied], item.state)
        if previous and previous.version_id == item.version_id and not is_left_out:
            item.is_applied = True  # it was skipped because it is deployed already
            self._end([item], item.state)

    def _drop(self, deployment_ids: Collection[int], state: EnvironmentState) -> None:
        for item in list(self._open):
            is_deployed = item.is_applied and item.state.succeeded
            if is_deployed and item.state.deployment_id in deployment_ids:
                rows = self._get_items(item.artifact_id)
                self._end([row for row in rows if row.is_applied], state)

    def _get_items(self, artifact_id: int) -> list[StateItem]:
        return [item for item in self._open if item.artifact_id == artifact_id]

    def _end(self, items: Iterable[StateItem], state: EnvironmentState) -> None:
        for item in items:
            item.ended_by = state
            self._open.remove(item)
            self._items[id(item)] = item


@compiled_query()
def _load_last_attempts(environment_id: int) -> QuerySet[EnvironmentState]:
    """Load the last attempt, and then the last successful one if that is another."""
    attempts = EnvironmentState.objects.filter(environment=environment_id).values("pk")
    last = attempts.filter(deployment_id__isnull=False).order_by("-deployment_id")
    succeeded = attempts.filter(outcome=AttemptOutcome.SUCCEEDED).order_by("-pk")
    return EnvironmentState.objects.filter(Q(pk=last[:1]) | Q(pk=succeeded[:1])).order_by("-pk")


@compiled_query("state", "version")
def _load_open_items(environment_id: int) -> QuerySet[StateItem]:
    return StateItem.objects.filter(environment=environment_id, ended_by=None).order_by("pk")
