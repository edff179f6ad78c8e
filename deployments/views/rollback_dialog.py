"""The contents of an environment's rollback dialog."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import Final, NamedTuple

from catalog.errors import DomainError
from catalog.models import ArtifactKind
from common.text_lists import join_first
from deployments.live_state.rollback import plan_named_rollback
from releases.changes.list_rows import get_change_request_url
from releases.history import DeployedChange, DeploymentHistory
from releases.history.restorations import Restoration
from releases.history.rollback_planner import plan_rollback
from releases.history.rollback_plans import RollbackPlan, is_state_quarantined
from releases.history.stored_changes import DeployedItem
from releases.history.timeline import State
from releases.models import AttemptOutcome
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.guarded_paths import find_rollback_warnings

MAX_CHOICES: Final = 10


class StateChoice(NamedTuple):
    after: DeployedChange
    is_good: bool
    other_versions: str
    """Those that it has from earlier releases."""


@dataclass
class RollbackDialog:
    """The selected plan, and the other states.

    Attributes:
        to: the request whose state the user chose; empty for the default.
        message: what became of the last attempt, or why there is no plan.
        effects: the name of each item, and what happens to it.
    """

    to: str
    plan: RollbackPlan | None = None
    message: str = ""
    attempt_url: str = ""
    effects: list[tuple[str, str]] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    choices: list[StateChoice] = field(default_factory=list)
    has_more: bool = False
    is_restored: bool = False
    """Whether the target has already returned to the planned state."""


def build_rollback_dialog(
    history: DeploymentHistory, policies: EffectivePolicy, *, executor: str, to: str, show_all: bool
) -> RollbackDialog:
    dialog = RollbackDialog(to)
    try:
        dialog.plan = plan_named_rollback(history, to) if to else plan_rollback(history)
    except DomainError as error:
        dialog.message = error.message
    if dialog.plan:
        dialog.effects = sorted(_describe_items(dialog.plan))
        dialog.effects += _describe_settings(dialog.plan, executor)
        _describe_plan(dialog, dialog.plan, policies)
    choices = _iter_choices(history, dialog.plan)
    dialog.choices = list(islice(choices, None if show_all else MAX_CHOICES))
    dialog.has_more = any(choices)
    return dialog


def can_restore(history: DeploymentHistory, state: State) -> bool:
    """The current state can be restored only after an attempt to change it."""
    if not state.sources or is_state_quarantined(history, state):
        return False
    return history.has_open_attempts or state.identity != (history.current or state).identity


def _iter_choices(history: DeploymentHistory, plan: RollbackPlan | None) -> Iterator[StateChoice]:
    listed = {plan.state.identity} if plan else set()
    for state in reversed(history.states.values()):
        if state.identity not in listed and can_restore(history, state):
            listed.add(state.identity)
            yield _build_choice(history, state)


def _build_choice(history: DeploymentHistory, state: State) -> StateChoice:
    rolled_back_by = Restoration(history, state, frozenset(state.sources)).rolled_back_by
    others = [item for pk, item in state.items.items() if pk not in state.after.items]
    names = sorted(f"{item.name} {item.label}" for item in others)
    return StateChoice(state.after, rolled_back_by is None, join_first(names))


def _describe_plan(dialog: RollbackDialog, plan: RollbackPlan, policies: EffectivePolicy) -> None:
    if plan.skipped:
        cause = ", because of a quarantine, a deleted model or an earlier rollback request"
        cause = "" if dialog.to else cause
        dialog.effects.append(("Skipped", f"{join_first(plan.skipped)}{cause}"))
    dialog.warnings = find_rollback_warnings(policies, plan)
    if plan.rolled_back_by:
        dialog.warnings.append(
            f"{plan.rolled_back_by.label} rolled this state back. Returning to it is a serious risk, "
            "and needs an approver if the policy has any."
        )
    if plan.history.has_unregistered:
        dialog.message = "A version without a release was deployed last."
    elif plan.history.open_attempts:
        _describe_attempts(dialog, plan)


def _describe_attempts(dialog: RollbackDialog, plan: RollbackPlan) -> None:
    attempts, latest = plan.history.open_attempts, (plan.history.current or plan.state).after
    is_unchanged = all(row.outcome == AttemptOutcome.RESTORED for row in attempts)
    dialog.is_restored = is_unchanged and plan.state is plan.history.current
    dialog.attempt_url = get_change_request_url(attempts[-1].number)
    last = f"{attempts[-1].label} ({attempts[-1].release_name})"
    if dialog.is_restored:
        dialog.message = (
            f"{last} failed, and the target has already restored its previous state. This rollback "
            f"deploys {plan.name} again. To go further back, choose another state."
        )
    elif plan.history.running:
        dialog.message = f"{last} is still deploying. The rollback starts after it has ended."
    elif plan.undone and latest.state_id > attempts[-1].state_id:
        dialog.warnings.append(
            f"This also undoes changes that succeeded. To undo only {last}, which did not, choose the "
            f"state {latest.release_name} ({latest.label})."
        )
    else:
        dialog.message = f"{last} did not succeed."


def _describe_items(plan: RollbackPlan) -> Iterator[tuple[str, str]]:
    history = plan.history
    current = history.current_items
    uncertain = {
        item.artifact_id: item
        for _, item in history.uncertain_items
        if item.artifact_id not in current or item.label != current[item.artifact_id].label
    }
    for pk, item in plan.items.items():
        yield item.name, _describe_item(plan, current[pk], uncertain.get(pk))
    for pk, item in {**uncertain, **current}.items():
        if pk not in plan.state.sources:
            label = item.label if pk in current else f"possibly {item.label}"
            yield item.name, f"stays at {label} (no earlier version to restore)"
    for pk in plan.state.after.items.keys() & history.retired:
        yield history.retired[pk].name, "stays retired"


def _describe_item(plan: RollbackPlan, current: DeployedItem, possible: DeployedItem | None) -> str:
    label, is_changed = plan.items[current.artifact_id].label, current.artifact_id in plan.changed
    if plan.history.has_unregistered:
        return f"unknown → {label}"
    if possible and possible.label != label:
        known = f"{current.label} or " if is_changed else ""
        return f"{known}possibly {possible.label} → {label}"
    if is_changed:
        return f"{current.label} → {label}"
    uri = plan.items[current.artifact_id].uri
    if current.uri != uri and current.kind != ArtifactKind.IMAGE:
        return f"{current.label} → {label} (same digest, but from {uri or 'no address'})"
    if current.label != label:
        return f"{current.label} → {label} (same digest)"
    return f"stays at {label}"


def _describe_settings(plan: RollbackPlan, executor: str) -> Iterator[tuple[str, str]]:
    attempts = [row for row in plan.history.open_attempts if row.outcome != AttemptOutcome.RESTORED]
    after = plan.state.after
    if plan.changes_values:
        yield "Helm values", f"return to those of {after.label}"
    items = plan.items.values()
    is_built = any(item.commit == plan.commit for item in items)
    if not (is_built or plan.must_name_commit(executor, items)):
        return
    if plan.commit and (plan.changes_commit or any(row.commit != plan.commit for row in attempts)):
        yield "Deployed commit", f"returns to {plan.commit[:8]}"
