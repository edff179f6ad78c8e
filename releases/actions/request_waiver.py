"""Ask the users who may waive a gate to do so."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_reason
from catalog.errors import AlreadyExists, InvalidInput, InvalidState
from catalog.models import User
from common.governance import Safeguard, governed
from releases.actions.waive import get_blocking_findings
from releases.approvals.waiver_reviewers import (
    can_grant_waiver,
    get_users_who_may_waive,
    require_may_request_waiver,
)
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.evaluation.model_owners import include_model_owners
from releases.models import WaiverRequest
from releases.states import REEVALUATED_STATES
from releases.workflow.apply_evaluation import apply_evaluation


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def request_waiver(number: int, *, gate: str, reason: str, by: User) -> WaiverRequest:
    """Request a waiver of a blocking gate. The gate blocks until a user waives it with ``waive_gate``.

    Raises:
        NotPermitted: ``by`` did not contribute to the change and may not submit changes here.
        InvalidInput: the gate is not blocking or cannot be waived, or the reason is missing.
        AlreadyExists: a waiver of this gate is already requested.
        InvalidState: the request has started or ended, or no other user could grant the waiver.
    """
    change_request = lock_change_request(number)
    environment = change_request.environment
    require_may_request_waiver(change_request, by)
    clean_reason = check_reason(
        reason, required_message="Enter why the change cannot wait until the gate passes."
    )
    if change_request.state not in REEVALUATED_STATES:
        raise InvalidState(
            f"Cannot request a waiver for {change_request.label} because it has already started "
            "or ended."
        )
    evaluation = evaluate(ChangeContext(change_request))
    findings = get_blocking_findings(evaluation, gate, None)
    if all(finding.is_passing for finding in findings):
        raise InvalidInput.for_field("gate", f"The gate {gate} is already waived.")
    if pending := change_request.waiver_requests.filter(gate=gate, state="pending").first():
        raise AlreadyExists(
            f"A waiver of the gate {gate} is already requested for {change_request.label}.",
            extra={"waiver_request": pending.pk},
        )
    users = list(get_users_who_may_waive(environment.pk))
    involvement = include_model_owners(evaluation.involvement, findings)
    excluded = [
        user.pk for user in users if user == by or not can_grant_waiver(user, gate, involvement)
    ]
    if len(excluded) == len(users):
        authors = ", or only as a commit author" if involvement.cross_reviewers else ""
        raise InvalidState(
            f"No other user can waive the gate {gate} in {environment.name}. Ask a project "
            "administrator to give a role that may waive gates, such as Security, to a user who is not "
            f"involved in this change{authors}."
        )
    request = WaiverRequest.objects.create(
        change_request=change_request,
        gate=gate,
        reason=clean_reason,
        requested_by=by,
        excluded_ids=excluded,
    )
    # Reviewers see the stored gate results, which may be older than this evaluation.
    apply_evaluation(change_request, by=by, why="a waiver was requested", evaluation=evaluation)
    record(
        ReleaseEvent.WAIVER_REQUESTED,
        subject=change_request,
        by=by,
        private={"reason": clean_reason},
        waiver_request=request.pk,
        gate=gate,
    )
    return request
