"""The portfolio overview: vulnerabilities that run now, and how much the reports cover."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, NamedTuple

from django.contrib.postgres.aggregates import BoolOr
from django.db.models import Count, Max, Min, Q
from django.utils import timezone

from catalog.models import Tier
from deployments.inventory.coverage import SBOM, SCAN, find_gaps, find_unindexed
from deployments.inventory.feed_coverage import StoredArtifact
from deployments.inventory.findings import SEVERITY_ORDER
from deployments.inventory.scope import EntryList, InventoryScope
from deployments.inventory.search import UnknownArtifact
from deployments.models import EnvironmentVulnerability
from deployments.models.inventory import FeedCoverage
from releases.models import Package

RECENT_SCAN_AGE: Final = timedelta(days=7)


class RunningVulnerability(NamedTuple):
    """A vulnerability and the number of environments that run it."""

    name: str
    rank: int
    is_exploited: bool
    is_fixable: bool
    first_package: int
    last_package: int
    environments: int
    production: int
    suppressed: int
    """Further environments, in which VEX statements or the scanner suppress it."""
    package: str = ""
    """The name of the first package, from ``add_package_names``."""

    @property
    def severity(self) -> str:
        return SEVERITY_ORDER[self.rank]

    @property
    def has_more_packages(self) -> bool:
        return self.first_package != self.last_package

    @property
    def sort_key(self) -> tuple[bool, bool, int, int, int, str]:
        """Known exploited vulnerabilities come first, and fully suppressed ones last."""
        return (
            not self.environments, not self.is_exploited, self.rank, -self.production,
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
    with_feeds: int
    """Zero if the advisory feeds are off."""
    fully_matched: int
    unindexed: int
    unknown: EntryList

    @property
    def coverage(self) -> list[tuple[str, int]]:
        """The coverage counts with their labels."""
        return [
            ("SBOM", self.with_sbom),
            ("Vulnerability scan", self.with_scan),
            (f"Scan in the last {RECENT_SCAN_AGE.days} days", self.with_recent_scan),
            *([("Matched against advisories", self.fully_matched)] if self.with_feeds else []),
        ]

    @property
    def severities(self) -> list[tuple[str, int, int]]:
        """Each severity with its number of unsuppressed vulnerabilities, and of those in production."""
        anywhere = Counter(row.severity for row in self.vulnerabilities if row.environments)
        production = Counter(row.severity for row in self.vulnerabilities if row.production)
        return [(name, anywhere[name], production[name]) for name in SEVERITY_ORDER]


def build_overview(scope: InventoryScope) -> Overview:
    """Summarize the running artifacts. Runs two queries."""
    is_matched = Q(feed_coverage=FeedCoverage.COMPLETE)
    is_unchecked = Q(feed_coverage=FeedCoverage.UNKNOWN) | (Q(lacks_scan=True) & ~is_matched)
    is_unknown = scope.is_doubtful | Q(lacks_sbom=True) | is_unchecked
    is_indexed = Q(version_id__isnull=False, is_unindexed=False)
    has_scan = is_indexed & Q(lacks_scan=False)
    is_recent = Q(scanned_at__gte=timezone.now() - RECENT_SCAN_AGE)
    counts = scope.entries.aggregate(
        artifacts=Count("version_id"),
        with_sbom=Count("pk", filter=is_indexed & Q(lacks_sbom=False)),
        with_scan=Count("pk", filter=has_scan),
        with_recent_scan=Count("pk", filter=has_scan & is_recent),
        with_feeds=Count("pk", filter=~Q(feed_coverage=FeedCoverage.OFF)),
        fully_matched=Count("pk", filter=is_matched),
        unindexed=Count("pk", filter=Q(is_unindexed=True)),
        unknown=Count("pk", filter=is_unknown),
    )
    counts["unknown"] = EntryList(scope, is_unknown, counts["unknown"])
    return Overview(_load_vulnerabilities(scope), **counts)


def explain_unknown(item: StoredArtifact) -> UnknownArtifact:
    """Return the doubts about an entry of ``Overview.unknown``."""
    kinds = () if item.feed_coverage == FeedCoverage.COMPLETE else (SBOM, SCAN)
    gaps = [gap for kind in kinds for gap in find_gaps(item, kind, timezone.now())]
    return UnknownArtifact(item, [*gaps, *item.feed_doubts, *find_unindexed(item), *item.doubts])


def add_package_names(rows: Sequence[RunningVulnerability]) -> list[RunningVulnerability]:
    """Return the rows with their ``package``. Runs one query."""
    packages = Package.objects.filter(pk__in=[row.first_package for row in rows])
    names = dict(packages.values_list("pk", "name"))
    return [row._replace(package=names.get(row.first_package, "")) for row in rows]


def _load_vulnerabilities(scope: InventoryScope) -> list[RunningVulnerability]:
    """Return the vulnerabilities, most urgent first."""
    rows = (
        scope.filter(EnvironmentVulnerability)
        .values_list("name")
        .annotate(
            highest=Min("rank"),
            exploited=BoolOr("is_exploited"),
            fixable=BoolOr("is_fixable"),
            first=Min("first_package"),
            last=Max("last_package"),
            environments=Count("pk", filter=Q(is_suppressed=False)),
            production=Count("pk", filter=Q(is_suppressed=False, tier=Tier.PRODUCTION)),
            suppressed=Count("pk", filter=Q(is_suppressed=True)),
        )
    )
    return sorted((RunningVulnerability(*row) for row in rows), key=lambda row: row.sort_key)
