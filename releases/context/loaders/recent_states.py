"""Find out when an environment last ran exactly what a rollback would leave there."""

from collections.abc import Mapping
from datetime import datetime

from releases.history.restorations import Restoration
from releases.history.timeline import COMMIT, State


def find_last_run(restoration: Restoration, commit: str, *, now: datetime) -> datetime | None:
    """Return until when the result ran as a good state under an enforced policy, if it ever did.

    Restoring only some artifacts can combine versions that never ran together.

    Args:
        commit: the one that the request names for its deployment job, if any.
    """
    history, restored = restoration.history, restoration.state
    if restoration.rolled_back_by:
        return None
    result = {part: history.current_digest(part) for part in history.stacks}
    result |= {part: restored.revisions[part].content for part in restoration.parts}
    replaced_at = now
    for state in reversed(history.states.values()):
        is_cleared = state.is_good() and not state.after.is_report_only
        if is_cleared and _is_result(state, restoration, result, commit or restored.after.commit):
            return replaced_at
        replaced_at = state.after.deployed_at
    return None


def _is_result(
    state: State, restoration: Restoration, result: Mapping[int, str | None], commit: str
) -> bool:
    """The first version of an artifact that was added later does not count: no rollback removes it."""
    if not restoration.artifact_ids <= state.sources.keys():
        return False
    stacks = restoration.history.stacks
    if any(len(stacks[part]) > 1 for part in stacks.keys() - state.revisions.keys()):
        return False
    if any(row.content != result[part] for part, row in state.revisions.items() if part != COMMIT):
        return False
    deployments = [state.after, *(state.sources[pk] for pk in restoration.artifact_ids)]
    return not state.after.ran_scripts or commit in {row.commit for row in deployments}
