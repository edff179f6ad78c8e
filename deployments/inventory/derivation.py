"""Derive the running artifacts of environments, with their exposure and health.

The triggers in the migration ``0023_mark_inventory_stale`` cover every column that this reads,
except those of the advisory feeds, which call ``deployments.advisories.stale_marks``.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.utils import timezone

from catalog.models import Environment
from deployments.inventory.assessment import Assessment
from deployments.inventory.coverage import SBOM, SCAN, find_gaps, find_missing_cves, find_unindexed
from deployments.inventory.feed_coverage import LIMITED_FEED_GAPS, describe_gaps, rate_coverage
from deployments.inventory.finding_plan import FindingPlanner
from deployments.inventory.findings import (
    SEVERITY_ORDER,
)
from deployments.inventory.running import RunningArtifact, get_artifacts_in
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.live_state.quarantined_environments import get_quarantines_by_environment
from deployments.models.inventory import FeedCoverage
from deployments.status.health import HealthStatus, assess_health
from deployments.status.live_status import with_live_status
from releases.models.inventory import INDEX_FORMAT

SUMMARY_FORMAT: Final = INDEX_FORMAT + 2
"""Increase it when the health rules change, so that the rows of earlier releases are derived again."""

Fields = dict[str, Any]


class EnvironmentRows(NamedTuple):
    """The fields of an environment's summary, entries and vulnerabilities."""

    summary: Fields
    entries: list[Fields]
    vulnerabilities: list[Fields]


def derive_environments(project_ids: Collection[int]) -> dict[int, dict[int, EnvironmentRows]]:
    """Return the rows by project and environment, in a constant number of queries."""
    now = timezone.now()
    environments = Environment.objects.filter(project__in=project_ids).select_related("project")
    states = get_deployed_states(with_live_status(environments))
    quarantines = get_quarantines_by_environment(states)
    loaded = [environment for environment, _ in states]
    running = RunningVulnerabilities(get_artifacts_in(loaded))
    items, planner = running.items, FindingPlanner(loaded, running, now)
    derived: dict[int, dict[int, EnvironmentRows]] = defaultdict(dict)
    for environment, state in states:
        pk = environment.pk
        entries = [
            _build_entry(item, running, now)
            | {"environment_position": environment.position, "position": position}
            for position, item in enumerate(items[pk])
        ]
        listed = [row for item in items[pk] for row in running.assessments[item]]
        expiries = [
            *running.iter_expiries(pk),
            *(row.accepted_until for row in planner.findings[pk]),
        ]
        critical = sorted({row.finding.name for row in listed if row.is_exposed})
        health = assess_health(environment, state, quarantines[pk], critical)
        summary = {
            "critical": critical,
            "has_gaps": any(map(_is_unchecked, entries))
            or any(doubt.code == "drift" for item in items[pk] for doubt in item.doubts),
            "has_problem": health.status == HealthStatus.PROBLEM,
            "valid_until": min((time for time in expiries if time and time > now), default=None),
            "has_outdated_findings": any(planner.plan(environment)),
            "index_format": SUMMARY_FORMAT,
        }
        tables = ([], []) if environment.retired_at else (entries, _merge_findings(listed))
        derived[environment.project_id][pk] = EnvironmentRows(
            summary, *([{"tier": environment.tier, **row} for row in rows] for rows in tables)
        )
    return derived


def _build_entry(item: RunningArtifact, running: RunningVulnerabilities, now: datetime) -> Fields:
    gaps, lacks_sbom = running.get_gaps(item), bool(find_gaps(item, SBOM, now))
    is_matched = running.uses_feeds and item.version_id is not None
    coverage = rate_coverage(gaps, lacks_sbom=lacks_sbom) if is_matched else FeedCoverage.OFF
    return {
        **item.to_fields(),
        "project_slug": item.location.project,
        "environment_name": item.location.name,
        "report_ids": [report.id for report in item.reports],
        "scanned_at": item.scanned_at,
        "sbom_at": item.sbom_at,
        "has_doubts": bool(item.doubts),
        "is_unindexed": bool(find_unindexed(item)),
        "lacks_sbom": lacks_sbom,
        "lacks_scan": bool(find_gaps(item, SCAN, now)),
        "lacks_cves": bool(find_missing_cves(item)),
        "feed_coverage": coverage.value,
        "feed_doubts": list(map(list, describe_gaps(gaps))),
        "limited_releases": sorted(gap.subject for gap in gaps if gap.code in LIMITED_FEED_GAPS),
    }


def _is_unchecked(entry: Fields) -> bool:
    """A scan makes up for packages that no feed covers, but not for a stale feed or a missing SBOM."""
    coverage = entry["feed_coverage"]
    needs_scan = entry["lacks_scan"] and coverage != FeedCoverage.COMPLETE
    return bool(needs_scan or entry["is_unindexed"] or coverage == FeedCoverage.UNKNOWN)


def _merge_findings(listed: Iterable[Assessment]) -> Iterator[Fields]:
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
            "is_suppressed": all(row.suppressed_by for row in by_name[name]),
            "first_package": min(finding.package_id for finding in findings),
            "last_package": max(finding.package_id for finding in findings),
        }
