"""Confirm the live state after a database restore, so that deployments can resume."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.integrity.alerts import resolve_integrity_alert
from audit.integrity.models import Alarm, IntegrityAlertKind
from audit.recording.log_subject import AuditLogSubject
from audit.recording.record import record
from catalog.errors import InvalidState, NotPermitted
from catalog.models import User
from catalog.permissions import is_administrator
from common.governance import Exemption, governed
from deployments.audit_events import DeploymentEvent
from deployments.lifecycle import transitions
from deployments.live_state.after_restore import get_restore_impact
from deployments.models import Deployment
from models_registry.models import AliasOrderState
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request, lock_change_requests
from releases.changes.reevaluation import mark_for_evaluation
from releases.states import ACTIVE_STATES, ChangeRequestTransition
from releases.workflow.transitions import apply_transition

_UNKNOWN_OUTCOME_MESSAGE = "The outcome is unknown because the database was restored from a backup."
_SUPERSEDED_MESSAGE = (
    "The request was submitted before the restored backup was taken, and has since been superseded."
)


@governed(Exemption.ADMINISTRATION)
@transaction.atomic(durable=True)
def confirm_live_state(*, by: User) -> str:
    """Resume deployments, and withdraw change requests that have been superseded.

    Returns:
        A summary message.

    Raises:
        NotPermitted: the user is not an administrator.
        InvalidState: no restore is awaiting confirmation.
    """
    alarms = Alarm.objects.select_for_update().filter(
        kind=IntegrityAlertKind.RESTORED, lifted_at=None
    )
    is_restored = bool(alarms)
    if not is_administrator(by):
        raise NotPermitted("Only administrators can resume deployments after a restore.")
    if not is_restored:
        raise InvalidState("Deployments are not paused for a restore.")
    lock_change_requests(Q(state__in=ACTIVE_STATES))
    impact = get_restore_impact()
    superseded = [change_request.number for change_request in impact.overtaken]
    impact.aliases.update(state=AliasOrderState.OVERTAKEN, ended_at=timezone.now())
    _mark_unfinished_errored()
    for number in superseded:
        _withdraw(number, by=by)
    summary = _format_summary(superseded)
    record(
        DeploymentEvent.LIVE_STATE_CONFIRMED,
        subject=AuditLogSubject(),
        by=by,
        what=summary,
        withdrawn=superseded,
    )
    resolve_integrity_alert(IntegrityAlertKind.RESTORED, "Deployments were resumed.")
    mark_for_evaluation(Q())
    return summary


def _mark_unfinished_errored() -> None:
    for pk in Deployment.objects.unfinished().order_by("pk").values_list("pk", flat=True):
        transitions.mark_errored(
            Deployment.objects.lock_with_request(pk), why=_UNKNOWN_OUTCOME_MESSAGE
        )


def _withdraw(number: int, *, by: User) -> None:
    change_request = lock_change_request(number)
    private = {"comment": _SUPERSEDED_MESSAGE}
    apply_transition(
        change_request,
        ChangeRequestTransition.WITHDRAW,
        ReleaseEvent.WITHDRAWN,
        by=by,
        private=private,
    )


def _format_summary(superseded: list[int]) -> str:
    if not superseded:
        return "Deployments have resumed."
    labels = ", ".join(f"CR-{number}" for number in superseded)
    return f"Deployments have resumed. Superseded change requests were withdrawn: {labels}."
