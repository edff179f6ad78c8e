"""Replay an environment's stored states to find out which changes are in effect, and which were undone.

A state has parts: each artifact, the Helm values and the commit. Each part has a stack of revisions. A
deployment pushes one for each part that it changes. A rollback pops those that are newer than the state
that it restores. A state is good while none of its revisions has been popped.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Final, Self

from releases.history.stored_changes import (
    DeployedChange,
    DeployedItem,
    Removal,
    StoredHistory,
    load_history,
)
from releases.models import AttemptOutcome, ChangeKind, StateCause

VALUES: Final = 0
"""Stands for the Helm values where an artifact ID is expected."""
COMMIT: Final = -1
"""Stands for the deployed commit. It gets a revision only from a change that replaces nothing else."""
SETTINGS: Final = frozenset({VALUES, COMMIT})


@dataclass(eq=False)
class Revision:
    """The digest or commit that a change gave to one part."""

    part: int
    content: str
    change: DeployedChange
    undone_by: DeployedChange | None = None
    reverted_by: Revision | None = None
    """The revision with which a promotion or emergency change returned to content from before this one."""


@dataclass(eq=False)
class State:
    """The state after a successful deployment, without the artifacts that have been retired since."""

    after: DeployedChange
    sources: dict[int, DeployedChange]
    """The latest deployment of each artifact."""
    revisions: dict[int, Revision]
    retired: set[int]

    @property
    def items(self) -> dict[int, DeployedItem]:
        return {pk: change.items[pk] for pk, change in self.sources.items()}

    @property
    def identity(self) -> tuple[frozenset[int], str, str]:
        """Equal for states with the same versions, values and commit."""
        versions = frozenset(item.version_id for item in self.items.values())
        commit = self.after.commit if self.after.ran_scripts else ""
        return versions, self.after.values or "", commit

    def is_good(self, parts: Iterable[int] | None = None) -> bool:
        """Return whether none of its parts, or none of the given ones, was rolled back."""
        selected = self.revisions.keys() if parts is None else self.revisions.keys() & parts
        return not any(self.revisions[part].undone_by for part in selected)


class DeploymentHistory:
    """The deployment history of one environment.

    Attributes:
        states: by ID, oldest first.
        attempts: the running and unsuccessful deployments, oldest first.
        retired: the last version of each retired artifact.
    """

    def __init__(self, environment_id: int, stored: StoredHistory) -> None:
        self.environment_id, self.quarantined = environment_id, stored.quarantined
        self.states: dict[int, State] = {}
        self.attempts: list[DeployedChange] = []
        self.retired: dict[int, DeployedItem] = {}
        self.stacks: dict[int, list[Revision]] = defaultdict(list)
        self.has_values = False
        self._unregistered_at = stored.unregistered_at
        self._last_change: dict[int, DeployedChange] = {}
        self._deployed_contents: set[tuple[int, str]] = set()
        self._removed_in = {
            event.artifact_id: event.state_id
            for event in stored.events
            if isinstance(event, Removal)
        }
        for event in stored.events:
            if isinstance(event, Removal):
                self._remove(event.artifact_id)
            else:
                self._add(event)

    @classmethod
    def load(cls, environment_id: int, *, before: int | None = None) -> Self:
        """Read the history in one query.

        Args:
            before: the number of a change request. If it has started, the history ends there.
        """
        stored = load_history(environment_id)
        for index, event in enumerate(stored.events):
            if isinstance(event, DeployedChange) and event.number == before:
                return cls(environment_id, stored._replace(events=stored.events[:index]))
        return cls(environment_id, stored)

    @property
    def current(self) -> State | None:
        return next(reversed(self.states.values()), None)

    @property
    def current_items(self) -> Mapping[int, DeployedItem]:
        return self.current.items if self.current else {}

    @property
    def open_attempts(self) -> list[DeployedChange]:
        """The attempts since the last success, and earlier ones that still leave an artifact uncertain."""
        return [row for row in self.attempts if self._is_open(row)]

    @property
    def has_unregistered(self) -> bool:
        """Whether a deployment without a release followed the last successful one."""
        current, at = self.current, self._unregistered_at
        return bool(current and at and at > current.after.deployed_at)

    @property
    def has_open_attempts(self) -> bool:
        """Whether there is any, with or without a release. The current state can be restored then."""
        return self.has_unregistered or bool(self.open_attempts)

    @property
    def running(self) -> DeployedChange | None:
        """The deployment in progress."""
        if self.attempts and self.attempts[-1].outcome == AttemptOutcome.RUNNING:
            return self.attempts[-1]
        return None

    @property
    def uncertain_items(self) -> list[tuple[DeployedChange, DeployedItem]]:
        """The versions that an attempt may have left, oldest first."""
        return [
            (row, item) for row in self.attempts for item in row.items.values() if not item.ended_by
        ]

    def get_uncertain(self, attempt: DeployedChange) -> set[int]:
        """Return the deployed artifacts that the attempt may have replaced, and that nothing restored."""
        return {pk for pk, item in attempt.items.items() if not item.ended_by and self.stacks[pk]}

    def get_state_after(self, number: int | None) -> State | None:
        """Return the state that a change request left, if it was deployed successfully."""
        states = reversed(self.states.values())
        return next((state for state in states if state.after.number == number), None)

    def current_digest(self, part: int) -> str | None:
        """Return the deployed digest, or None if the artifact was never deployed or is retired."""
        return self.stacks[part][-1].content if self.stacks[part] else None

    def changes(self, digests: Mapping[int, str]) -> set[int]:
        """Return the parts that would change if these digests were deployed."""
        return {pk for pk, digest in digests.items() if digest != self.current_digest(pk)}

    def last_change(self, parts: Iterable[int] | None = None) -> DeployedChange | None:
        """Return the latest successful deployment that changed any part, or any of the given ones."""
        selected = self._last_change.keys() if parts is None else self._last_change.keys() & parts
        changes = [self._last_change[part] for part in selected]
        return max(changes, key=lambda change: change.state_id, default=None)

    def get_newer_revisions(self, state: State, parts: Collection[int]) -> list[Revision]:
        """Return the revisions that restoring these parts of the state would undo."""
        newer = []
        for part in state.revisions.keys() & parts:
            for revision in reversed(self.stacks[part]):
                if revision.change.state_id <= state.after.state_id:
                    break
                newer.append(revision)
        return newer

    def get_restored_state(self, rollback: DeployedChange) -> State | None:
        """Return the state that a rollback, which is the next deployment, returns to."""
        if rollback.restores_id:
            return self.states.get(rollback.restores_id)
        return self.infer_restored_state(
            get_digests(rollback),
            release=(rollback.release_id, rollback.content_digest),
            composed_after=rollback.composed_after,
        )

    def infer_restored_state(
        self, digests: Mapping[int, str], *, release: tuple[int, str], composed_after: int | None
    ) -> State | None:
        """Return the state of a rollback from before 0.7.0, which stored only its release and values.

        Args:
            release: its ID and content digest.
        """
        rolled_back = None
        for state in reversed(self.states.values()):
            if not (state.after.has_content_of(*release) or state.after.number == composed_after):
                continue
            if not self.changes(digests):
                return self.current
            if state.revisions[VALUES].content == digests[VALUES] and state.is_good(digests):
                return state
            rolled_back = rolled_back or state
        return rolled_back

    def _is_open(self, attempt: DeployedChange) -> bool:
        current = self.current
        if current is None:
            return bool(attempt.items)
        if attempt.state_id < current.after.state_id:
            return bool(self.get_uncertain(attempt))
        if attempt.items:
            return True
        if attempt.kind == ChangeKind.ROLLBACK:
            return False  # the change that it was to undo is still the next to undo
        # Retiring its artifacts does not restore the values or the commit.
        has_other_values = attempt.values not in {None, current.after.values}
        return has_other_values or _runs_other_commit(attempt, current)

    def _add(self, change: DeployedChange) -> None:
        if change.kind == StateCause.IMPORT and change.outcome == AttemptOutcome.RESTORED:
            return  # it did not try to change anything
        self.has_values |= change.values is not None
        if not change.succeeded:
            self.attempts.append(change)
            return
        previous = self.current
        restored = self.get_restored_state(change) if change.kind == ChangeKind.ROLLBACK else None
        if restored:
            self._roll_back(change, restored)
        else:
            self._promote(change, previous)
        sources = dict(previous.sources) if previous else {}
        for pk in change.items:
            sources[pk] = change
            self.retired.pop(pk, None)
        revisions = {part: stack[-1] for part, stack in self.stacks.items() if stack}
        self.states[change.state_id] = State(change, sources, revisions, set(self.retired))

    def _promote(self, change: DeployedChange, previous: State | None) -> None:
        digests = get_digests(change)
        changed = self.changes(digests)
        # The commit of a change stays in effect after its artifacts are retired.
        lasting = [part for part in changed if self._removed_in.get(part, 0) < change.state_id]
        replaces_content = any(self.stacks[part] for part in lasting)
        if previous is None or (_runs_other_commit(change, previous) and not replaces_content):
            digests[COMMIT] = change.commit
            changed.add(COMMIT)
        for part in changed:
            revision = Revision(part, digests[part], change)
            if (part, revision.content) in self._deployed_contents:
                self._mark_reverted(revision)
            self._deployed_contents.add((part, revision.content))
            self.stacks[part].append(revision)
            if previous or part not in SETTINGS:
                self._last_change[part] = change

    def _mark_reverted(self, revert: Revision) -> None:
        replaced: list[Revision] = []
        for revision in reversed(self.stacks[revert.part]):
            if revision.content == revert.content:
                for row in replaced:
                    row.reverted_by = revert
                return
            replaced.append(revision)

    def _roll_back(self, rollback: DeployedChange, state: State) -> None:
        """Returning to content that was rolled back pushes it again, so that it can be undone again."""
        digests = get_digests(rollback) | {COMMIT: state.revisions[COMMIT].content}
        self._last_change |= dict.fromkeys(self.changes(digests), rollback)
        restored = [
            part for part, row in state.revisions.items() if row.content == digests.get(part)
        ]
        for revision in self.get_newer_revisions(state, restored):
            self.stacks[revision.part].pop().undone_by = rollback
        for part in self.changes(digests):
            self.stacks[part].append(Revision(part, digests[part], rollback))

    def _remove(self, artifact_id: int) -> None:
        if item := self.current_items.get(artifact_id):
            self.retired[artifact_id] = item
        self.stacks.pop(artifact_id, None)
        self._last_change.pop(artifact_id, None)
        for attempt in self.attempts:
            attempt.items.pop(artifact_id, None)
        for state in self.states.values():
            if state.sources.pop(artifact_id, None):
                del state.revisions[artifact_id]
                state.retired.add(artifact_id)


def get_digests(change: DeployedChange) -> dict[int, str]:
    """Return the digests of the artifacts that it applied, and of its values."""
    return {pk: item.digest for pk, item in change.items.items()} | {VALUES: change.values or ""}


def _runs_other_commit(change: DeployedChange, previous: State) -> bool:
    return change.ran_scripts and previous.after.commit not in {"", change.commit}
