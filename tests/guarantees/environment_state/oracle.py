"""A simulated destination, and the state that a rollback must restore there.

It imports nothing from Gatehouse. Contents map each item (an artifact, the values or the commit) to
the number of the build that produced it.
"""

from dataclasses import dataclass, field
from datetime import datetime

MODEL, VALUES, COMMIT = "fraud", "values", "commit"
ARTIFACTS = ("api", "worker", MODEL)
SUCCEEDED, HALF_APPLIED, ERRORED, RESTORED = "succeeded", "half-applied", "errored", "restored"

Contents = dict[str, int]


class UnspecifiedRollback(Exception):
    """The rules allow more than one result, so the rollback cannot be checked."""


def select_artifacts(contents: Contents) -> Contents:
    return {item: build for item, build in contents.items() if item in ARTIFACTS}


@dataclass(eq=False)
class Entry:
    """A deployment attempt, or a retirement, which has no request number.

    Attributes:
        sent: what Gatehouse sent to the destination.
        changed: the sent items that differed from the last certain state.
        retired: the artifacts that were retired afterward.
        state: the state that it left, if it succeeded.
        restores: for a rollback, the entry whose state it restores.
        is_change: whether Roll back undoes it.
        is_revert: whether it is a promotion of content that ran here before.
        request_states: the states that its change request may have.
    """

    number: int | None = None
    sent: Contents = field(default_factory=dict)
    changed: set[str] = field(default_factory=set)
    retired: set[str] = field(default_factory=set)
    state: Contents | None = None
    restores: Entry | None = None
    is_change: bool = False
    is_revert: bool = False
    is_undone: bool = False
    request_states: set[str] = field(default_factory=lambda: {"deploying"})

    @property
    def is_retired(self) -> bool:
        """Whether everything that it changed, or may have changed, was retired."""
        items = self.changed if self.state else self.changed | select_artifacts(self.sent).keys()
        return bool(items) and items <= self.retired


