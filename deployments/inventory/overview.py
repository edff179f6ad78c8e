"""The portfolio overview: vulnerabilities that run now, and how much the reports cover."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, NamedTuple

import orjson
from django.utils import timezone

from catalog.models import Tier
from common.db.raw_sql import fetch_with_custom_plan
from deployments.inventory.coverage import SBOM, SCAN, find_gaps, find_unindexed, is_fully_covered
from deployments.inventory.findings import (
    SEVERITY_ORDER,
    apply_statements,
    load_findings,
    load_statements,
)
from deployments.inventory.running import Doubt, RunningArtifact, format_array
from deployments.inventory.search import UnknownArtifact
from releases.models import Vulnerability
from report_formats.kind import as_list

RECENT_SCAN_AGE: Final = timedelta(days=7)

# Grouped by ID first, so that names are joined and compared once per vulnerability.
# OFFSET 0 keeps the lookup on its index, so that the findings of earlier versions are not read.
_VULNERABILITIES_SQL: Final = """
WITH found AS (
    SELECT f.vulnerability_id, min(array_position(%(severities)s::text[], f.severity::text)) AS rank,
        bool_or(f.is_exploited) AS is_exploited, bool_or(f.fixed_in <> '') AS is_fixable,
        min(f.package_id) AS first_package, max(f.package_id) AS last_package,
        string_agg(running.environment::text, ',')
            FILTER (WHERE f.is_ignored OR suppressed.finding IS NOT NULL) AS suppressed_in,
        string_agg(running.environment::text, ',')
            FILTER (WHERE NOT f.is_ignored AND suppressed.finding IS NULL) AS counted_in
    FROM unnest(%(reports)s::bigint[], %(environments)s::bigint[]) AS running (report, environment)
    CROSS JOIN LATERAL (SELECT * FROM releases_reportfinding WHERE evidence_id = running.report OFFSET 0) f
    LEFT JOIN unnest(%(suppressed)s::bigint[], %(suppressed_in)s::bigint[])
        AS suppressed (finding, environment)
        ON suppressed.finding = f.id AND suppressed.environment = running.environment
    GROUP BY f.vulnerability_id
)
SELECT v.name, min(rank), bool_or(is_exploited), bool_or(is_fixable), min(p.name),
    min(first_package) <> max(last_package),
    string_agg(suppressed_in, ','), string_agg(counted_in, ',')
FROM found
JOIN releases_vulnerability v ON v.id = found.vulnerability_id AND v.name <> ''
JOIN releases_package p ON p.id = found.first_package
GROUP BY v.name
"""


class RunningVulnerability(NamedTuple):
    """A vulnerability and the number of environments that run it."""

    name: str
    rank: int
    is_exploited: bool
    is_fixable: bool
    package: str
    has_more_packages: bool
    environments: int
    production: int
    suppressed: int
    """Further environments, in which VEX statements or the scanner suppress it."""

    @property
    def severity(self) -> str:
        return SEVERITY_ORDER[self.rank - 1]

    @property
    def sort_key(self) -> tuple[bool, int, bool, int, int, str]:
        """Fully suppressed vulnerabilities come last."""
        return (
            not self.environments, self.rank, not self.is_exploited, -self.production,
            -self.environments, self.name,
        )  # fmt: skip


@dataclass(frozen=True)
class Overview:
    """The coverage counts refer to ``artifacts``, the artifact versions in all environments."""

    vulnerabilities: Sequence[RunningVulnerability]
    artifacts: int
    with_sbom: int
    with_scan: int
    with_recent_scan: int
    unknown: Sequence[UnknownArtifact]

    @property
    def coverage(self) -> list[tuple[str, int]]:
        """The coverage counts with their labels."""
        return [
            ("SBOM", self.with_sbom),
            ("Vulnerability scan", self.with_scan),
            (f"Scan in the last {RECENT_SCAN_AGE.days} days", self.with_recent_scan),
        ]

    @property
    def severities(self) -> list[tuple[str, int, int]]:
        """Each severity with its number of unsuppressed vulnerabilities, and of those in production."""
        anywhere = Counter(row.severity for row in self.vulnerabilities if row.environments)
        production = Counter(row.severity for row in self.vulnerabilities if row.production)
        return [(name, anywhere[name], production[name]) for name in SEVERITY_ORDER]


def build_overview(running: Sequence[RunningArtifact]) -> Overview:
    """Summarize the running artifacts. Runs at most four queries."""
    now, counts, unknown = timezone.now(), Counter[str](), []
    for item in running:
        if is_fully_covered(item, SBOM) and is_fully_covered(item, SCAN):
            sbom_gaps = scan_gaps = unindexed = list[Doubt]()
        else:
            sbom_gaps, scan_gaps = find_gaps(item, SBOM, now), find_gaps(item, SCAN, now)
            unindexed = find_unindexed(item)
        if doubts := [*sbom_gaps, *scan_gaps, *unindexed, *item.doubts]:
            unknown.append(UnknownArtifact(item, doubts))
        if item.version_id and not unindexed:
            counts[SBOM] += not sbom_gaps
            counts[SCAN] += not scan_gaps
            counts["recent"] += not scan_gaps and now - (item.scanned_at or now) <= RECENT_SCAN_AGE
    artifacts = sum(item.version_id is not None for item in running)
    return Overview(
        _load_vulnerabilities(running),
        artifacts,
        counts[SBOM],
        counts[SCAN],
        counts["recent"],
        unknown,
    )


def _load_vulnerabilities(running: Sequence[RunningArtifact]) -> list[RunningVulnerability]:
    """Return the vulnerabilities, most urgent first."""
    reports = [(report.id, item.location.id) for item in running for report in item.reports]
    suppressed = list(_iter_suppressed(running))
    parameters = {
        "severities": list(SEVERITY_ORDER),
        "reports": format_array(pk for pk, _ in reports),
        "environments": format_array(environment for _, environment in reports),
        "suppressed": format_array(finding for finding, _ in suppressed),
        "suppressed_in": format_array(environment for _, environment in suppressed),
    }
    production = {item.location.id for item in running if item.location.tier == Tier.PRODUCTION}
    rows = []
    for *columns, suppressed_in, counted_in in fetch_with_custom_plan(
        _VULNERABILITIES_SQL, parameters
    ):
        counted = _parse_ids(counted_in)
        counts = len(counted), len(counted & production), len(_parse_ids(suppressed_in) - counted)
        rows.append(RunningVulnerability._make([*columns, *counts]))
    return sorted(rows, key=lambda row: row.sort_key)


def _parse_ids(text: str | None) -> set[int]:
    return set(orjson.loads(f"[{text}]")) if text else set()


def _iter_suppressed(running: Sequence[RunningArtifact]) -> Iterator[tuple[int, int]]:
    """Yield the IDs of each finding and environment in which VEX statements suppress it."""
    statements = load_statements(running)
    identifiers = {
        str(name).upper()
        for own in statements.values()
        for statement in own
        for name in (statement["vulnerability"], *as_list(statement.get("aliases")))
    }
    if not identifiers:
        return
    stated = Vulnerability.objects.filter(identifiers__overlap=list(identifiers))
    findings = load_findings(statements, "vulnerability_id", stated.values_list("pk", flat=True))
    for item, own in statements.items():
        for finding in (entry for report in item.reports for entry in findings.get(report.id, ())):
            if apply_statements(finding, own, item)[1]:
                yield finding.id, item.location.id
