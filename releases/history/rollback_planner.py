"""Choose the state that a rollback restores. People, alerts, trains and drift all use ``plan_rollback``."""

from collections.abc import Collection, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import replace

from catalog.errors import InvalidState
from releases.history.restorations import Restoration, may_have_diverged
from releases.history.rollback_plans import RollbackPlan, build_plan, is_state_quarantined
from releases.history.stored_changes import DeployedChange
from releases.history.timeline import COMMIT, SETTINGS, DeploymentHistory, State, get_digests
from releases.models import AttemptOutcome, ChangeKind, Release
from releases.quarantine.lookup import load_release_versions


def plan_rollback(
    history: DeploymentHistory,
    *,
    to: State | Release | None = None,
    only: DeployedChange | None = None,
    redeploy: Collection[int] | None = None,
) -> RollbackPlan | None:
    """Return the plan, or None if there is nothing to restore. Planning writes nothing.

    By default, it restores the newest good state before the latest change or attempt that is not undone.

    Args:
        to: restore this state, or only this release, even if it was rolled back.
        only: undo this change or attempt, and leave everything else as it is.
        redeploy: apply the deployed versions of these artifacts again.

    Raises:
        InvalidState: a deployment without a release may have replaced ``only``.
    """
    current = history.current
    if current is None:
        return None
    if redeploy is not None:
        required = current.sources.keys() & redeploy
        return build_plan(history, current, required, keep_values=True) if required else None
    if isinstance(to, Release):
        return _plan_release(history, current, to) or _plan_completed_release(history, current, to)
    if to is not None:
        return _plan_state(history, _find_good_equivalent(history, to))
    plans = _iter_isolated_plans(history, only) if only else _iter_default_plans(history)
    return next(
        (plan for plan in plans if not (plan.is_quarantined or plan.has_deleted_model)), None
    )


def find_next_to_undo(
    history: DeploymentHistory, artifact_id: int | None = None
) -> DeployedChange | None:
    """Return the latest change or attempt that may be in effect, optionally for one artifact.

    A change that only added artifacts cannot be undone. It counts only while it is the latest.
    """
    parts = list(history.stacks) if artifact_id is None else [artifact_id]
    candidates = [
        history.stacks[part][-1].change for part in parts if len(history.stacks[part]) > 1
    ]
    last = history.last_change(parts)
    if last and last.kind != ChangeKind.ROLLBACK:
        candidates.append(last)
    attempts = [row for row in history.open_attempts if row.kind != ChangeKind.ROLLBACK]
    if artifact_id is not None:
        attempts = [row for row in attempts if artifact_id in _get_attempted(history, row)]
    return max([*candidates, *attempts], key=lambda change: change.state_id, default=None)


def _iter_default_plans(history: DeploymentHistory) -> Iterator[RollbackPlan]:
    change = find_next_to_undo(history)
    for attempt in history.open_attempts[-1:]:
        is_latest = change is None or attempt.state_id > change.state_id
        if is_latest and attempt.kind == ChangeKind.ROLLBACK:
            change = attempt
            yield from _repeat_rollback(history, attempt)
    if change is None and not history.has_unregistered:
        return
    for state in _iter_states_before(history, None if history.has_unregistered else change):
        if not state.is_good() or is_state_quarantined(history, state):
            continue
        plan = _plan_state(history, state)
        if plan is None or plan.rolled_back_by not in {None, change}:
            continue
        if history.has_open_attempts or not plan.is_redeployment:
            yield plan


def _repeat_rollback(history: DeploymentHistory, failed: DeployedChange) -> Iterator[RollbackPlan]:
    state = history.get_restored_state(failed)
    if state is None or not state.is_good({*failed.items, *SETTINGS}):
        return
    if required := state.sources.keys() & {*failed.items, *_get_all_attempted(history)}:
        yield replace(build_plan(history, state, required), undoes=failed.undoes)


def _iter_isolated_plans(
    history: DeploymentHistory, change: DeployedChange
) -> Iterator[RollbackPlan]:
    if change.succeeded and history.has_unregistered:
        raise InvalidState(
            f"Cannot roll back only {change.label}, because a version without a release was "
            "deployed after it. Roll back the whole environment first."
        )
    parts = _get_replaced(history, change) if change.succeeded else _get_attempted(history, change)
    for state in _iter_states_before(history, change):
        if not state.is_good(parts) or parts.isdisjoint(state.revisions):
            continue
        plan = _plan_parts(history, state, parts)
        if plan is None or plan.changed - parts - {COMMIT}:
            continue
        if not (change.succeeded and plan.is_redeployment):
            yield replace(plan, undoes=change.number)


def _iter_states_before(
    history: DeploymentHistory, change: DeployedChange | None
) -> Iterator[State]:
    """Yield them newest first. An attempt left no state, so the current one is before it.

    Args:
        change: None for a deployment without a release.
    """
    if change is None or not change.succeeded:
        yield from reversed(history.states.values())
        return
    ids = [history.stacks[part][-1].change.state_id for part in _get_replaced(history, change)]
    if not ids and history.open_attempts:
        ids = [change.state_id]
    for state_id, state in reversed(history.states.items()):
        if state_id < min(ids, default=0):
            yield state


