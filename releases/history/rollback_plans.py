"""What a rollback deploys to restore a state: a release that ran there, or versions of several."""

from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from datetime import datetime

from catalog.artifacts.job_source import may_be_same_repository
from catalog.models import ArtifactVersion, Environment
from releases.contents.content_digest import digest_release_items
from releases.history.restorations import Restoration
from releases.history.stored_changes import DeployedChange, DeployedItem
from releases.history.timeline import VALUES, DeploymentHistory, State
from releases.hooks import TARGET_NOT_APPLIED
from releases.quarantine.lookup import load_release_versions


@dataclass(frozen=True, kw_only=True)
class RollbackPlan(Restoration):
    """Versions that ran together, with the values and the commit that they ran with.

    Attributes:
        release_id: a release of exactly these versions. Without one, the submission composes it.
        values: their digest; None if the deployed ones carry over.
        commit: empty if the job runs from the commit of the release.
        undoes: the number of the latest request that it undoes; None for a redeployment.
    """

    name: str
    release_id: int | None
    values: str | None
    commit: str
    undoes: int | None = None

    @property
    def version_ids(self) -> list[int]:
        return sorted(item.version_id for item in self.items.values())

    @property
    def key(self) -> str:
        """Identifies the plan in a form."""
        return "-".join(map(str, [self.state.after.number, self.undoes or 0, *self.version_ids]))

    @property
    def since(self) -> datetime:
        """When the first of its versions was deployed."""
        return min(self.state.sources[pk].deployed_at for pk in self.artifact_ids)

    @property
    def has_deleted_model(self) -> bool:
        return any(item.deleted_at for item in self.items.values())

    @property
    def is_quarantined(self) -> bool:
        """The versions of a source release that the plan leaves out do not count."""
        digests = _list_digests(self.state, self.artifact_ids)
        items = self.items.values()
        digests.add(digest_release_items((row.artifact, row.kind, row.digest) for row in items))
        for change in self.state.sources.values():
            if change.release_id == self.release_id:
                digests.update(item.digest for item in change.not_applied.values())
        if self.release_id is None:
            digests.update(item.source_digest for item in items)
        return not digests.isdisjoint(self.history.quarantined)

    def must_name_commit(
        self, executor: str, versions: Iterable[ArtifactVersion | DeployedItem]
    ) -> bool:
        """Return whether a request for these versions has to name the commit of the state.

        The CI gate of a manual target cannot check out a commit, so its run stays on that of the release.
        """
        built = {version.commit for version in versions} - {""}
        if not self.commit or built == {self.commit}:
            return False
        return executor == "pipeline" or (executor == "manual" and not built)

    def load_versions(self) -> list[ArtifactVersion]:
        """Return the versions that the request will have."""
        if self.release_id:
            return load_release_versions(self.release_id)
        versions = ArtifactVersion.objects.filter(pk__in=self.version_ids)
        return list(versions.select_related("artifact"))


def is_state_quarantined(history: DeploymentHistory, state: State) -> bool:
    """An artifact's only version does not count, because going further back would not remove it."""
    replaceable = [pk for pk, row in state.revisions.items() if history.stacks[pk] != [row]]
    digests = _list_digests(state, state.sources.keys() & replaceable)
    return not digests.isdisjoint(history.quarantined)


def build_plan(
    history: DeploymentHistory,
    state: State,
    required: AbstractSet[int],
    *,
    keep_values: bool = False,
) -> RollbackPlan:
    """Return the plan for these artifacts of the state, as one deployed release if possible."""
    whole = _find_whole_release(history, state, required, keep_values=keep_values)
    artifact_ids = frozenset(whole.items if whole else _add_related(history, state, required))
    if whole and (state.retired & whole.not_applied.keys() or _would_apply_more(history, whole)):
        whole = None
    sets_values = history.has_values and not keep_values
    return RollbackPlan(
        history,
        state,
        artifact_ids,
        name=whole.release_name if whole else f"the state after {state.after.label}",
        release_id=whole.release_id if whole else None,
        values=state.revisions[VALUES].content if sets_values else None,
        commit=_choose_commit(state, artifact_ids),
    )


def _list_digests(state: State, artifact_ids: Iterable[int]) -> set[str]:
    """Return those of the versions and their releases. A chart that was added to a model has no source."""
    digests = set()
    for pk in artifact_ids:
        change = state.sources[pk]
        item = change.items[pk]
        digests |= {item.digest, change.content_digest}
        if change.base_id in {None, item.source_id}:
            digests.add(item.source_digest)
    return digests


def _find_whole_release(
    history: DeploymentHistory, state: State, required: AbstractSet[int], *, keep_values: bool
) -> DeployedChange | None:
    """Return the latest deployment with the required artifacts, and no version that the state lacks."""
    versions = {item.version_id for item in state.items.values()}
    first_id = max(state.revisions[pk].change.state_id for pk in required)
    for state_id, earlier in reversed(history.states.items()):
        change = earlier.after
        if state_id < first_id:
            break
        if state_id > state.after.state_id or not required <= change.items.keys():
            continue
        has_values = keep_values or (change.values or "") == (state.after.values or "")
        if has_values and versions >= {item.version_id for item in change.items.values()}:
            return change
    return None


def _add_related(history: DeploymentHistory, state: State, required: AbstractSet[int]) -> set[int]:
    """Artifacts that were released together go back together.

    The newest of their releases is included as a whole, because Helm needs its chart and images.
    """
    related, added = set[int](), set(required)
    while added:
        related |= added
        together = {other for pk in added for other in state.sources[pk].items}
        added = (together & state.sources.keys()) - related
    newest = max((state.sources[pk] for pk in related), key=lambda change: change.state_id)
    changed = history.changes({pk: state.revisions[pk].content for pk in related})
    return {*required, *changed, *(related & newest.items.keys())}


def _would_apply_more(history: DeploymentHistory, change: DeployedChange) -> bool:
    """Return whether the target would now apply an item of the release that never ran."""
    if not change.not_applied:
        return False
    environment = Environment.objects.get(pk=history.environment_id)
    skipped = TARGET_NOT_APPLIED.load()(load_release_versions(change.release_id), environment, None)
    return not skipped.keys() >= change.not_applied.keys()


def _choose_commit(state: State, artifact_ids: Iterable[int]) -> str:
    """Return the state's commit, unless it belongs to another repository than the restored builds."""
    if not state.after.ran_scripts:
        return ""
    commit, items = state.after.commit, state.items
    builds = [*state.after.items.values(), *items.values()]
    repository = next((item.repository for item in builds if item.commit == commit), "")
    if any(may_be_same_repository(repository, items[pk].repository) for pk in artifact_ids):
        return commit
    return ""
