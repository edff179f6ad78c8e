"""Arrange the dashboard's rows for the page: a column for each tier and a tile for each environment.

Projects name their environments differently, so tiers are the only columns that they share.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import lru_cache
from itertools import groupby
from typing import Any, Final

from django.urls import reverse
from django.utils import timezone

from catalog.models import ArtifactKind, Tier
from catalog.templatetags.status_styles import get_status_style
from catalog.templatetags.ui import moment
from catalog.zones import localize_timestamps
from deployments.status.health import HealthStatus
from portal.dashboard.grid import Cell, Row
from portal.dashboard.selection import ProjectSummary
from releases.changes.list_rows import get_change_request_url

_AGE_UNITS: Final = (("y", 365 * 86400), ("d", 86400), ("h", 3600), ("m", 60))
_SHORT_LABELS: Final = {"Quarantined content is deployed": "Quarantined"}


@dataclass(frozen=True)
class Column:
    """A tier. It is wide if a project has several environments in it."""

    tier: str
    label: str
    is_wide: bool


def build_columns(rows: Sequence[Row]) -> list[Column]:
    """Return the tiers that the rows use."""
    sizes = {
        tier: max((len(_get_cells(row, tier)) for row in rows), default=0) for tier in Tier.values
    }
    return [Column(tier, str(Tier(tier).label), size > 1) for tier, size in sizes.items() if size]


def order_by_team(projects: Sequence[ProjectSummary]) -> list[ProjectSummary]:
    """Order projects by team, with those without a team last."""
    return sorted(
        projects,
        key=lambda project: (
            (0, project.team.name.casefold(), project.team.slug) if project.team else (1, "", "")
        ),
    )


def build_groups(
    rows: Sequence[Row], columns: Sequence[Column], *, by_team: bool
) -> list[dict[str, Any]]:
    """Return the table's row groups. Without grouping, there is one without a title."""
    return [
        {
            "title": team.name if team else "No team" if by_team else "",
            "rows": [_build_row(row, columns) for row in members],
        }
        for team, members in groupby(rows, lambda row: row.project.team if by_team else None)
    ]


def format_age(since: datetime | None) -> str:
    """Format the time since a deployment in its largest unit, such as ``3d``."""
    if since is None:
        return ""
    seconds = int((timezone.now() - since).total_seconds())
    ages = (f"{seconds // length}{unit}" for unit, length in _AGE_UNITS if seconds >= length)
    return next(ages, "now")


def _get_cells(row: Row, tier: str) -> list[Cell]:
    return [cell for cell in row.cells if cell.environment.tier == tier]


def _build_row(row: Row, columns: Sequence[Column]) -> dict[str, Any]:
    project = row.project
    return {
        "slug": project.slug,
        "name": project.name,
        "url": _get_url("portal:project", project.slug),
        "has_models": project.has_models,
        "tiers": [
            [_build_tile(cell, project.slug) for cell in _get_cells(row, column.tier)]
            for column in columns
        ],
    }


def _build_tile(cell: Cell, slug: str) -> dict[str, Any]:
    environment, state, health = cell.environment, cell.state, cell.health
    needs_attention = health.status in {HealthStatus.PROBLEM, HealthStatus.WARNING}
    details = [
        f"{environment.name}: {health.badge.label}",
        *([f"Deployed {moment(state.since)}"] if state.since else []),
        *(f"{run.display_name} {run.version}" for run in state.applied),
        *([f"Self-reported: {health.reported_versions}"] if health.manual_fixes else []),
        *(note.message for note in health.notes),
    ]
    is_unwatched = not needs_attention and any(note.kind == "not_compared" for note in health.notes)
    return {
        "id": str(environment.pk),
        "name": environment.name,
        "has_own_name": environment.name != environment.tier,
        "url": _get_url("deployments:environment", slug, environment.name),
        "status": health.status.value,
        "badge": replace(health.badge, tone="neutral") if is_unwatched else health.badge,
        "details": "\n".join(details),
        "release": _describe_release(cell),
        "age": "" if health.manual_fixes else format_age(state.since),
        "models": ", ".join(
            f"{run.display_name} {run.version}"
            for run in state.applied
            if run.kind == ArtifactKind.MODEL
        ),
        "issue": _build_issue(cell) if needs_attention else None,
        "not_applied": ", ".join(f"{run.display_name} {run.version}" for run in state.not_applied),
        "restrictions": [
            {"style": restriction.style, "message": localize_timestamps(restriction.message)}
            for restriction in {item.kind: item for item in cell.restrictions}.values()
        ],
        "pending": _build_pending(cell) if cell.pending else None,
        "promotion": cell.promotion,
        "promote_url": _build_promote_url(cell, slug),
    }


def _describe_release(cell: Cell) -> str:
    """A manual fix's version replaces the release if it covers every artifact."""
    fixes = cell.health.manual_fixes
    if not fixes:
        return cell.state.release
    version, *others = {fixes.get(name, "") for name in (*cell.state.by_artifact, *fixes)}
    if version and not others:
        return f"{version} (manual)"
    return f"{cell.state.release} (modified)".strip()


def _build_issue(cell: Cell) -> dict[str, str]:
    label, (issue, *others) = cell.health.badge.label, cell.health.issues
    return {
        "label": _SHORT_LABELS.get(label, label) + (f" +{len(others)}" if others else ""),
        "message": localize_timestamps(issue.message),
        "url": issue.url,
    }


def _build_pending(cell: Cell) -> dict[str, Any]:
    change = cell.pending[0]
    return {
        "change": change,
        "style": get_status_style(change.state),
        "url": get_change_request_url(change.number),
        "others": f"+{cell.pending_count - 1}" if cell.pending_count > 1 else "",
    }


def _build_promote_url(cell: Cell, slug: str) -> str:
    if cell.promotion is None:
        return ""
    page = _get_url("releases:new-change-request", slug)
    return f"{page}?release={cell.promotion.release_id}&environment={cell.environment.pk}"


@lru_cache(maxsize=8192)
def _get_url(route: str, *names: str) -> str:
    return reverse(route, args=names)
