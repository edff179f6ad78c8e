"""Stored clearance of a request that has started and waits for a person or a pipeline to deploy it.

Such a request keeps ``held_by`` and ``check_again_at`` up to date, like an open one. The verdict and the
request's page read them; nothing is ever deployed because of them.
"""

from audit.recording.record import record
from catalog.models import get_system_user
from releases.audit_events import ReleaseEvent
from releases.clearance.check import Clearance, check_clearance
from releases.clearance.late_risks import store_late_risks
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import get_unaccepted_risk, has_lost_approvals, replace_reasons


def store_clearance(change_request: ChangeRequest, clearance: Clearance) -> None:
    """Store the result on a locked request, with the time at which to check again."""
    replace_reasons(change_request, Effect.WAIT, clearance.causes)
    if clearance.evaluation:
        change_request.check_again_at = clearance.evaluation.next_check_at
    change_request.save(update_fields=["reasons", "held_by", "check_again_at"])


def refresh_clearance(change_request: ChangeRequest) -> None:
    """Check a locked request again if it waits for its deployer; do nothing for any other."""
    if not change_request.awaits_deployer:
        return
    clearance, before = check_clearance(change_request), get_unaccepted_risk(change_request)
    had_lost_approvals = has_lost_approvals(change_request)
    is_promotion = change_request.kind == ChangeKind.PROMOTION
    if clearance.evaluation and is_promotion and not clearance.report_only:
        store_late_risks(change_request, clearance.evaluation)
    store_clearance(change_request, clearance)
    if (reason := get_unaccepted_risk(change_request)) and reason != before:
        record(ReleaseEvent.RISKS_UNACCEPTED, subject=change_request, by=get_system_user())
    if has_lost_approvals(change_request) and not had_lost_approvals:
        record(ReleaseEvent.APPROVALS_LOST, subject=change_request, by=get_system_user())
