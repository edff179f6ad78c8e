"""What a change request waits for and what it makes worse, for its inbox row."""

from typing import Final

from common.text_lists import join_with_and
from releases.changes.list_rows import RequestSummary, summarize_blockers
from releases.reasons import ApprovalNeed, Effect, Reason, Risk
from releases.reasons.explanation import count_reviews, select_stops
from releases.reasons.legacy import read_legacy_risk
from releases.reasons.stored import parse_reason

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


def describe_wait(row: RequestSummary) -> str:
    """Return who or what a request waits for. Needs a row from ``load_requests``."""
    stops = select_stops(row.state, map(parse_reason, row.details["reasons"] or ()))
    if not stops:
        return summarize_blockers(row)
    unmet_rules = [stop for stop in stops if stop.code == ApprovalNeed.MISSING_APPROVALS]
    if len(unmet_rules) == 1:
        return f"Waiting for {unmet_rules[0].who}{describe_progress(row)}."
    if unmet_rules:
        titles = [str(rule.params["title"]) for rule in unmet_rules]
        return f"Waiting for {join_with_and(titles)}{describe_progress(row)}."
    if stops[0].code == ApprovalNeed.UNACCEPTED_RISK:
        return "Waiting for an approver to accept a serious risk."
    if len(stops) > 1:
        return f"{stops[0].message} And {len(stops) - 1} more."
    return stops[0].message


def describe_progress(row: RequestSummary) -> str:
    """Return a suffix such as " (1 of 2 approvals)"; empty if one approval is enough."""
    given, required = count_reviews(row.rules)
    if required <= 1:
        return ""
    return f" ({given} of {required} approvals)"
