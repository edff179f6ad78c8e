"""What enforcement would have stopped a report-only change for.

Missing approvals are not a cause, because none are requested. Messages leave out the reasons that users
enter for quarantines, freezes and locks, which can be erased.
"""

from collections.abc import Iterator
from typing import Final

from releases.evaluation.result import ChangeRequestEvaluation
from releases.reasons import Blocker, Wait
from releases.rules.failed_reports import find_failed_reports
from report_formats.kinds.skipped_reports import SkippedReports

_CAUSES: Final[dict[str, str]] = {
    Blocker.QUARANTINED: "Quarantine",
    Blocker.TOO_FEW_APPROVERS: "Too few approvers",
    Wait.CLOSED_WINDOW: "Outside change window",
    Wait.LOCKED: "Lock",
    Wait.PINNED: "Pin",
    Wait.REGISTRY_UNAVAILABLE: "Unavailable registry",
}
"""Audit events have these names. Other waits derive theirs from their code."""


def find_would_block(evaluation: ChangeRequestEvaluation) -> list[dict[str, str]]:
    """Return each blocker with its cause, by which the readiness page groups deployments."""
    blockers = dict.fromkeys(
        [*_find_request_blockers(evaluation), *_find_pipeline_blockers(evaluation)]
    )
    return [{"cause": cause, "message": message} for cause, message in blockers]


def _find_request_blockers(evaluation: ChangeRequestEvaluation) -> Iterator[tuple[str, str]]:
    others = [reason for reason in evaluation.blockers if not reason.gate]
    for reason in others:
        if reason.code == Blocker.QUARANTINED:
            yield _CAUSES[reason.code], reason.audit_text
    for finding in evaluation.gates:
        if not finding.is_passing:
            unread = "Reviews" if finding.blocker.review_problem else "Metrics"
            cause = f"{unread} not read yet" if finding.is_pending else f"Gate: {finding.gate}"
            yield cause, finding.blocker.text
    has_policy = evaluation.context.effective.version is not None
    for reason in others:
        if reason.code != Blocker.QUARANTINED:
            yield (
                _CAUSES.get(reason.code, "Other") if has_policy else "No active policy",
                reason.text,
            )


def _find_pipeline_blockers(evaluation: ChangeRequestEvaluation) -> Iterator[tuple[str, str]]:
    for reason in (blocker.reason for blocker in evaluation.start.holds):
        if reason.code != Wait.UNDECIDED_TICKET:  # an approval
            cause = _CAUSES.get(reason.code) or reason.code.replace("_", " ").capitalize()
            yield cause, reason.audit_text or reason.text
    for failure in find_failed_reports(evaluation.context, evaluation.gates):
        if failure.report.kind == SkippedReports.kind and failure.is_changed:
            yield (
                "Unreadable report",
                "A report was missing or unreadable. Without --fail-open, the job fails.",
            )
