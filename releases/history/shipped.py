"""What has become of the changes that deployed requests made."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from catalog.models import ArtifactKind
from releases.history.stored_changes import DeployedChange, DeployedItem
from releases.history.timeline import COMMIT, SETTINGS, DeploymentHistory, State


@dataclass(frozen=True)
class ShippedArtifacts:
    """Artifact names by ID. Retired artifacts are in neither group.

    Attributes:
        running: those that still have the request's content.
        replaced: those that have newer content, instead of content from before the request.
        moved: the running models of which the request changed only the URI.
    """

    running: dict[int, str] = field(default_factory=dict)
    replaced: dict[int, str] = field(default_factory=dict)
    moved: set[int] = field(default_factory=set)


def trace_shipped_artifacts(history: DeploymentHistory, state: State) -> ShippedArtifacts:
    """Sort the artifacts that the state's deployment changed by their current content."""
    shipped, current, change = ShippedArtifacts(), history.current_items, state.after
    before = _list_states_before(history, state)
    for pk in state.sources.keys() & change.items:
        own = _get_content(change.items[pk])
        earlier = [_get_content(row.after.items[pk]) for row in before if pk in row.after.items]
        if earlier[-1:] == [own]:
            continue
        if _get_content(current[pk]) == own:
            shipped.running[pk] = current[pk].artifact
            if earlier and earlier[-1][0] == own[0]:
                shipped.moved.add(pk)
        elif _get_content(current[pk]) not in earlier:
            shipped.replaced[pk] = current[pk].artifact
    return shipped


def find_rolled_back_states(history: DeploymentHistory) -> list[State]:
    """Return those whose change was running until the latest deployment, a rollback, undid it."""
    *earlier, current = history.states.values()
    if not earlier:
        return []
    undone: dict[DeployedChange, list[int]] = defaultdict(list)
    for part, revision in earlier[-1].revisions.items():
        if revision.undone_by and revision.content != current.revisions[part].content:
            undone[revision.change].append(part)
    if any(parts != [COMMIT] for parts in undone.values()):
        # Any rollback also returns to an older commit, which says nothing against the newer one.
        undone = {change: parts for change, parts in undone.items() if parts != [COMMIT]}
    return [state for state in earlier if _shipped_any(state, undone)]


def _list_states_before(history: DeploymentHistory, state: State) -> list[State]:
    """Return the states that the content of its deployment replaced, oldest first.

    Deploying a release again without a change ships what its last effective deployment did.
    """
    change = state.after
    in_effect = {row.change for row in state.revisions.values() if row.part != COMMIT}
    shipped_in = max((row.state_id for row in in_effect if _repeats(change, row)), default=0)
    before = []
    for state_id, row in history.states.items():
        if state_id >= change.state_id:
            break
        if state_id < shipped_in or not _repeats(change, row.after):
            before.append(row)
    return before


def _shipped_any(state: State, undone: Mapping[DeployedChange, Sequence[int]]) -> bool:
    """Return whether its deployment is one of the undone changes, or only deployed one of them again."""
    own = state.after
    if own in undone:
        return True
    if any(row.change is own and row.part != COMMIT for row in state.revisions.values()):
        return False
    for change, parts in undone.items():
        for part in state.revisions.keys() & parts:
            has_part = _repeats(own, change) if part in SETTINGS else part in own.items
            if has_part and state.revisions[part].change is change:
                return True
    return False


def _repeats(change: DeployedChange, other: DeployedChange) -> bool:
    if change.ran_scripts and change.commit != other.commit:
        return False
    contents = [set(map(_get_content, row.items.values())) for row in (change, other)]
    return contents[0] == contents[1] and change.values == other.values


def _get_content(item: DeployedItem) -> tuple[str, str]:
    """A model server loads the URI, whatever the digest."""
    return item.digest, item.uri if item.kind == ArtifactKind.MODEL else ""
