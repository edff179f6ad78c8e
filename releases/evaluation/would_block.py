"""What enforcement would have stopped a report-only change for.

Missing approvals are not a cause, because none are requested. Messages leave out the reasons that users
enter for quarantines, freezes and locks, which can be erased.
"""

from collections.abc import Iterator
from typing import Final

from releases.contents.code_reviews import ReviewProblem
from releases.evaluation.evaluator import ASSIGN_ROLE_HINT, ChangeRequestEvaluation
from releases.quarantine.lookup import get_active_quarantines
from report_formats.kinds.skipped_reports import SkippedReports

_APPROVAL_BLOCKERS: Final = frozenset({"undecided_ticket"})
_START_CAUSES: Final = {
    "after_a_restore": "Unconfirmed restore",
    "closed_window": "Outside change window",
    "pinned": "Pin",
    "silent_registry": "Unavailable registry",
}


def find_would_block(evaluation: ChangeRequestEvaluation) -> list[dict[str, str]]:
    """Return each blocker with its cause, by which the readiness page groups deployments."""
    blockers = dict.fromkeys(
        [*_find_request_blockers(evaluation), *_find_pipeline_blockers(evaluation)]
    )
    return [{"cause": cause, "message": message} for cause, message in blockers]


def _find_request_blockers(evaluation: ChangeRequestEvaluation) -> Iterator[tuple[str, str]]:
    for match in get_active_quarantines(evaluation.bars):
        yield "Quarantine", f"{match.log_message}."
    for finding in evaluation.gates:
        if not finding.is_passing:
            is_review = finding.outcome.message.endswith(ReviewProblem.PENDING.label)
            unread = "Reviews" if is_review else "Metrics"
            cause = f"{unread} not read yet" if finding.is_pending else f"Gate: {finding.gate}"
            yield cause, finding.blocker
    for message in evaluation.obstacles:
        if evaluation.policy_version is None:
            yield "No active policy", message
        else:
            yield "Too few approvers" if ASSIGN_ROLE_HINT in message else "Other", message


def _find_pipeline_blockers(evaluation: ChangeRequestEvaluation) -> Iterator[tuple[str, str]]:
    for blocker in evaluation.start.holds:
        if blocker.name not in _APPROVAL_BLOCKERS:
            cause = _START_CAUSES.get(blocker.name) or blocker.name.replace("_", " ").capitalize()
            yield cause, blocker.message.partition(": ")[0].rstrip(".") + "."
    for failure in evaluation.failed_reports:
        if failure.report.kind == SkippedReports.kind and failure.is_changed:
            yield (
                "Unreadable report",
                "A report was missing or unreadable. Without --fail-open, the job fails.",
            )
