"""State transitions of a change request, each recorded with its audit event.

These are not actions: an action or the deployment worker calls them in its own transaction, with
the row locked.
"""

from collections.abc import Sequence
from typing import Any, Final

from django.utils import timezone

from audit.recording.record import AuditEventReceipt, record
from catalog.models import User
from releases.approvals.emergency_reviews import open_emergency_review
from releases.audit_events import ReleaseEvent
from releases.changes.pinning import pin_environment
from releases.contents.earlier_requests import ADVERSE_OUTCOME_STATES
from releases.history import DeploymentHistory
from releases.history.shipped import find_rolled_back_states, trace_shipped_artifacts
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Effect
from releases.reasons.stored import REASON_FIELDS, get_reasons, set_reasons
from releases.records.writing import write_record
from releases.states import FINAL_STATES, OPEN_STATES, ChangeRequestTransition
from releases.workflow.risks import refresh_other_production_requests, refresh_related_risks

_CLEARED_FIELDS: Final = (*REASON_FIELDS, "waiting_for", "held_until", "check_again_at")


def apply_transition(
    change_request: ChangeRequest,
    transition: ChangeRequestTransition,
    event: ReleaseEvent,
    *,
    by: User,
    outcome: str = "success",
    private: dict[str, str] | None = None,
    changed: Sequence[str] | None = None,
    save: bool = True,
    **data: Any,
) -> AuditEventReceipt:
    """Apply one transition and record it.

    Args:
        changed: the fields that the caller has changed. By default, all are saved.
        save: False if the caller saves the request before anything queries its state.

    Raises:
        IllegalTransition: the transition is not allowed in the current state.
    """
    before = change_request.state
    after = change_request.next_state(transition)
    if before in OPEN_STATES and after not in OPEN_STATES:
        write_record(change_request)
    change_request.state, change_request.state_since = after, timezone.now()
    if change_request.state in FINAL_STATES:
        is_reviewed_later = change_request.is_reviewed_afterward
        set_reasons(
            change_request, get_reasons(change_request, Effect.RISK) if is_reviewed_later else ()
        )
        change_request.waiting_for = []
        change_request.notices = []
        change_request.held_until = None
        change_request.check_again_at = None
    if change_request.state in ADVERSE_OUTCOME_STATES:
        refresh_related_risks(change_request)
    if _may_undo_content(change_request, transition):
        refresh_other_production_requests(change_request)
    if save and changed is None:
        change_request.save()
    elif save and changed is not None:
        cleared = _CLEARED_FIELDS if change_request.is_final else ()
        change_request.save(update_fields=["state", "state_since", *changed, *cleared])
    if change_request.report_only and change_request.is_report_only:
        data["report_only"] = True
    return record(
        event,
        subject=change_request,
        by=by,
        outcome=outcome,
        private=private,
        before=before,
        after=str(change_request.state),
        **data,
    )


def _may_undo_content(change_request: ChangeRequest, transition: ChangeRequestTransition) -> bool:
    if change_request.kind == ChangeKind.ROLLBACK:
        return transition == ChangeRequestTransition.APPROVE or change_request.is_final
    return transition in {ChangeRequestTransition.FAIL, ChangeRequestTransition.GIVE_UP}


def mark_deploying(change_request: ChangeRequest, *, by: User) -> None:
    change_request.check_again_at = None
    apply_transition(
        change_request,
        ChangeRequestTransition.START,
        ReleaseEvent.DEPLOYING,
        by=by,
        changed=["check_again_at"],
    )


def mark_verifying(change_request: ChangeRequest, *, by: User) -> None:
    apply_transition(
        change_request, ChangeRequestTransition.VERIFY, ReleaseEvent.VERIFYING, by=by, changed=()
    )


def mark_deployed(change_request: ChangeRequest, *, by: User, what: str) -> None:
    """Verifying → deployed. A rollback marks the requests it replaced as rolled back.

    Args:
        what: a description of what was verified, such as "2 workloads run the approved digests".
    """
    if change_request.kind == ChangeKind.ROLLBACK:
        _mark_rolled_back(change_request, by=by)
    change_request.deployed_at = timezone.now()
    apply_transition(
        change_request,
        ChangeRequestTransition.FINISH,
        ReleaseEvent.DEPLOYED,
        by=by,
        changed=["deployed_at"],
        environment=change_request.environment.name,
        release=change_request.release.version,
        content_digest=change_request.release.content_digest,
        what=f"{what} (report-only, without approval)" if change_request.report_only else what,
    )
    open_emergency_review(change_request, by=by)


def mark_failed(change_request: ChangeRequest, *, by: User, why: str) -> None:
    """Deploying or verifying → failed, with the error that the target reported."""
    apply_transition(
        change_request,
        ChangeRequestTransition.FAIL,
        ReleaseEvent.FAILED,
        by=by,
        outcome="failure",
        why=why,
    )
    _follow_up_failure(change_request, by=by)


def mark_aborted(change_request: ChangeRequest, *, by: User, why: str) -> None:
    """Deploying or verifying → aborted by freeze. The change itself did not fail."""
    apply_transition(
        change_request,
        ChangeRequestTransition.ABORT,
        ReleaseEvent.ABORTED,
        by=by,
        outcome="failure",
        why=why,
    )
    _follow_up_failure(change_request, by=by)


def mark_errored(change_request: ChangeRequest, *, by: User, why: str) -> None:
    """Deploying or verifying → errored: the result is unknown."""
    apply_transition(
        change_request,
        ChangeRequestTransition.GIVE_UP,
        ReleaseEvent.ERRORED,
        by=by,
        outcome="error",
        why=why,
    )
    _follow_up_failure(change_request, by=by)


def _follow_up_failure(change_request: ChangeRequest, *, by: User) -> None:
    """A failed rollback pins too, because waiting promotions usually include what it should undo."""
    if change_request.undoes_id and not change_request.report_only:
        pin_environment(change_request, by=by)
    open_emergency_review(change_request, by=by)


def _mark_rolled_back(change_request: ChangeRequest, *, by: User) -> None:
    """Mark the replaced requests. Redeploying the same content rolls nothing back.

    A request stays deployed, with a notice, while an artifact that it shipped still runs.
    """
    history = DeploymentHistory.load(change_request.environment_id)
    states = {state.after.number: state for state in find_rolled_back_states(history)}
    undoes_something = change_request.takes_back_id or change_request.undoes_id or states
    if undoes_something and not change_request.report_only:
        pin_environment(change_request, by=by)
    replaced = ChangeRequest.objects.filter(pk__in=states, state="deployed").order_by("number")
    for request in replaced.select_for_update(of=("self",), no_key=True):
        running = trace_shipped_artifacts(history, states[request.pk]).running
        if names := sorted(running.values()):
            notice = f"{change_request.label} rolled back only a part of this change."
            request.notices = [f"{notice} It did not roll back {', '.join(names)}."]
            request.partly_rolled_back = True
            request.save(update_fields=["notices", "partly_rolled_back"])
            continue
        apply_transition(
            request,
            ChangeRequestTransition.ROLL_BACK,
            ReleaseEvent.ROLLED_BACK,
            by=by,
            by_request=change_request.label,
        )
