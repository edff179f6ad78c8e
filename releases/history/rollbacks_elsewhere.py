"""Content that was rolled back in another production environment of the project.

It counts from the moment that the rollback is approved, until the content is deployed there again.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db.models import Exists, OuterRef, Q, QuerySet

from catalog.models import ArtifactVersion, Environment, Tier
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.request_commits import find_requests_with_commits
from releases.history.stored_changes import DeployedChange, DeployedItem
from releases.history.timeline import COMMIT, DeploymentHistory, Revision
from releases.models import AttemptOutcome, ChangeKind, ChangeRequest
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.states import APPROVED_STATES, STARTED_STATES, ChangeRequestState

_RESTORE_STEP: Final = "put_back"
"""``deployments.models.StepType.ROLL_BACK``."""
_FAILED: Final = (ChangeRequestState.FAILED, ChangeRequestState.ERRORED)
_DECIDED: Final = (
    *APPROVED_STATES,
    *STARTED_STATES,
    *_FAILED,
    ChangeRequestState.DEPLOYED,
    ChangeRequestState.ROLLED_BACK,
)


class RollbackElsewhere(NamedTuple):
    """One deployment that was undone.

    Attributes:
        undone: the number of its request.
        number: that of the rollback; the same if the target restored itself.
        is_included: whether the change is a later build that includes its commits.
    """

    environment: str
    subject: str
    undone: int
    number: int
    at: datetime
    status: str = "was rolled back"
    is_included: bool = False

    @property
    def message(self) -> str:
        return f"{self.subject} {self.status} in {self.environment} (CR-{self.number})."


def select_disputed_requests(project_id: Any, environment_id: Any) -> QuerySet[ChangeRequest]:
    """Select the other production environments' requests that failed, or that a rollback followed."""
    rollbacks = ChangeRequest.objects.filter(
        environment=OuterRef("environment"),
        kind=ChangeKind.ROLLBACK,
        state__in=_DECIDED,
        state_since__gt=OuterRef("deployed_at"),
    )
    return ChangeRequest.objects.filter(
        Q(state__in=_FAILED) | Exists(rollbacks),
        ~Q(environment=environment_id),
        project=project_id,
        environment__tier=Tier.PRODUCTION,
    )


def find_undone_requests(commits: list[str]) -> Q:
    """Return a filter for the disputed requests with these commits that failed, or that a rollback names."""
    rollbacks = ChangeRequest.objects.filter(
        environment=OuterRef("environment"), undoes=OuterRef("pk"), state__in=_DECIDED
    )
    return (~IS_FULLY_DEPLOYED | Exists(rollbacks)) & find_requests_with_commits(commits)


def load_rollbacks_elsewhere(
    environment_ids: Iterable[int], versions: Iterable[ArtifactVersion]
) -> list[RollbackElsewhere]:
    """Return one row for each deployment of these versions, or of other builds of their commits."""
    found: dict[int, RollbackElsewhere] = {}
    versions = list(versions)
    for environment in Environment.objects.filter(pk__in=environment_ids).order_by("position"):
        history, rollbacks = DeploymentHistory.load(environment.pk), _load_rollbacks(environment)
        for version in versions:
            if row := _find_rollback(environment.name, history, rollbacks, version):
                found.setdefault(row.undone, row)
    return list(found.values())


def _load_rollbacks(environment: Environment) -> dict[int, ChangeRequest]:
    """Return each undone request's number → its latest rollback, or itself if the target restored it."""
    requests = environment.change_requests.order_by("pk").only(
        "environment", "undoes", "takes_back", "state", "state_since", "deployed_at"
    )
    restored = requests.filter(state__in=_FAILED, deployments__steps__verb=_RESTORE_STEP)
    found = {row.pk: row for row in restored}
    for row in requests.filter(kind=ChangeKind.ROLLBACK, state__in=_DECIDED):
        found[row.undoes_id or row.takes_back_id or 0] = row
    return found


def _find_rollback(
    name: str,
    history: DeploymentHistory,
    rollbacks: Mapping[int, ChangeRequest],
    version: ArtifactVersion,
) -> RollbackElsewhere | None:
    revision = max(_find_revisions(history, version), key=_get_position, default=None)
    if revision and (by := revision.undone_by):
        undone = revision.change.number
        return RollbackElsewhere(name, str(version), undone, by.number, by.deployed_at)
    changes = [revision.change] if revision else _find_attempts(history, version)
    for change in changes:
        rollback = rollbacks.get(change.number)
        # A finished rollback that left the revision in place was about another artifact.
        if rollback is None or (revision and rollback.deployed_at):
            continue
        row = RollbackElsewhere(
            name, str(version), change.number, rollback.pk, rollback.state_since
        )
        if rollback.deployed_at or change.outcome == AttemptOutcome.RESTORED:
            return row
        has_failed = rollback.state in _FAILED
        return row._replace(
            status="could not be rolled back" if has_failed else "is being rolled back"
        )
    return None


def _get_position(revision: Revision) -> int:
    return revision.change.state_id


def _find_revisions(history: DeploymentHistory, version: ArtifactVersion) -> Iterator[Revision]:
    """Yield those that brought the version's content, or only its commit."""
    for state in history.states.values():
        change = state.after
        own = {part: row for part, row in state.revisions.items() if row.change is change}
        for part in own.keys() & change.items:
            if is_same_build(change.items[part], version):
                yield own[part]
        if own.keys() == {COMMIT} and own[COMMIT].content == version.commit:
            yield own[COMMIT]


def _find_attempts(history: DeploymentHistory, version: ArtifactVersion) -> list[DeployedChange]:
    return [
        attempt
        for attempt in reversed(history.attempts)
        if any(is_same_build(item, version) for item in attempt.items.values())
    ]


def is_same_build(item: DeployedItem, other: ArtifactVersion | DeployedItem) -> bool:
    """Return whether it has the digest, or is the same artifact built from the same commit."""
    if item.digest == other.digest:
        return True
    is_same_source = (item.artifact_id, item.commit) == (other.artifact_id, other.commit)
    return is_same_source and bool(item.commit) and item.kind not in NON_CUMULATIVE_KINDS
