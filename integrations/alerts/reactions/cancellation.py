"""Cancel a reaction that has not started. Called inside an action that has locked the alert."""

from catalog.models import get_system_user
from integrations.alerts.models import Signal
from models_registry.actions.withdraw_retraining import withdraw_locked_retraining
from models_registry.retraining.rules import lock_retraining_request
from models_registry.states import RetrainingState
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.models import ChangeKind, ChangeRequest
from releases.states import OPEN_STATES, ChangeRequestState, ChangeRequestTransition
from releases.workflow.transitions import apply_transition


def _lock_request(number: int) -> ChangeRequest:
    """Follow a model's request to the one that replaced it after another chart or image was deployed."""
    request = lock_change_request(number)
    if request.state != ChangeRequestState.SUPERSEDED or request.kind != ChangeKind.PROMOTION:
        return request
    renewed = ChangeRequest.objects.open().filter(
        environment=request.environment_id,
        requested_by=request.requested_by_id,
        release__base=request.release.base_id or request.release_id,
        auto_promotion=None,
    )
    successor = renewed.values_list("number", flat=True).first()
    return lock_change_request(successor) if successor else request


def cancel_reaction(alert: Signal, *, reason: str) -> None:
    """Withdraw the alert's rollback or retraining request, unless another open alert shares it.

    The caller saves the alert.
    """
    others = Signal.objects.open().exclude(pk=alert.pk)
    if alert.change_request_id is not None:
        rollback = _lock_request(alert.change_request_id)
        is_shared = others.filter(
            change_request__in=[alert.change_request_id, rollback.pk]
        ).exists()
        if rollback.state in OPEN_STATES and not is_shared:
            private = {"comment": reason}
            apply_transition(
                rollback,
                ChangeRequestTransition.WITHDRAW,
                ReleaseEvent.WITHDRAWN,
                by=get_system_user(),
                private=private,
            )
            alert.consequence = f"{rollback.label} was withdrawn. {reason}"
    if alert.retraining_id is not None:
        retraining = lock_retraining_request(alert.retraining_id)
        is_waiting = retraining.state == RetrainingState.REQUESTED and retraining.called_at is None
        if is_waiting and not others.filter(retraining=retraining).exists():
            withdraw_locked_retraining(retraining, comment=reason, by=get_system_user())
            alert.consequence = f"{retraining.label} was withdrawn. {reason}"
