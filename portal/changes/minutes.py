"""The minutes of a board review: the approvals, rejections and comments since it started."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from assurance.csv_text import format_csv_row
from portal.changes.agenda import Agenda
from releases.changes.list_rows import LIST_RELATED_FIELDS
from releases.models import Approval, ApprovalDecision, ChangeRequest, Comment

COMMENTED: Final = "commented"
OUTCOMES: Final = {
    "approved": "Approved",
    "partly_approved": "More approvals needed",
    "rejected": "Rejected",
    "skipped": "Skipped",
    "undecided": "No decision",
}
COLUMNS: Final = (
    "position", "number", "project", "environment", "release", "kind", "risk", "state", "outcome",
    "decision", "decided_by", "decided_at", "comment", "statement_digest", "invalidated_at",
)  # fmt: skip


@dataclass(frozen=True)
class Decision:
    """One user's approval, rejection or comment."""

    kind: str
    user_name: str
    given_at: datetime
    comment: str
    statement_digest: str = ""
    invalidated_at: datetime | None = None


@dataclass(frozen=True)
class MinutesItem:
    """A request on the agenda, with its decisions in the order they were made."""

    request: ChangeRequest
    url: str
    decisions: Sequence[Decision]
    is_skipped: bool

    @property
    def outcome(self) -> str:
        """A key of ``OUTCOMES``. Comments and invalidated approvals do not decide a request."""
        kinds = {decision.kind for decision in self.decisions if decision.invalidated_at is None}
        if ApprovalDecision.REJECTED in kinds:
            return "rejected"
        if ApprovalDecision.APPROVED in kinds:
            is_waiting = any(rule["missing"] for rule in self.request.rules)
            return "partly_approved" if is_waiting else "approved"
        return "skipped" if self.is_skipped else "undecided"

    @property
    def is_pending(self) -> bool:
        """Whether the request is still open and has no decision from this review."""
        return self.outcome in {"skipped", "undecided"} and not self.request.is_final

    @property
    def outcome_label(self) -> str:
        return OUTCOMES[self.outcome]


def load_minutes(agenda: Agenda) -> list[MinutesItem]:
    """Return the agenda's requests in order. Runs three queries."""
    requests = ChangeRequest.objects.select_related(*LIST_RELATED_FIELDS).in_bulk(agenda.numbers)
    decisions = _load_decisions(agenda)
    return [
        MinutesItem(
            requests[number],
            agenda.build_url("portal:board-item", number),
            sorted(decisions[number], key=lambda decision: decision.given_at),
            is_skipped=number in agenda.skipped,
        )
        for number in agenda.numbers
    ]


def _load_decisions(agenda: Agenda) -> defaultdict[int, list[Decision]]:
    approvals = Approval.objects.filter(change_request__in=agenda.numbers)
    comments = Comment.objects.filter(change_request__in=agenda.numbers)
    if agenda.started_at:
        approvals = approvals.filter(given_at__gte=agenda.started_at)
        comments = comments.filter(written_at__gte=agenda.started_at)
    decisions = defaultdict(list)
    fields = ("decision", "person_name", "given_at", "comment", "statement__digest", "voided_at")
    for number, *values in approvals.values_list("change_request", *fields):
        decisions[number].append(Decision(*values))
    for comment in comments.select_related("written_by"):
        decisions[comment.change_request_id].append(
            Decision(COMMENTED, comment.written_by.display_name, comment.written_at, comment.text)
        )
    return decisions


def iter_minutes_lines(items: Sequence[MinutesItem]) -> Iterator[str]:
    """Yield the CSV header, a row per decision, and a row for each request without any."""
    yield format_csv_row(COLUMNS)
    for position, item in enumerate(items, start=1):
        request = item.request
        cells = [
            position, request.number, request.project.slug, request.environment.name,
            request.release.version, request.kind, request.project.risk_tier, request.state,
            item.outcome,
        ]  # fmt: skip
        for decision in item.decisions:
            yield format_csv_row([
                *cells, decision.kind, decision.user_name, decision.given_at, decision.comment,
                decision.statement_digest, decision.invalidated_at,
            ])  # fmt: skip
        if not item.decisions:
            yield format_csv_row(cells + [None] * (len(COLUMNS) - len(cells)))
