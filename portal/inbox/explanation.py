"""What a change request waits for and what it makes worse, for its inbox row."""

from collections.abc import Mapping, Sequence
from typing import Final

from common.text_lists import join_with_and
from releases.changes.list_rows import RequestSummary, summarize_blockers
from releases.clearance.pipeline_start import DispatchState
from releases.reasons import ApprovalNeed, Effect, Reason, Risk
from releases.reasons.explanation import count_reviews, select_stops
from releases.reasons.findings import get_ids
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

_WAITS: Final[Mapping[str, str]] = {
    ChangeRequestState.CHECKING: "Waiting for the gates' results.",
    ChangeRequestState.QUEUED: "Waiting for its turn to deploy.",
    ChangeRequestState.DEPLOYING: "Waiting for the deployment's result.",
    ChangeRequestState.VERIFYING: "Waiting for the post-deploy checks.",
}
"""What a request waits for if nothing stops it."""


def select_warning(row: RequestSummary) -> Reason | None:
    """Return the risk that awaits acceptance, or else the worst that the change adds to what is deployed."""
    if row.details["reasons"] is None:
        return read_legacy_risk(row.details["risk"]) if row.details["risk"] else None
    reasons = [parse_reason(entry) for entry in row.details["reasons"]]
    risks = [reason for reason in reasons if reason.effect == Effect.RISK]
    unaccepted = _get_unaccepted_ids(reasons)
    for risk in risks:
        if unaccepted & get_ids(risk.findings):
            return risk
    return next(filter(_is_worse, risks), None)


def _get_unaccepted_ids(reasons: Sequence[Reason]) -> set[str]:
    for reason in reasons:
        if reason.code == ApprovalNeed.UNACCEPTED_RISK:
            return set(reason.params["finding_ids"])
    return set()


def _is_worse(risk: Reason) -> bool:
    if risk.code in _NOT_WORSE:
        return False
    return not (risk.params.get("is_deployed") or risk.params.get("is_summary"))


def describe_wait(row: RequestSummary) -> str:
    """Return who or what a request waits for. Needs a row from ``load_requests``."""
    stops = select_stops(row.state, map(parse_reason, row.details["reasons"] or ()))
    if not stops:
        return _describe_state(row)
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


def _describe_state(row: RequestSummary) -> str:
    if row.details["dispatch"]:
        return f"{DispatchState(row.details['dispatch']).label}."
    return summarize_blockers(row) or _WAITS.get(row.state, "")


def describe_progress(row: RequestSummary) -> str:
    """Return a suffix such as " (1 of 2 approvals)"; empty if one approval is enough."""
    given, required = count_reviews(row.rules)
    if required <= 1:
        return ""
    return f" ({given} of {required} approvals)"
