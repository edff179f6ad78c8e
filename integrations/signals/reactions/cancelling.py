"""Cancel a reaction that has not started. Called inside an action that has locked the alert."""

from catalog.models import the_portal
from integrations.signals.models import Signal
from models_registry.actions.withdraw_retraining import withdraw_locked_retraining
from models_registry.retraining_rules import locked_request
from models_registry.states import RetrainingState
from releases.audit_events import ReleaseEvent
from releases.locking import lock_change_request
from releases.progress import move
from releases.states import OPEN, Verb


def cancel_reaction(alert: Signal, *, reason: str) -> None:
    """Withdraw the alert's rollback or retraining request, unless another open alert shares it.

    The caller saves the alert.
    """
    others = Signal.objects.open().exclude(pk=alert.pk)
    if alert.change_request_id is not None:
        rollback = lock_change_request(alert.change_request_id)
        if rollback.state in OPEN and not others.filter(change_request=rollback).exists():
            private = {"comment": reason}
            move(rollback, Verb.WITHDRAW, ReleaseEvent.WITHDRAWN, by=the_portal(), private=private)
            alert.consequence = f"{rollback.label} was withdrawn. {reason}"
    if alert.retraining_id is not None:
        retraining = locked_request(alert.retraining_id)
        is_waiting = retraining.state == RetrainingState.REQUESTED and retraining.called_at is None
        if is_waiting and not others.filter(retraining=retraining).exists():
            withdraw_locked_retraining(retraining, comment=reason, by=the_portal())
            alert.consequence = f"{retraining.label} was withdrawn. {reason}"
