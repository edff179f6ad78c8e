"""Move a change request to the state that its evaluation calls for."""

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from catalog.models import ArtifactKind, User, UserKind
from releases.audit_events import ReleaseEvent
from releases.blockers.start_check import DeploymentStartCheck
from releases.changes.queue import enqueue_deployment, enqueue_reevaluation
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest
from releases.reasons.stored import WORDING_VERSION
from releases.states import APPROVED_STATES, ChangeRequestState, ChangeRequestTransition
from releases.workflow.transitions import apply_transition

_apply_transition: Final = partial(apply_transition, save=False)
"""``apply_evaluation`` saves the request once, after all transitions."""


def is_state_current(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> bool:
    """Return whether the current state still matches the evaluation."""
    is_same_statement = bool(
        change_request.statement and change_request.statement.digest == evaluation.digest
    )
    match change_request.state:
        case ChangeRequestState.CHECKING:
            return is_same_statement and evaluation.is_pending
        case ChangeRequestState.BLOCKED:
            return is_same_statement and _has_same_blockers(change_request, evaluation.blocking)
        case ChangeRequestState.AWAITING_APPROVAL:
            is_waiting = is_same_statement and not evaluation.blockers
            return is_waiting and not _needs_fewer_approvals(change_request, evaluation)
        case state if state in APPROVED_STATES:
            return is_same_statement and (change_request.report_only or evaluation.is_approved)
        case _:
            return False


def _needs_fewer_approvals(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> bool:
    """Verifiers compare the approvals with the number that the log last announced."""
    announced: int = sum(rule["required"] for rule in change_request.rules)
    return sum(rule.required for rule in evaluation.quorum.rules) < announced


def _has_same_blockers(change_request: ChangeRequest, blockers: Sequence[str]) -> bool:
    """Messages stored in an older wording can only be compared by number."""
    if change_request.blocking_wording != WORDING_VERSION:
        return 0 < len(blockers) == len(change_request.blocking)
    return bool(blockers) and change_request.blocking == blockers


def return_to_checking(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User, why: str
) -> None:
    _apply_transition(
        change_request,
        ChangeRequestTransition.CHECK,
        ReleaseEvent.CHECKING,
        by=by,
        why="a serious risk was found that no approval covers"
        if evaluation.unaccepted.risks
        else why,
        statement_digest=evaluation.digest,
    )


def advance_from_current_state(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    if change_request.state == ChangeRequestState.AWAITING_APPROVAL and evaluation.is_approved:
        _mark_approved(change_request, evaluation, by=by)
    elif not change_request.report_only:
        _queue_or_wait(change_request, evaluation.start, by=by)


def advance_from_checking(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    """Move the change request from checking to the furthest state it can reach now."""
    digest = evaluation.digest
    if change_request.report_only:
        _apply_transition(
            change_request,
            ChangeRequestTransition.REPORT,
            ReleaseEvent.REPORT_ONLY_QUEUED,
            by=by,
            environment=change_request.environment.name,
            statement_digest=digest,
        )
        return
    if evaluation.is_pending:
        return
    if evaluation.blockers:
        _apply_transition(
            change_request,
            ChangeRequestTransition.BLOCK,
            ReleaseEvent.BLOCKED,
            by=by,
            why=" ".join(row.audit_text or row.text for row in evaluation.blockers)[:2000],
            statement_digest=digest,
        )
        return
    rules = ", ".join(f"{rule.required} of {rule.name}" for rule in evaluation.quorum.rules)
    cause = (
        "it is an immediate rollback"
        if change_request.is_immediate
        else "the policy has no approval rules"
    )
    _apply_transition(
        change_request,
        ChangeRequestTransition.ASK,
        ReleaseEvent.AWAITING_APPROVAL,
        by=by,
        rules=rules or f"no one ({cause})",
        statement_digest=digest,
    )
    if evaluation.is_approved:
        _mark_approved(change_request, evaluation, by=by)


def _mark_approved(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, by: User
) -> None:
    """Awaiting approval → approved → scheduled or queued."""
    _apply_transition(
        change_request,
        ChangeRequestTransition.APPROVE,
        ReleaseEvent.ALL_RULES_MET,
        by=by,
        statement_digest=evaluation.digest,
        counted=_serialize_assignment(evaluation),
        **_serialize_second_person(evaluation),
    )
    _queue_or_wait(change_request, evaluation.start, by=by)
    _stop_asking_for_overtaken_requests(evaluation)


def _stop_asking_for_overtaken_requests(evaluation: ChangeRequestEvaluation) -> None:
    """A new chart or image would void the approvals of the automatic requests behind it."""
    context = evaluation.context
    if not any(version.artifact.kind == ArtifactKind.CHART for version in context.versions):
        return
    waiting = ChangeRequest.objects.filter(
        environment=context.environment,
        state=ChangeRequestState.AWAITING_APPROVAL,
        requested_by__kind=UserKind.SYSTEM,
        release__base__isnull=False,
    )
    for number in waiting.exclude(pk=context.change_request.pk).values_list("number", flat=True):
        enqueue_reevaluation(number)


def _queue_or_wait(
    change_request: ChangeRequest,
    start: DeploymentStartCheck,
    *,
    by: User,
) -> None:
    """Queue an approved request once it may start, and dequeue it while it may not."""
    match ChangeRequestState(change_request.state):
        case ChangeRequestState.APPROVED | ChangeRequestState.SCHEDULED if start.now:
            name = change_request.environment.name
            _apply_transition(
                change_request,
                ChangeRequestTransition.QUEUE,
                ReleaseEvent.QUEUED,
                by=by,
                environment=name,
            )
            enqueue_deployment(change_request.number)
        case ChangeRequestState.APPROVED | ChangeRequestState.QUEUED if not start.now:
            _apply_transition(
                change_request,
                ChangeRequestTransition.SCHEDULE,
                ReleaseEvent.SCHEDULED,
                by=by,
                until=_describe_wait(start),
                held_by=[blocker.name for blocker in start.holds],
            )


def _describe_wait(start: DeploymentStartCheck) -> str:
    opening = start.next_opening
    return f"{opening:%Y-%m-%d %H:%M} UTC" if opening else "its blockers are resolved"


def _serialize_assignment(evaluation: ChangeRequestEvaluation) -> list[dict[str, Any]]:
    """Return which approval counted for which rule; IDs and rule names only."""
    assignment = evaluation.quorum.assignment
    return [
        {"approval": approval.pk, "rule": assignment[approval.person_id]}
        for approval in evaluation.approvals
        if approval.person_id in assignment
    ]


def _serialize_second_person(evaluation: ChangeRequestEvaluation) -> dict[str, Any]:
    """Return the facts about cross review, unknown authors and immediate rollbacks, where they apply."""
    review = evaluation.review
    authors = review.get_approvers_of_own_work()
    facts = {
        "by_authors": [row.pk for row in evaluation.approvals if row.person_id in authors],
        "confirmations": [
            row.pk for row in evaluation.approvals if row.person_id in review.endorsers
        ],
        "needs_two_people": review.needs_two_people,
        "immediate": evaluation.requirement.is_immediate,
    }
    return {name: value for name, value in facts.items() if value}
