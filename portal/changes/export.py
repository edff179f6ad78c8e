"""Export the filtered list of change requests as CSV."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from django.db.models import Prefetch, QuerySet

from assurance.packs.csv_text import line
from releases.models import Approval, ChangeRequest
from releases.rows import SHOWN_WITH

BATCH: Final = 500
COLUMNS: Final = (
    "number", "project", "environment", "tier", "release", "kind", "state", "state_since", "requested_by",
    "requested_at", "reason", "approved_by", "rejected_by", "not_before", "deployed_at",
)  # fmt: skip


def lines_of(requests: "QuerySet[ChangeRequest]") -> Iterator[str]:
    """Yield the header and the rows, newest first, loading them in batches."""
    yield line(COLUMNS)
    decisions = Approval.objects.filter(voided_at=None).order_by("given_at")
    rows = requests.select_related(*SHOWN_WITH).prefetch_related(Prefetch("approvals", decisions))
    rows = rows.defer("blocking", "rules", "running", "notices", "dry_run").order_by("-number")
    batch = list(rows[:BATCH])
    while batch:
        yield "".join(line(_cells(request)) for request in batch)
        batch = list(rows.filter(number__lt=batch[-1].number)[:BATCH])


def _cells(request: ChangeRequest) -> Sequence[Any]:
    return [
        request.number, request.project.slug, request.environment.name, request.environment.tier,
        request.release.version, request.kind, request.state, request.state_since,
        request.requested_by.display_name, request.requested_at, request.reason,
        _names(request, "approved"), _names(request, "rejected"), request.not_before, request.deployed_at,
    ]  # fmt: skip


def _names(request: ChangeRequest, decision: str) -> str:
    return ", ".join(
        approval.person_name
        for approval in request.approvals.all()
        if approval.decision == decision
    )
