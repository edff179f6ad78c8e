"""Withdraw a change request before its deployment starts."""

from django.db import transaction

from catalog.models import User
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.changes.withdrawal import require_may_withdraw
from releases.errors import IllegalTransition
from releases.models import ChangeRequest
from releases.states import STARTED_STATES, ChangeRequestTransition
from releases.workflow.decisions import clean_comment
from releases.workflow.transitions import apply_transition


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def withdraw(number: int, *, comment: str = "", by: User) -> ChangeRequest:
    """Withdraw the change request.

    Raises:
        NotPermitted: another person's request needs ``deploy_to_environment``, and automation's
            ``handle_incidents``.
        IllegalTransition: the request has started or ended.
    """
    change_request = lock_change_request(number)
    require_may_withdraw(change_request, by)
    if change_request.state in STARTED_STATES:
        raise IllegalTransition(
            f"Cannot withdraw {change_request.label} because it is {change_request.state}. To end the "
            "deployment, select Stop and restore, or run gatehouse stop."
        )
    comment = clean_comment(comment)
    apply_transition(
        change_request,
        ChangeRequestTransition.WITHDRAW,
        ReleaseEvent.WITHDRAWN,
        by=by,
        private={"comment": comment},
    )
    return change_request
