"""What the Overview says about the change itself: its tickets, notes, commits and reports."""

from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import OuterRef, Value
from django.db.models.functions import Coalesce, NullIf

from catalog.models import ArtifactKind, User
from common.ticket_keys import build_ticket_url, find_ticket_keys
from models_registry.models import ModelVersion, Voucher
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.gates_and_approvals import ReportLine, get_report_url
from releases.contents.commits import Reference
from releases.evidence.display import get_kind_title
from releases.records.independence import Doubt
from releases.records.notes import (
    DOUBTS,
    RECONSTRUCTED,
    SELF_APPROVED,
    describe_corrections,
    describe_statements,
    explain_independence,
    get_statement_user_ids,
)

MAX_COMMITS: Final = 5
MAX_COMMITS_WITH_SUMMARY: Final = 3
"""Below release notes or pull requests."""
MAX_TICKETS: Final = 20


def build_contents(detail: ChangeRequestDetail) -> dict[str, Any]:
    """Return the context of ``contents.html``. Models or prompts, and reviewers, take one query each."""
    commits, tickets = detail.commits, _find_tickets(detail)
    notes = detail.change_request.release.notes
    limit = MAX_COMMITS_WITH_SUMMARY if notes or commits.merged else MAX_COMMITS
    return {
        "notes": "" if notes.strip() == detail.change_request.reason else notes,
        "commits": (commits.descriptive or commits.new)[:limit],
        "code_review": _build_code_review((detail.record or detail.change_request).code_review),
        "independence": _build_independence(detail),
        "reconstructed": RECONSTRUCTED if detail.record and detail.record.is_reconstructed else "",
        "models": _find_imported_versions(detail),
        "tickets": tickets[:MAX_TICKETS],
        "more_tickets": len(tickets[MAX_TICKETS:]),
        "reports": [_build_report_line(row, detail) for row in detail.data.reports],
        "report_count": detail.data.reports[0]["total"] if detail.data.reports else 0,
    }


def get_ticket_url(ticket: str, detail: ChangeRequestDetail) -> str:
    prefixes = [repository.tickets for repository in detail.data.repositories]
    return build_ticket_url(ticket, prefixes, detail.data.jira_site)


def _build_code_review(result: dict[str, Any] | None) -> dict[str, Any] | None:
    if not result or not (
        result["reviewers"] or result["problems"] or result.get("exempt_commits")
    ):
        return None
    reviewers = User.objects.filter(pk__in=result["reviewers"])
    return {**result, "reviewers": sorted(user.display_name for user in reviewers)}


def _build_independence(detail: ChangeRequestDetail) -> dict[str, Any] | None:
    """Return the change report's result, for a reviewed deployment."""
    record = detail.record
    if not (
        record
        and detail.deployment
        and (record.authorship["decisions"] or record.authorship["is_reviewed"])
    ):
        return None
    corrections = [(row.recorded_at, row.cause, row.result) for row in record.corrections.all()]
    result = corrections[-1][2] if corrections else record.result
    declarers = User.objects.filter(pk__in=get_statement_user_ids(result))
    return {
        "value": result["independent"],
        "notes": [
            *([SELF_APPROVED] if result["is_self_approved"] else ()),
            *(DOUBTS[doubt] for doubt in result["doubts"] if doubt == Doubt.UNKNOWN_AUTHOR),
            *explain_independence(result),
            *describe_statements(result, {user.pk: user.display_name for user in declarers}),
            *dict.fromkeys(describe_corrections(record.result, corrections)),
        ],
    }


def _find_imported_versions(detail: ChangeRequestDetail) -> list[ModelVersion]:
    versions = [item.artifact_version for item in detail.items]
    ids = [
        row.pk for row in versions if row.artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT}
    ]
    if not ids:
        return []
    rows = ModelVersion.objects.filter(artifact_version__in=ids).only(
        "model", "number", "gone_at", "run_id", "experiment_id", "run_deleted_at",
        "trained_by", "run_started_by", "registered_by",
    )  # fmt: skip
    vouchers = Voucher.objects.filter(
        digest=OuterRef("artifact_version__digest"),
        version__model__registry__project=detail.change_request.project_id,
        problem="",
    )
    name = Coalesce(NullIf("vouched_by__full_name", Value("")), "vouched_by__username")
    names = vouchers.values_list(name).order_by(name).distinct()
    rows = rows.annotate(voucher_names=ArraySubquery(names))
    return list(rows.select_related("model__registry", "model__artifact").order_by("model__name"))


def _find_tickets(detail: ChangeRequestDetail) -> list[Reference]:
    """Return the tickets besides the request's own, which is in the page's header."""
    request, commits = detail.change_request, detail.commits
    texts = [request.reason, request.release.notes, *(commit.title for commit in commits.new)]
    texts += [pull_request.title for pull_request in commits.merged]
    tickets = {
        key: Reference(key, "", get_ticket_url(key, detail), "ticket")
        for key in find_ticket_keys("\n".join(texts))
    }
    tickets |= {ticket.name: ticket for ticket in commits.tickets}
    return [ticket for name, ticket in tickets.items() if name != request.ticket]


def _build_report_line(row: dict[str, Any], detail: ChangeRequestDetail) -> ReportLine:
    parts = [
        get_kind_title(row["kind"]),
        row["name"] if row["has_siblings"] else "",
        row["artifact"] if detail.items[1:] else "",
    ]
    return ReportLine(
        name=" · ".join(filter(None, parts)),
        outcome=row["outcome"],
        summary=row["summary"],
        url=get_report_url(row["id"], row["artifact_version_id"], detail.change_request.release),
    )
