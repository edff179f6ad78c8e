"""Derive the running artifacts of environments, with their exposure and health.

The triggers in the migration ``0023_mark_inventory_stale`` cover every column that this reads.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from django.utils import timezone

from catalog.models import Environment
from deployments.inventory.coverage import SBOM, SCAN, find_gaps, find_missing_cves, find_unindexed
from deployments.inventory.findings import (
    SEVERITY_ORDER,
    IndexedFinding,
    apply_statements,
    load_findings,
    load_statements,
    load_waivers,
    waiver_covers,
)
from deployments.inventory.running import RunningArtifact, get_artifacts_in
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.status.health import HealthStatus, assess_health
from deployments.status.live_status import with_live_status
from releases.models import Waiver
from releases.models.inventory import INDEX_FORMAT

Fields = dict[str, Any]


class EnvironmentRows(NamedTuple):
    """The fields of an environment's summary, entries and vulnerabilities."""

    summary: Fields
    entries: list[Fields]
    vulnerabilities: list[Fields]


class _Listed(NamedTuple):
    finding: IndexedFinding
    is_suppressed: bool
    is_exposed: bool
    """Whether it is critical, and neither suppressed nor waived."""


def derive_environments(project_ids: Collection[int]) -> dict[int, dict[int, EnvironmentRows]]:
    """Return the rows by project and environment, in a constant number of queries."""
    now = timezone.now()
    environments = Environment.objects.filter(project__in=project_ids).select_related("project")
    states = get_deployed_states(with_live_status(environments))
    quarantines = get_quarantines_by_environment(states)
    running = get_artifacts_in([environment for environment, _ in states])
    waivers = load_waivers(running)
    items, listed = defaultdict(list), _list_findings(running, waivers)
    for item in running:
        items[item.location.id].append(item)
    derived: dict[int, dict[int, EnvironmentRows]] = defaultdict(dict)
    for environment, state in states:
        pk = environment.pk
        entries = [
            _build_entry(item, now)
            | {"environment_position": environment.position, "position": position}
            for position, item in enumerate(items[pk])
        ]
        critical = sorted({row.finding.name for row in listed[pk] if row.is_exposed})
        health = assess_health(environment, state, quarantines[pk], critical)
        summary = {
            "critical": critical,
            "has_gaps": any(entry["lacks_scan"] or entry["is_unindexed"] for entry in entries)
            or any(doubt.code == "drift" for item in items[pk] for doubt in item.doubts),
            "has_problem": health.status == HealthStatus.PROBLEM,
            "valid_until": _find_next_expiry(items[pk], waivers.get(pk, ()), now),
            "index_format": INDEX_FORMAT,
        }
        tables = ([], []) if environment.retired_at else (entries, _merge_findings(listed[pk]))
        derived[environment.project_id][pk] = EnvironmentRows(
            summary, *([{"tier": environment.tier, **row} for row in rows] for rows in tables)
        )
    return derived


def _build_entry(item: RunningArtifact, now: datetime) -> Fields:
    return {
        **item.to_fields(),
        "project_slug": item.location.project,
        "environment_name": item.location.name,
        "report_ids": [report.id for report in item.reports],
        "scanned_at": item.scanned_at,
        "sbom_at": item.sbom_at,
        "has_doubts": bool(item.doubts),
        "is_unindexed": bool(find_unindexed(item)),
        "lacks_sbom": bool(find_gaps(item, SBOM, now)),
        "lacks_scan": bool(find_gaps(item, SCAN, now)),
        "lacks_cves": bool(find_missing_cves(item)),
    }


def _list_findings(
    running: Sequence[RunningArtifact], waivers: Mapping[int, Sequence[Waiver]]
) -> Mapping[int, Sequence[_Listed]]:
    """Return the findings by environment."""
    findings, statements, listed = (
        load_findings(running),
        load_statements(running),
        defaultdict(list),
    )
    for item in running:
        active = [waiver for waiver in waivers.get(item.location.id, ()) if waiver.is_standing]
        own = statements.get(item, ())
        for finding in (entry for report in item.reports for entry in findings.get(report.id, ())):
            is_suppressed = finding.is_ignored or apply_statements(finding, own, item)[1]
            is_exposed = (
                finding.severity == "critical"
                and not is_suppressed
                and not any(waiver_covers(waiver, finding, item) for waiver in active)
            )
            listed[item.location.id].append(_Listed(finding, is_suppressed, is_exposed))
    return listed


def _merge_findings(listed: Iterable[_Listed]) -> Iterator[Fields]:
    """Yield one row for each vulnerability that has an ID."""
    by_name = defaultdict(list)
    for row in listed:
        by_name[row.finding.name].append(row)
    for name in sorted(filter(None, by_name)):
        findings = [row.finding for row in by_name[name]]
        yield {
            "name": name,
            "rank": min(SEVERITY_ORDER.index(finding.severity) for finding in findings),
            "is_exploited": any(finding.is_exploited for finding in findings),
            "is_fixable": any(finding.fixed_in for finding in findings),
            "is_suppressed": all(row.is_suppressed for row in by_name[name]),
            "first_package": min(finding.package_id for finding in findings),
            "last_package": max(finding.package_id for finding in findings),
        }


def _find_next_expiry(
    items: Iterable[RunningArtifact], waivers: Iterable[Waiver], now: datetime
) -> datetime | None:
    times = [report.valid_until for item in items for report in item.reports]
    times += [waiver.expires_at for waiver in waivers if waiver.ended_at is None]
    return min((time for time in times if time and time > now), default=None)
