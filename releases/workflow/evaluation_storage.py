"""Copy an evaluation to its change request, for pages and clients."""

from collections.abc import Sequence
from typing import Any, Final

from django.db.models import QuerySet

from common.db.compiled_query import compiled_query
from releases.changes.queue import enqueue_dry_run
from releases.contents.version_changes import serialize_for_display
from releases.evaluation.approval_progress import serialize_rule_progress
from releases.evaluation.change_summary import get_test_status, summarize_change
from releases.evaluation.result import ChangeRequestEvaluation
from releases.evaluation.would_block import find_would_block
from releases.models import ChangeRequest, GateResult, Statement
from releases.reasons import Effect, Reason
from releases.reasons.stored import WORDING_VERSION, get_reasons, set_reasons
from releases.states import ChangeRequestState
from releases.workflow.contributors import sync_contributors

_RESULT_COLUMNS: Final = ", ".join(field.attname for field in GateResult._meta.concrete_fields)
_TOUCH_RESULTS_SQL: Final = f"""
UPDATE releases_gateresult SET evaluated_at = %s WHERE change_request_id = %s RETURNING {_RESULT_COLUMNS}
"""  # noqa: S608 -- column names


def store_evaluation(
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
    is_enforced = not change_request.is_report_only
    change_request.is_immediate = is_enforced and evaluation.requirement.is_immediate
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
    touched = GateResult.objects.raw(_TOUCH_RESULTS_SQL, [evaluation.at, change_request.pk])
    stored = [] if evaluation.context.is_new else sorted(touched, key=lambda row: row.position)
    results = evaluation.gate_results
    if list(map(_get_content, stored)) == list(map(_get_content, results)):
        return
    if stored:
        GateResult.objects.filter(change_request=change_request).delete()
    GateResult.objects.bulk_create(results)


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
