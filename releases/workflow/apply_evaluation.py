"""Apply an evaluation to its change request: gate results, statement, invalidated approvals and state.

Runs in the caller's transaction, with the row locked. If nothing changed, no event is recorded, so
periodic re-evaluation does not fill the audit log.
"""

from collections.abc import Mapping
from copy import copy
from typing import Any, Final

from audit.recording.record import record
from catalog.models import User, UserKind
from catalog.workers.enqueue import enqueue_task
from releases.audit_events import ReleaseEvent
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest
from releases.reasons import Blocker
from releases.reasons.reason import Actor
from releases.states import ChangeRequestState
from releases.workflow.advancing import (
    advance_from_checking,
    advance_from_current_state,
    is_state_current,
    return_to_checking,
)
from releases.workflow.approval_upkeep import complete_legacy_approvals, invalidate_approvals
from releases.workflow.assignees import find_assignees
from releases.workflow.evaluation_storage import store_evaluation
from releases.workflow.risks import has_outdated_risks, store_overtaking

PREPARE_CARD_TASK: Final = "releases.prepare_card"
RENEW_REQUEST_TASK: Final = "releases.renew_automatic_request"


def apply_evaluation(
    change_request: ChangeRequest,
    *,
    by: User,
    why: str,
    evaluation: ChangeRequestEvaluation | None = None,
) -> ChangeRequestEvaluation:
    """Evaluate the change request and store the result.

    Args:
        change_request: locked and saved by the caller; neither started nor ended.
        by: the user who caused the evaluation; the system account in sweeps.
        why: the cause as a clause, such as "new evidence arrived".
        evaluation: an evaluation made since the row was locked, to avoid repeating it.
    """
    # An approval or a clearance check passes its own evaluation. It adds no warning, but a new input may.
    has_new_input = evaluation is None
    evaluation = evaluation or evaluate(ChangeContext(change_request))
    evaluation.context.check_is_current()
    before = copy(change_request)
    is_current = is_state_current(change_request, evaluation)
    finds_risks = has_new_input or not is_current or has_outdated_risks(evaluation)
    invalidate_approvals(change_request, evaluation, by=by)
    complete_legacy_approvals(evaluation)
    if not is_current:
        return_to_checking(change_request, evaluation, by=by, why=why)
    store_evaluation(change_request, evaluation, finds_risks=finds_risks)
    _record_news(change_request, before, evaluation, by=by)
    advance = advance_from_current_state if is_current else advance_from_checking
    advance(change_request, evaluation, by=by)
    change_request.assignees = find_assignees(evaluation)
    _save_changes(change_request, vars(before))
    _prepare_blocking_cards(evaluation)
    _renew_if_outdated(change_request, evaluation)
    if finds_risks:
        store_overtaking(change_request)
    evaluation.context.expire()
    return evaluation


def _record_news(
    change_request: ChangeRequest,
    before: ChangeRequest,
    evaluation: ChangeRequestEvaluation,
    *,
    by: User,
) -> None:
    """Record what people must hear about, although no transition says it."""
    is_awaited = change_request.state == ChangeRequestState.AWAITING_APPROVAL
    if is_awaited and set(change_request.waiting_for) - set(before.waiting_for):
        record(ReleaseEvent.APPROVERS_ADDED, subject=change_request, by=by)
    if change_request.goes_back and not before.goes_back:
        _record_downgrade(change_request, evaluation, by=by)


def _prepare_blocking_cards(evaluation: ChangeRequestEvaluation) -> None:
    for blocker in evaluation.blockers:
        version_id = blocker.params.get("artifact_version")
        if version_id and blocker.actor in {Actor.CARD_AUTHOR, Actor.CARD_REVIEWER}:
            enqueue_task(PREPARE_CARD_TASK, version_id)


def _renew_if_outdated(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> None:
    is_outdated = any(row.code == Blocker.OUTDATED_ADDITIONS for row in evaluation.blockers)
    if is_outdated and change_request.requested_by.kind == UserKind.SYSTEM:
        enqueue_task(RENEW_REQUEST_TASK, change_request.number)


def _save_changes(change_request: ChangeRequest, saved: Mapping[str, Any]) -> None:
    """Naming an unchanged state, statement or policy would fire the trigger that requires an audit event."""
    names = (field.attname for field in ChangeRequest._meta.concrete_fields)
    current = vars(change_request)
    change_request.save(
        update_fields=[name for name in names if current.get(name) != saved.get(name)]
    )


def _record_downgrade(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    newer = [
        str(deployed.version)
        for step in evaluation.context.steps
        for deployed in step.present
        if step.is_downgrade_from(deployed)
    ]
    record(
        ReleaseEvent.FOUND_OLDER,
        subject=change_request,
        by=by,
        release=change_request.release.version,
        environment=change_request.environment.name,
        newer=", ".join(newer),
    )
