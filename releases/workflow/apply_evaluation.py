"""Apply an evaluation to its change request: gate results, statement, invalidated approvals and state.

Runs in the caller's transaction, with the row locked. If nothing changed, no event is recorded, so
periodic re-evaluation does not fill the audit log.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final

from django.db.models import QuerySet, prefetch_related_objects

from audit.recording.data_subjects import PersonalText
from audit.recording.record import record
from catalog.models import User
from catalog.workers.enqueue import enqueue_task
from common.db.compiled_query import compiled_query
from common.db.prepared_statements import run_prepared_statement
from releases.approvals.statement import describe_statement_changes
from releases.audit_events import ReleaseEvent
from releases.blockers.start_check import DeploymentStartCheck
from releases.changes.overtaking import find_overtaking_request
from releases.changes.queue import enqueue_deployment, enqueue_dry_run
from releases.contents.version_changes import serialize_for_display
from releases.context.change import ChangeContext
from releases.evaluation.approval_progress import serialize_rule_progress
from releases.evaluation.change_summary import get_test_status, summarize_change
from releases.evaluation.evaluator import evaluate
from releases.evaluation.result import ChangeRequestEvaluation
from releases.evaluation.would_block import find_would_block
from releases.models import Approval, ChangeRequest, GateResult, Statement
from releases.reasons import Effect, Reason
from releases.reasons.reason import Actor
from releases.reasons.stored import get_reasons, set_reasons
from releases.states import APPROVED_STATES, ChangeRequestState, ChangeRequestTransition
from releases.workflow.assignees import find_assignees
from releases.workflow.contributors import sync_contributors
from releases.workflow.risks import store_risks
from releases.workflow.transitions import apply_transition

WORDING_VERSION = 7
"""Increase it when blocker messages are reworded, so that an upgrade does not report them as new."""

PREPARE_CARD_TASK: Final = "releases.prepare_card"

_apply_transition: Final = partial(apply_transition, save=False)
"""``apply_evaluation`` saves the request once, after all transitions."""

_TOUCH_RESULTS_SQL: Final = """
UPDATE releases_gateresult SET evaluated_at = %s WHERE change_request_id = %s RETURNING id
"""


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
    # An approval or a clearance check passes its own evaluation. It changes no risk, but a new input may.
    may_change_risks = (
        evaluation is None
        or change_request.blocking_wording != WORDING_VERSION
        or (change_request.check_again_at or evaluation.at) <= evaluation.at
    )
    evaluation = evaluation or evaluate(ChangeContext(change_request))
    evaluation.context.check_is_current()
    saved = vars(change_request).copy()
    changes = _describe_statement_changes(change_request, evaluation)
    _invalidate_approvals(change_request, evaluation, changes, by=by)
    is_current = _is_state_current(change_request, evaluation)
    if not is_current:
        _apply_transition(
            change_request,
            ChangeRequestTransition.CHECK,
            ReleaseEvent.CHECKING,
            by=by,
            why=why,
            statement_digest=evaluation.digest,
        )
    was_downgrade, previous_approvers = change_request.goes_back, set(change_request.waiting_for)
    finds_risks = may_change_risks or not is_current
    _store_evaluation(change_request, evaluation, finds_risks=finds_risks)
    is_awaited = is_current and change_request.state == ChangeRequestState.AWAITING_APPROVAL
    if is_awaited and set(change_request.waiting_for) - previous_approvers:
        # Notifies a new delegate or member of a request that was already waiting.
        record(ReleaseEvent.APPROVERS_ADDED, subject=change_request, by=by)
    if change_request.goes_back and not was_downgrade:
        _record_downgrade(change_request, evaluation, by=by)
    if not is_current:
        _advance(change_request, evaluation, by=by)
    elif change_request.state == ChangeRequestState.AWAITING_APPROVAL and evaluation.is_approved:
        _mark_approved(change_request, evaluation, by=by)
    elif not change_request.report_only:
        _queue_or_wait(change_request, evaluation.start, by=by)
    change_request.assignees = find_assignees(evaluation)
    _save_changes(change_request, saved)
    _prepare_blocking_cards(evaluation)
    if finds_risks and (number := find_overtaking_request(change_request.pk)):
        evaluation.context.past.overtaken_by = number
        store_risks(change_request, evaluation.find_risks())
    evaluation.context.expire()
    return evaluation


def _prepare_blocking_cards(evaluation: ChangeRequestEvaluation) -> None:
    for blocker in evaluation.blockers:
        if blocker.actor in {Actor.CARD_AUTHOR, Actor.CARD_REVIEWER}:
            enqueue_task(PREPARE_CARD_TASK, blocker.params["artifact_version"])


def _save_changes(change_request: ChangeRequest, saved: Mapping[str, Any]) -> None:
    """Naming an unchanged state, statement or policy would fire the trigger that requires an audit event."""
    names = (field.attname for field in ChangeRequest._meta.concrete_fields)
    current = vars(change_request)
    change_request.save(
        update_fields=[name for name in names if current.get(name) != saved.get(name)]
    )


def _is_state_current(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> bool:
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
            return is_same_statement and not evaluation.blockers
        case state if state in APPROVED_STATES:
            return is_same_statement and (change_request.report_only or evaluation.is_approved)
        case _:
            return False


def _has_same_blockers(change_request: ChangeRequest, blockers: Sequence[str]) -> bool:
    """Messages stored in an older wording can only be compared by number."""
    if change_request.blocking_wording != WORDING_VERSION:
        return 0 < len(blockers) == len(change_request.blocking)
    return bool(blockers) and change_request.blocking == blockers


def _describe_statement_changes(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> list[str]:
    before = change_request.statement
    if before is None or before.digest == evaluation.digest:
        return []
    return describe_statement_changes(before.document, evaluation.document)


def _invalidate_approvals(
    change_request: ChangeRequest,
    evaluation: ChangeRequestEvaluation,
    changes: list[str],
    *,
    by: User,
) -> None:
    """Invalidate approvals that are outdated, expired, or by users who are no longer eligible."""
    invalidated = evaluation.invalid_approvals
    if not invalidated:
        return
    cause = ", ".join(changes) or "the approver's eligibility or the approval's validity"
    Approval.objects.filter(pk__in=[approval.pk for approval in invalidated]).update(
        voided_at=evaluation.at, void_reason=f"{cause} changed"[:500]
    )
    record(
        ReleaseEvent.APPROVALS_VOIDED,
        subject=change_request,
        by=by,
        private={"people": _get_approver_names(invalidated)},
        approvals=[approval.pk for approval in invalidated],
        what=cause,
    )


def _get_approver_names(invalidated: Sequence[Approval]) -> PersonalText:
    prefetch_related_objects(invalidated, "person")
    names = ", ".join(approval.person_name for approval in invalidated)
    return PersonalText(names, *(approval.person.pseudonym for approval in invalidated))


def _store_evaluation(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, *, finds_risks: bool
) -> None:
    """Store the gate results, statement, rule progress and needed approvers for pages and clients."""
    context = evaluation.context
    _store_gate_results(change_request, evaluation)
    sync_contributors(change_request, evaluation)
    if change_request.statement is None or change_request.statement.digest != evaluation.digest:
        change_request.statement = _get_or_create_statement(change_request, evaluation)
    change_request.policy_version = context.effective.version
    change_request.rules = serialize_rule_progress(evaluation)
    change_request.unknown_authors = (
        [] if context.restored else list(context.people.authors.unmatched)
    )
    change_request.summary = summarize_change(evaluation)
    change_request.code_review = evaluation.gate_check.code_review
    change_request.running = serialize_for_display(context.steps)
    _store_dry_run(change_request, evaluation)
    if finds_risks or change_request.state == ChangeRequestState.QUEUED:  # it may be about to start
        change_request.tests = get_test_status(evaluation)
    risks = evaluation.find_risks() if finds_risks else get_reasons(change_request, Effect.RISK)
    _store_reasons(change_request, evaluation, risks)
    change_request.check_again_at = min(
        filter(None, [evaluation.next_check_at, change_request.expires_at])
    )


def _store_reasons(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, risks: Sequence[Reason]
) -> None:
    """A report-only request waits for nothing. Its blockers are only recorded."""
    reasons = [*evaluation.get_reasons(), *risks]
    change_request.report_only = change_request.is_report_only
    if change_request.report_only:
        reasons = [reason for reason in reasons if reason.effect in {Effect.RISK, Effect.NOTICE}]
        change_request.would_block = find_would_block(evaluation)
        change_request.waiting_for, change_request.held_until = [], None
    else:
        change_request.would_block = []
        change_request.waiting_for = evaluation.get_needed_approvers()
        change_request.held_until = evaluation.start.next_opening
    set_reasons(change_request, reasons)
    change_request.blocking_wording = WORDING_VERSION


def _store_gate_results(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> None:
    """Replace the stored results, or only update their time if nothing else has changed."""
    stored = [] if evaluation.context.is_new else _load_gate_results(change_request.pk)
    results = evaluation.gate_results
    if list(map(_get_content, stored)) == list(map(_get_content, results)):
        run_prepared_statement(_TOUCH_RESULTS_SQL, [evaluation.at, change_request.pk])
        return
    if stored:
        GateResult.objects.filter(change_request=change_request).delete()
    GateResult.objects.bulk_create(results)


@compiled_query()
def _load_gate_results(number: int) -> QuerySet[GateResult]:
    return GateResult.objects.filter(change_request=number)


def _get_content(result: GateResult) -> list[Any]:
    return [
        getattr(result, field.attname)
        for field in GateResult._meta.concrete_fields
        if field.name not in {"id", "evaluated_at"}
    ]


def _get_or_create_statement(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> Statement:
    for earlier in (
        () if evaluation.context.is_new else _load_statement(change_request.pk, evaluation.digest)
    ):
        return earlier
    document = dict(evaluation.document)
    return Statement.objects.create(
        change_request=change_request, digest=evaluation.digest, document=document
    )


@compiled_query()
def _load_statement(number: int, digest: str) -> QuerySet[Statement]:
    return Statement.objects.filter(change_request=number, digest=digest)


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


def _store_dry_run(change_request: ChangeRequest, evaluation: ChangeRequestEvaluation) -> None:
    """Enqueue a dry run if there was none yet, or the target has changed."""
    result = evaluation.context.target.dry_run
    dry_run = result.serialize() if result else {}
    if dry_run == change_request.dry_run:
        return
    change_request.dry_run, change_request.delivery = dry_run, None
    change_request.dry_run_due_at = evaluation.at if dry_run else None
    if dry_run:
        enqueue_dry_run(change_request.number)


def _advance(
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
    _apply_transition(
        change_request,
        ChangeRequestTransition.ASK,
        ReleaseEvent.AWAITING_APPROVAL,
        by=by,
        rules=rules or "no one (the policy has no approval rules)",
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
    """Return what the verifier needs to judge cross review and unknown authors, where they apply."""
    review = evaluation.review
    authors = {person for group in review.authors.values() for person in group} - review.endorsers
    facts = {
        "by_authors": [row.pk for row in evaluation.approvals if row.person_id in authors],
        "confirmations": [
            row.pk for row in evaluation.approvals if row.person_id in review.endorsers
        ],
        "needs_two_people": review.needs_two_people,
    }
    return {name: value for name, value in facts.items() if value}
