"""Inventory results as table rows, for the CSV export."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from deployments.advisories.models import FeedSettings
from deployments.inventory.details import Match, describe_matches
from deployments.inventory.findings import get_waiver_state
from deployments.inventory.running import RunningArtifact
from deployments.inventory.search import SearchResult

CSV_COLUMNS: Final = (
    "status", "project", "environment", "tier", "artifact", "version", "digest", "change_request",
    "scanned_at", "sbom_at", "reason", "since", "approved_by", "package", "ecosystem", "package_version",
    "vulnerabilities", "severity", "fixed_in", "vex", "waivers", "quarantined", "distribution", "matched_as",
    "known_exploited", "advisories", "accepted_risks", "exploited_unknown",
)  # fmt: skip


def iter_csv_rows(result: SearchResult) -> Iterator[Sequence[Any]]:
    """Yield a row for each matching package, each unknown artifact and each artifact without a match."""
    is_kev_unknown = FeedSettings.load().is_kev_unknown
    return ([*row, is_kev_unknown] for row in _iter_rows(result))


def _iter_rows(result: SearchResult) -> Iterator[Sequence[Any]]:
    for match in describe_matches(result, result.matches[:]):
        yield from _iter_match_rows(match)
    for unknown in map(result.explain_unknown, result.unknown[:]):
        yield _build_row("unknown", unknown.item, unknown.reason)
    for item in result.not_found[:]:
        yield _build_row("not_found", item)


def _iter_match_rows(match: Match) -> Iterator[Sequence[Any]]:
    statements = [f"{entry['vulnerability']}: {entry['status']}" for entry in match.vex]
    waivers = [
        f"{waiver.gate} ({get_waiver_state(waiver)}): {waiver.reason}" for waiver in match.waivers
    ]
    for package in match.packages:
        found = package.vulnerabilities
        is_suppressed = found and all(entry.suppressed_by for entry in found)
        yield _build_row(
            "uncertain" if package.uncertain else "suppressed" if is_suppressed else "found",
            match.item,
            " ".join(match.uncertain),
            match.since,
            "; ".join(match.approved_by),
            package.name,
            package.ecosystem,
            package.version,
            "; ".join(entry.id for entry in found),
            "; ".join(entry.severity for entry in found),
            "; ".join(entry.fixed_in for entry in found),
            "; ".join(statements),
            "; ".join(waivers),
            match.is_quarantined,
            package.distribution,
            package.matched_as,
            "; ".join(entry.id for entry in found if entry.known_exploited),
            "; ".join(entry.advisory_url for entry in found if entry.advisory_url),
            "; ".join(
                f"{entry.id} until {entry.accepted_until:%Y-%m-%d}"
                for entry in found
                if entry.accepted_until
            ),
        )


def _build_row(status: str, item: RunningArtifact, *details: Any) -> Sequence[Any]:
    location = item.location
    row = [
        status, location.project, location.name, location.tier, item.artifact, item.version, item.digest,
        item.number and f"CR-{item.number}", item.scanned_at, item.sbom_at, *details,
    ]  # fmt: skip
    return row + [None] * (CSV_COLUMNS.index("exploited_unknown") - len(row))
