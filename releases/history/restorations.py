"""What it means to restore some artifacts of a state, with its values and its commit."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from typing import Self

from catalog.artifacts.job_source import may_be_same_repository
from catalog.models import ArtifactVersion
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND
from releases.history.stored_changes import DeployedChange, DeployedItem
from releases.history.timeline import SETTINGS, VALUES, DeploymentHistory, Revision, State
from releases.models import AttemptOutcome, ChangeRequest
from releases.quarantine.lookup import load_release_versions


@dataclass(frozen=True)
class Restoration:
    """The effect of a planned or requested rollback on the current state."""

    history: DeploymentHistory
    state: State
    artifact_ids: frozenset[int]

    @classmethod
    def of_request(
        cls,
        history: DeploymentHistory,
        rollback: ChangeRequest,
        versions: Iterable[ArtifactVersion],
    ) -> Self | None:
        """Return None if its release never ran here."""
        digests = {version.artifact_id: version.digest for version in versions}
        if rollback.restores_id:
            state = history.states.get(rollback.restores_id)
        else:
            own, release = rollback.helm_values, rollback.release
            applied = {pk: digests[pk] for pk in digests.keys() & history.current_items}
            applied[VALUES] = own.digest if own else history.current_digest(VALUES) or ""
            state = history.infer_restored_state(
                applied,
                release=(release.pk, release.content_digest),
                composed_after=release.restores_id,
            )
        if state is None:
            return None
        restored = [pk for pk, item in state.items.items() if item.digest == digests.get(pk)]
        return cls(history, state, frozenset(restored))

    @property
    def parts(self) -> frozenset[int]:
        return self.artifact_ids | SETTINGS

    @cached_property
    def items(self) -> dict[int, DeployedItem]:
        return {pk: item for pk, item in self.state.items.items() if pk in self.artifact_ids}

    @cached_property
    def changed(self) -> set[int]:
        """The parts that get other content."""
        revisions = self.state.revisions
        return self.history.changes({part: revisions[part].content for part in self.parts})

    @cached_property
    def undone(self) -> list[Revision]:
        return self.history.get_newer_revisions(self.state, self.parts)

    @property
    def changes_values(self) -> bool:
        """Whether other Helm values are deployed, or may be after an unsuccessful attempt."""
        return VALUES in self.changed or any(
            row.outcome != AttemptOutcome.RESTORED and row.values != self.state.after.values
            for row in self.history.open_attempts
        )

    @property
    def changes_commit(self) -> bool:
        """Whether the deployment runs other scripts than the last one did."""
        last = (self.history.current or self.state).after
        return last.ran_scripts and self.state.after.commit not in {"", last.commit}

    @property
    def is_redeployment(self) -> bool:
        return not (self.changed or (self.undone and self.changes_commit))

    @property
    def rolled_back_by(self) -> DeployedChange | None:
        """The deployment that undid something that would return.

        A release can move one part forward and revert another, such as a values file. Undoing that
        release as a whole restores both, so the reverted part does not count.
        """
        reverts = []
        for revision in (self.state.revisions[part] for part in sorted(self.changed)):
            if revision.undone_by:
                return revision.undone_by
            if revision.reverted_by and not revision.reverted_by.undone_by:
                reverts.append(revision.reverted_by)
        if not reverts:
            return None
        moved_forward = {row.change for row in self.undone if row not in reverts}
        return next((row.change for row in reverts if row.change not in moved_forward), None)

    @property
    def skipped(self) -> list[str]:
        """The good versions between the restored and the deployed ones."""
        between = [
            row.change.items[row.part]
            for row in self.undone
            if row.part not in SETTINGS and row is not self.history.stacks[row.part][-1]
        ]
        return sorted(f"{item.name} {item.label}" for item in between)

    def find_left_behind(self, *, restorable: bool) -> list[DeployedItem]:
        """Return the items that stay, although the change that deployed them is undone.

        Args:
            restorable: whether to return those that the state has, or those that were added later.
        """
        undone, left = {row.change for row in self.undone}, []
        for pk, item in self.history.current_items.items():
            change = self.history.stacks[pk][-1].change
            is_selected = pk not in self.artifact_ids and (pk in self.state.sources) == restorable
            if is_selected and any(map(change.completes, undone)):
                left.append(item)
        return left

    def find_overwritten(self, rollback: ChangeRequest) -> list[DeployedChange]:
        """Return the changes that it would undo, although they were deployed after it was requested."""
        changes = {row.change for row in self.undone}
        current = self.history.current
        if current and rollback.restores_id and self._replaces_scripts_of(current.after):
            changes.add(current.after)
        later = [change for change in changes if is_later(change, rollback)]
        return sorted(later, key=lambda change: change.state_id)

    def _replaces_scripts_of(self, change: DeployedChange) -> bool:
        pairs = product(change.items.values(), self.items.values())
        return self.changes_commit and any(
            may_be_same_repository(theirs.repository, own.repository) for theirs, own in pairs
        )


def load_restoration(rollback: ChangeRequest) -> Restoration | None:
    """Return what a rollback that has not ended restores."""
    history = DeploymentHistory.load(rollback.environment_id, before=rollback.pk)
    return Restoration.of_request(history, rollback, load_release_versions(rollback.release_id))


def find_restored_request(rollback: ChangeRequest) -> ChangeRequest | None:
    """Return the request that left the state which the rollback restores."""
    if rollback.restores_id:
        return ChangeRequest.objects.get(states=rollback.restores_id)
    restoration = load_restoration(rollback)
    if restoration is None:
        return None
    return ChangeRequest.objects.get(pk=restoration.state.after.number)


def is_later(change: DeployedChange, rollback: ChangeRequest) -> bool:
    """Return whether it ended after the rollback was requested, without being the attempt to undo."""
    return change.deployed_at > rollback.requested_at and change.number != rollback.undoes_id


def may_have_diverged(history: DeploymentHistory) -> bool:
    """Return whether something other than the last deployed state may be running."""
    return history.has_open_attempts or has_drift(history.environment_id)


def has_drift(environment_id: int) -> bool:
    """Return whether an open finding suggests that something else is running."""
    findings = Finding.objects.unsettled().filter(environment=environment_id)
    unrelated = ("alert", "monitoring", "shared_destination", VULNERABILITY_KIND)
    return findings.exclude(kind__in=unrelated).exists()
