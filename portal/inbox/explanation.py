"""What stops a change request and what it makes worse, for its inbox row."""

from typing import Final

from releases.changes.list_rows import RequestSummary, summarize_blockers
from releases.reasons import Effect, Reason, Risk
from releases.reasons.explanation import describe_reasons, select_stops
from releases.reasons.legacy import read_legacy_risk
from releases.reasons.stored import parse_reason
from releases.states import ChangeRequestState

_NOT_WORSE: Final = frozenset({
    Risk.UNCHECKED_ITEM, Risk.MISSING_SCAN, Risk.SUPPRESSED_VULNERABILITY, Risk.MANUAL_EVIDENCE,
    Risk.MANUAL_VERSION, Risk.UNCONFIRMED_CREDENTIAL, Risk.CLAIMED_HISTORY, Risk.RELEASE_BRANCHES_NOT_SET,
    Risk.OPEN_QUESTION, Risk.OPEN_CONDITION, Risk.RETRAINED, Risk.CHANGED_COMPARISON, Risk.DIFFERENT_DATA,
    Risk.METRIC_WARNING, Risk.UNKNOWN_METRICS, Risk.UNCOMMITTED_CODE, Risk.MISSING_FEED,
    Risk.MISSING_COMPARISON, Risk.END_OF_LIFE,
})  # fmt: skip
"""These are about the evidence or the process. The request's page lists them."""


def select_warning(row: RequestSummary) -> Reason | None:
    """Return the worst risk that the change adds to what is deployed."""
    if row.details["reasons"] is None:
        return read_legacy_risk(row.details["risk"]) if row.details["risk"] else None
    risks = (
        reason
        for reason in map(parse_reason, row.details["reasons"])
        if reason.effect == Effect.RISK
        and reason.code not in _NOT_WORSE
        and not (reason.params.get("is_deployed") or reason.params.get("is_summary"))
    )
    return next(risks, None)


def explain_row(row: RequestSummary) -> str:
    """Return the first stop, or every unmet approval rule. Needs a row from ``load_requests``."""
    stops = select_stops(row.state, map(parse_reason, row.details["reasons"] or ()))
    limit = len(stops) if row.state == ChangeRequestState.AWAITING_APPROVAL else 1
    return describe_reasons(stops, limit) or summarize_blockers(row)