def _get_replaced(history: DeploymentHistory, change: DeployedChange) -> set[int]:
    """Return the parts that the change replaced, and that still have its content."""
    stacks = history.stacks.items()
    return {part for part, stack in stacks if len(stack) > 1 and change.completes(stack[-1].change)}


def _get_attempted(history: DeploymentHistory, attempt: DeployedChange) -> set[int]:
    """Return the parts to apply again because of an open attempt."""
    changed = history.changes(get_digests(attempt))
    is_latest = attempt.state_id > next(reversed(history.states), 0)
    if attempt.outcome == AttemptOutcome.RESTORED:
        return changed
    return history.get_uncertain(attempt) | (changed if is_latest else set())


def _get_all_attempted(history: DeploymentHistory) -> set[int]:
    parts = {part for row in history.open_attempts for part in _get_attempted(history, row)}
    return parts.union(history.current_items) if history.has_unregistered else parts


def _plan_state(history: DeploymentHistory, state: State) -> RollbackPlan | None:
    """Restore everything that differs from the state, or may differ."""
    differing = {
        part for part, row in state.revisions.items() if row is not history.stacks[part][-1]
    }
    plan = _plan_parts(history, state, differing | _get_all_attempted(history))
    return plan and replace(plan, undoes=_find_latest_undone(plan, history.open_attempts))


def _plan_parts(
    history: DeploymentHistory, state: State, parts: AbstractSet[int]
) -> RollbackPlan | None:
    """The values and the commit are restored with the release that last ran with them."""
    required = state.sources.keys() & parts
    if not required or parts & SETTINGS:
        required |= state.sources.keys() & state.after.items or state.sources.keys()
    return build_plan(history, state, required) if required else None


def _find_latest_undone(plan: Restoration, attempts: Collection[DeployedChange]) -> int | None:
    changes = [*attempts, *(revision.change for revision in plan.undone)]
    if plan.rolled_back_by:
        changes.append(plan.rolled_back_by)
    return max(changes, key=lambda change: change.state_id).number if changes else None


def _find_good_equivalent(history: DeploymentHistory, state: State) -> State:
    """A state that was rolled back is good again once it has been deployed again."""
    identity = state.identity
    for other in reversed(history.states.values()):
        if other.is_good() and other.identity == identity:
            return other
    return state


def _plan_completed_release(
    history: DeploymentHistory, current: State, base: Release
) -> RollbackPlan | None:
    """Restore a release that ran only with an added chart, as it last did."""
    changes = (state.after for state in reversed(history.states.values()))
    last = next((change for change in changes if change.base_id == base.pk), None)
    return (
        _plan_release(history, current, Release.objects.get(pk=last.release_id)) if last else None
    )


def _plan_release(
    history: DeploymentHistory, current: State, release: Release
) -> RollbackPlan | None:
    """Restore the release with the values and the commit of the best state that had it."""
    versions = load_release_versions(release.pk)
    artifact_ids = {version.artifact_id for version in versions}
    options = []
    for state in reversed(history.states.values()):
        if state.after.has_content_of(release.pk, release.content_digest):
            own = state.sources.keys() & state.after.items
            options.append(Restoration(history, state, frozenset(own)))
        elif state.after.number == release.restores_id:
            options.append(
                Restoration(history, state, frozenset(state.sources.keys() & artifact_ids))
            )
    if not options:
        return None
    commits = {version.artifact_id: version.commit for version in versions}
    exact = [
        option
        for option in options
        if all(item.commit == commits[pk] for pk, item in option.items.items())
    ]
    chosen = _choose_option(exact or options, current)
    after = chosen.state.after
    has_retired = bool(artifact_ids & chosen.state.retired)
    state = current if _is_repair(chosen, current) else chosen.state
    plan = RollbackPlan(
        history,
        state,
        chosen.artifact_ids,
        name=release.version,
        release_id=None if has_retired and chosen.artifact_ids else release.pk,
        values=(after.values or "") if history.has_values else None,
        commit=after.commit if exact and after.ran_scripts else "",
    )
    running = [history.running] if history.running else []
    return replace(plan, undoes=_find_latest_undone(plan, running))


def _choose_option(options: list[Restoration], current: State) -> Restoration:
    """After a failure, the deployed release means the current state. Otherwise, prefer an earlier one."""
    newest = options[0]
    if newest.history.has_open_attempts and _is_deployed(newest, current):
        return newest
    good = [option for option in options if not option.rolled_back_by]
    earlier = [option for option in good if not option.is_redeployment]
    return (earlier or good or options)[0]


def _is_deployed(option: Restoration, current: State) -> bool:
    return option.items.items() <= current.items.items() and not option.changed - {COMMIT}


def _is_repair(option: Restoration, current: State) -> bool:
    """Return whether it deploys the current versions again because something else may be running."""
    return _is_deployed(option, current) and may_have_diverged(option.history)
