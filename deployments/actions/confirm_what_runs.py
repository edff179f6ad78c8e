"""Confirm the live state after a database restore, so that deployments can resume."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.completeness.alarms import lift_alarm
from audit.completeness.models import Alarm, AlarmKind
from audit.record import record
from audit.the_log import TheLog
from catalog.errors import NotPermitted, WrongMoment
from catalog.models import User
from catalog.permissions import administers
from deployments import endings
from deployments.after_restore import consequences
from deployments.audit_events import DeploymentEvent
from deployments.models import Deployment
from models_registry.models import AliasOrderState
from releases.audit_events import ReleaseEvent
from releases.locking import lock_change_request
from releases.marking import mark_for_evaluation
from releases.progress import move
from releases.states import Verb

_UNKNOWN = "The outcome is unknown because the database was restored from a backup."
_OVERTAKEN = (
    "The request was submitted before the restored backup was taken, and has since been superseded."
)


@transaction.atomic(durable=True)
def confirm_what_runs(*, by: User) -> str:
    """Resume deployments, and withdraw change requests that have been superseded.

    Returns:
        A summary message.

    Raises:
        NotPermitted: the user is not an administrator.
        InvalidState: no restore is awaiting confirmation.
    """
    alarms = Alarm.objects.select_for_update().filter(kind=AlarmKind.RESTORED, lifted_at=None)
    is_restored = bool(alarms)
    if not administers(by):
        raise NotPermitted("Only administrators can confirm the live state after a restore.")
    if not is_restored:
        raise WrongMoment("No restore is awaiting confirmation of the live state.")
    impact = consequences()
    superseded = [change_request.number for change_request in impact.overtaken]
    impact.aliases.update(state=AliasOrderState.OVERTAKEN, ended_at=timezone.now())
    _give_up_unfinished()
    for number in superseded:
        _withdraw(number, by=by)
    summary = _in_words(superseded)
    record(
        DeploymentEvent.WHAT_RUNS_CONFIRMED,
        subject=TheLog(),
        by=by,
        what=summary,
        withdrawn=superseded,
    )
    lift_alarm(AlarmKind.RESTORED, "The live state was confirmed.")
    mark_for_evaluation(Q())
    return summary


def _give_up_unfinished() -> None:
    for pk in Deployment.objects.unfinished().order_by("pk").values_list("pk", flat=True):
        endings.give_up(Deployment.objects.lock_with_request(pk), why=_UNKNOWN)


def _withdraw(number: int, *, by: User) -> None:
    change_request = lock_change_request(number)
    private = {"comment": _OVERTAKEN}
    move(change_request, Verb.WITHDRAW, ReleaseEvent.WITHDRAWN, by=by, private=private)


def _in_words(superseded: list[int]) -> str:
    if not superseded:
        return "Deployments have resumed."
    labels = ", ".join(f"CR-{number}" for number in superseded)
    return f"Deployments have resumed. Superseded change requests were withdrawn: {labels}."