@dataclass
class Destination:
    """One environment.

    Attributes:
        actual: what really runs, including the part that a failed attempt applied.
        certain: the last successfully deployed content of each item.
        uncertain: the artifacts of failed attempts that were not deployed or restored since.
    """

    quarantined: set[tuple[str, int]]
    actual: Contents = field(default_factory=dict)
    certain: Contents = field(default_factory=dict)
    uncertain: set[str] = field(default_factory=set)
    history: list[Entry] = field(default_factory=list)
    running: Entry | None = None
    _before_attempt: Contents = field(default_factory=dict)

    @property
    def attempts(self) -> list[Entry]:
        return [entry for entry in self.history if entry.number]

    @property
    def artifacts(self) -> list[str]:
        return sorted(select_artifacts(self.certain))

    @property
    def in_progress(self) -> set[str]:
        return set(select_artifacts(self.running.sent)) if self.running else set()

    def start(self, number: int, sent: Contents, restores: Entry | None) -> None:
        """Apply the first half of a deployment."""
        changed = self.find_differences(sent)
        entry = Entry(number, sent, changed, restores=restores)
        entry.is_change = restores.is_undone if restores else bool(changed)
        entry.is_revert = not restores and any(
            (earlier.state or {}).get(item) == sent[item]
            for earlier in self.history
            for item in changed
        )
        self.history.append(entry)
        self.running, self._before_attempt = entry, dict(self.actual)
        self.actual |= {item: sent[item] for item in sorted(changed)[::2]}

    def finish(self, outcome: str) -> None:
        entry = self.running
        if outcome == SUCCEEDED:
            entry.request_states = {"deployed"}
            if entry.restores:
                self._undo(entry)
            self.actual |= entry.sent
            self.certain |= entry.sent
            self.uncertain -= self.in_progress
            entry.state = dict(self.certain)
        else:
            entry.request_states = {"errored" if outcome == ERRORED else "failed"}
            entry.is_change = not entry.restores
            if outcome == RESTORED:
                self.actual = self._before_attempt
            else:
                self.uncertain |= self.in_progress
        self.running = None

    def retire(self, artifact: str) -> None:
        del self.actual[artifact], self.certain[artifact]
        self.uncertain.discard(artifact)
        for entry in self.history:  # its earlier versions stay retired, even if it returns
            (entry.state or {}).pop(artifact, None)
            entry.retired.add(artifact)
        self.history.append(Entry(state=dict(self.certain)))

    def find_differences(self, contents: Contents) -> set[str]:
        return {item for item, build in contents.items() if self.certain.get(item) != build}

    def predict_contents(self, target: Entry) -> Contents:
        """Retired artifacts are left out, and those that the state does not have stay."""
        return {item: target.state.get(item, build) for item, build in self.certain.items()}

    def is_quarantined(self, target: Entry) -> bool:
        return any(
            item in self.certain for item, _ in self.quarantined.intersection(target.state.items())
        )

    def is_good(self, entry: Entry) -> bool:
        return bool(entry.state) and not entry.is_undone and not self.is_quarantined(entry)

    def is_reverted(self, target: Entry) -> bool:
        """A promotion of older content rolls a state back, unless that promotion is being undone."""
        position, change = self.history.index(target), self.find_change_to_undo()
        older = {
            content
            for entry in self.history[:position]
            if entry.state and not entry.is_undone
            for content in entry.state.items()
        } - target.state.items()
        return any(
            {(item, entry.sent[item]) for item in entry.changed} <= older
            for entry in self.history[position + 1 :]
            if entry.is_revert and entry.state and not entry.is_undone and entry is not change
        )

    def find_change_to_undo(self) -> Entry | None:
        changes = (entry for entry in self.history[::-1] if entry.is_change and not entry.is_undone)
        return next((entry for entry in changes if not entry.is_retired), None)

    def find_rollback_target(self) -> Entry | None:
        """Return the entry whose state Roll back restores, or None if it must be rejected."""
        last = next(entry for entry in self.attempts[::-1] if entry.state or not entry.is_retired)
        if last.restores and not last.state:
            return self._find_target_after_failed_rollback(last)
        return self.find_state_before_change()

    def find_good_equivalent(self, entry: Entry) -> Entry:
        """A rolled-back state may equal one that is still good."""
        same = (
            row for row in self.attempts[::-1] if row.state == entry.state and not row.is_undone
        )
        return next(same, entry) if entry.is_undone else entry

    def find_state_before_change(self) -> Entry | None:
        last = self.attempts[-1]
        position = self.history.index(self.find_change_to_undo())
        earlier = filter(self.is_good, self.history[:position][::-1])
        target = next((entry for entry in earlier if not self.is_reverted(entry)), None)
        later = self.history[self.history.index(target) + 1 if target else 0 :]
        if any(entry.is_revert and entry.is_undone for entry in later):
            raise UnspecifiedRollback("it passes a promotion of older content that was undone")
        if target and last.state and not self.find_differences(self.predict_contents(target)):
            raise UnspecifiedRollback("the change left nothing to restore")
        return target

    def _find_target_after_failed_rollback(self, rollback: Entry) -> Entry:
        if self.find_change_to_undo().is_revert:
            raise UnspecifiedRollback("a promotion of older content replaced its state")
        current = next(entry for entry in self.history[::-1] if entry.state)
        for entry in (rollback.restores, current):
            if self.is_good(entry):
                return entry
        raise UnspecifiedRollback("the current state is quarantined too")

    def _undo(self, rollback: Entry) -> None:
        """Undo the changes after the restored state. A return to an undone state is itself a change."""
        later = self.history[self.history.index(rollback.restores) + 1 : -1]
        later = [entry for entry in later if not entry.is_undone]
        has_changed = False
        for entry in later:
            has_changed |= entry.is_change and bool(entry.state)
            entry.is_undone = has_changed or not entry.state
            if not (entry.state and (has_changed or rollback.is_change)):
                continue
            entry.request_states.add("rolled_back")
            is_replaced = entry.changed and all(
                item in rollback.changed and self.certain.get(item) == entry.sent[item]
                for item in entry.changed
            )
            if entry.is_undone and is_replaced and not entry.restores:
                entry.request_states = {_predict_undone_state(entry, later, rollback)}


def _predict_undone_state(entry: Entry, undone: list[Entry], rollback: Entry) -> str:
    """Return the request state of an undone change whose content ran until the rollback."""
    changes = [row for row in undone if row.state and row.is_change]
    newer = changes[changes.index(entry) + 1 :]
    own = entry.changed - {COMMIT} or {COMMIT}
    if own <= {item for row in newer for item in row.changed}:
        return "deployed"  # it was replaced, and a newer change brought its content back
    content = {item for row in changes for item in row.changed & rollback.changed} - {COMMIT}
    if content and content.isdisjoint(entry.sent):
        return "deployed"  # it changed only the commit, and the rollback undoes other content
    return "rolled_back"


@dataclass
class Ledger:
    """The clock, and the destinations by environment name. They share their quarantines."""

    now: datetime
    destinations: dict[str, Destination]
