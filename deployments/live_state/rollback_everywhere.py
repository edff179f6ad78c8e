"""Roll back a bad release in the other production environments that run it, each under its own policy."""

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from catalog.errors import DomainError
from catalog.models import Environment, Tier, User
from deployments.live_state.rollback import find_repeated_rollback, submit_plan
from releases.history import DeployedChange, DeploymentHistory
from releases.history.restorations import Restoration, load_restoration
from releases.history.rollback_planner import find_next_to_undo, plan_rollback
from releases.history.rollback_plans import RollbackPlan, is_state_quarantined
from releases.history.rollbacks_elsewhere import is_same_build
from releases.history.stored_changes import DeployedItem
from releases.history.timeline import COMMIT, SETTINGS
from releases.models import ChangeKind, ChangeRequest


class OtherRollback(NamedTuple):
    """An environment that may run the bad content. Without a plan, it has no state to return to."""

    environment: Environment
    plan: RollbackPlan | None

    @property
    def key(self) -> str:
        """Identifies it in a form."""
        return f"{self.environment.name}:{self.plan.key if self.plan else ''}"


class OtherResult(NamedTuple):
    environment: str
    change_request: int | None = None
    error: str = ""


class _BadContent(NamedTuple):
    items: Sequence[DeployedItem]
    commits: Collection[str]
    """Those of changes that replaced no artifact."""

    def includes(self, item: DeployedItem) -> bool:
        return any(is_same_build(item, bad) for bad in self.items)


def plan_other_rollbacks(environment: Environment, restoration: Restoration) -> list[OtherRollback]:
    """Return the plans that remove elsewhere what this rollback removes here."""
    if environment.tier != Tier.PRODUCTION:
        return []
    bad, found = _find_bad_content(restoration), []
    others = environment.project.environments.in_use().filter(tier=Tier.PRODUCTION)
    for other in others.exclude(pk=environment.pk).order_by("position"):
        history = DeploymentHistory.load(other.pk)
        if change := _find_bad_change(history, bad):
            plans = (plan for plan in _iter_plans(history, change) if plan and _removes(plan, bad))
            found.append(OtherRollback(other, next(plans, None)))
    return found


def find_remaining(rollback: ChangeRequest) -> list[OtherRollback]:
    """Return the other production environments that still have what a requested rollback undoes."""
    restoration = load_restoration(rollback)
    return plan_other_rollbacks(rollback.environment, restoration) if restoration else []


def find_incomplete_rollback(environment: Environment) -> ChangeRequest | None:
    """Return the environment's last deployment, if it undid content that another one still has."""
    history = DeploymentHistory.load(environment.pk)
    if history.current is None or history.has_open_attempts:
        return None
    last = history.current.after
    if last.kind != ChangeKind.ROLLBACK:
        return None
    rollback = ChangeRequest.objects.get(pk=last.number)
    return rollback if find_remaining(rollback) else None


def roll_back_elsewhere(rollback: ChangeRequest, *, reason: str, by: User) -> list[OtherResult]:
    return [submit_other_rollback(row, reason=reason, by=by) for row in find_remaining(rollback)]


def submit_other_rollback(
    other: OtherRollback, *, reason: str, risks: Collection[str] | None = None, by: User
) -> OtherResult:
    """A refusal in one environment must not prevent the rollback in another, so it is returned."""
    name = other.environment.name
    if other.plan is None:
        return OtherResult(name, error="It has no earlier good state without this content.")
    try:
        request = submit_plan(other.plan, other.environment, reason=reason, risks=risks, by=by)
    except DomainError as error:
        existing = find_repeated_rollback(error)
        return (
            OtherResult(name, existing.pk) if existing else OtherResult(name, error=error.message)
        )
    return OtherResult(name, request.pk)


def _find_bad_content(restoration: Restoration) -> _BadContent:
    undone = restoration.undone
    items = [row.change.items[row.part] for row in undone if row.part not in SETTINGS]
    for attempt in restoration.history.open_attempts:
        if attempt.kind != ChangeKind.ROLLBACK:
            items += attempt.items.values()
    good = restoration.state.items.values()
    items = [item for item in items if not any(is_same_build(item, row) for row in good)]
    # Any rollback also returns to an older commit, which says nothing against the newer one.
    return _BadContent(
        items, () if items else {row.content for row in undone if row.part == COMMIT}
    )


def _find_bad_change(history: DeploymentHistory, bad: _BadContent) -> DeployedChange | None:
    """Return the latest change or attempt whose bad content may still run."""
    changes = [attempt for attempt, item in history.uncertain_items if bad.includes(item)]
    for pk, item in history.current_items.items():
        if bad.includes(item):
            changes.append(history.stacks[pk][-1].change)
    if history.current and history.current.after.commit in bad.commits:
        changes.append(history.current.after)
    return max(changes, key=lambda change: change.state_id, default=None)


def _iter_plans(
    history: DeploymentHistory, change: DeployedChange
) -> Iterator[RollbackPlan | None]:
    """Yield the smallest step first: one that keeps later changes of other artifacts."""
    is_latest = history.has_unregistered or change is find_next_to_undo(history)
    yield plan_rollback(history, only=None if is_latest else change)
    for state in reversed(history.states.values()):
        if state.is_good() and not is_state_quarantined(history, state):
            yield plan_rollback(history, to=state)


def _removes(plan: RollbackPlan, bad: _BadContent) -> bool:
    """An artifact without an earlier version stays, as in any rollback."""
    if plan.is_quarantined or plan.has_deleted_model or plan.state.after.commit in bad.commits:
        return False
    result = {**plan.history.current_items, **plan.items}
    return plan.undoes is not None and not any(
        bad.includes(result[pk]) for pk in plan.state.sources
    )
