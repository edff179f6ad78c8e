"""What stops a change request, for its inbox row."""

from releases.changes.list_rows import RequestSummary, summarize_blockers
from releases.reasons.explanation import describe_reasons, select_stops
from releases.reasons.stored import parse_reason
from releases.states import ChangeRequestState


def explain_row(row: RequestSummary) -> str:
    """Return the first stop, or every unmet approval rule. Needs a row from ``load_requests``."""
    stops = select_stops(row.state, map(parse_reason, row.details["reasons"] or ()))
    limit = len(stops) if row.state == ChangeRequestState.AWAITING_APPROVAL else 1
    return describe_reasons(stops, limit) or summarize_blockers(row)
