"""Export the filtered list of change requests as CSV."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from django.db.models import Prefetch, QuerySet

from assurance.csv_text import format_csv_row
from catalog.views.sorting import Sorting
from releases.changes.list_rows import LIST_RELATED_FIELDS
from releases.models import Approval, ChangeRequest

COLUMNS: Final = (
    "number", "project", "environment", "tier", "release", "kind", "state", "state_since", "requested_by",
    "requested_at", "reason", "approved_by", "rejected_by", "not_before", "deployed_at", "risk",
    "report_only",
)  # fmt: skip


def iter_csv_lines(requests: QuerySet[ChangeRequest], sorting: Sorting) -> Iterator[str]:
    """Yield the header and the rows, in the list's order, loading them in batches."""
    yield format_csv_row(COLUMNS)
    decisions = Approval.objects.filter(voided_at=None).order_by("given_at")
    rows = requests.select_related(*LIST_RELATED_FIELDS).prefetch_related(
        Prefetch("approvals", decisions)
    )
    rows = rows.defer(
        "blocking", "rules", "running", "notices", "risks", "dry_run", "summary", "code_review"
    )
    for batch in sorting.iter_batches(rows):
        yield "".join(format_csv_row(_get_cells(request)) for request in batch)


def _get_cells(request: ChangeRequest) -> Sequence[Any]:
    return [
        request.number, request.project.slug, request.environment.name, request.environment.tier,
        request.release.version, request.kind, request.state, request.state_since,
        request.requested_by.display_name, request.requested_at, request.reason,
        _format_reviewers(request, "approved"), _format_reviewers(request, "rejected"),
        request.not_before, request.deployed_at, request.project.risk_tier, request.report_only,
    ]  # fmt: skip


def _format_reviewers(request: ChangeRequest, decision: str) -> str:
    return ", ".join(
        approval.person_name
        for approval in request.approvals.all()
        if approval.decision == decision
    )
