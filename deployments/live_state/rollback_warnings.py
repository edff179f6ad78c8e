"""What a submitted rollback restores besides its versions, and what it cannot undo."""

from catalog.errors import DomainError
from deployments.live_state.crossed_migrations import find_crossed_migrations
from deployments.live_state.rollback import plan_named_rollback
from releases.history import DeploymentHistory
from releases.history.restorations import find_restored_request
from releases.history.rollback_plans import RollbackPlan
from releases.models import ChangeKind, ChangeRequest


def list_rollback_warnings(request: ChangeRequest) -> list[str]:
    plan = _load_plan(request)
    if plan is None:
        return []
    warnings = list(find_crossed_migrations(plan))
    if plan.changes_values and request.helm_values_id:
        warnings.append(f"The Helm values return to those of {plan.state.after.label}.")
    return warnings


def list_crossed_migrations(request: ChangeRequest) -> list[str]:
    plan = _load_plan(request)
    return list(find_crossed_migrations(plan)) if plan else []


def _load_plan(request: ChangeRequest) -> RollbackPlan | None:
    restored = find_restored_request(request) if request.kind == ChangeKind.ROLLBACK else None
    if restored is None:
        return None
    history = DeploymentHistory.load(request.environment_id, before=request.pk)
    try:
        return plan_named_rollback(history, restored.label)
    except DomainError:  # the state can no longer be restored
        return None
