"""Answer "Where does this run?": split what runs into matches, unknowns and artifacts without a match."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from django.contrib.postgres.aggregates import BoolOr
from django.db.models import Count, Min, Q
from django.template.defaultfilters import pluralize
from django.utils import timezone

from catalog.models import Tier
from common.db.arrays import is_in
from deployments.inventory.coverage import (
    SBOM,
    SCAN,
    find_gaps,
    find_missing_cves,
    find_unindexed,
)
from deployments.inventory.matching import (
    Aliases,
    PackageMatch,
    find_similar_packages,
    match_packages,
    match_vulnerability,
    resolve_aliases,
)
from deployments.inventory.query import InventoryQuery
from deployments.inventory.running import Doubt, RunningArtifact
from deployments.inventory.scope import EntryList, InventoryScope

MAX_OTHER_VERSIONS: Final = 20


class UnknownArtifact(NamedTuple):
    """A running artifact about which the inventory cannot be certain."""

    item: RunningArtifact
    doubts: Sequence[Doubt]

    @property
    def reason(self) -> str:
        """All messages, without repetitions."""
        return " ".join(dict.fromkeys(doubt.message for doubt in self.doubts))


class OtherVersion(NamedTuple):
    """A version outside the range, and the number of environments that run it."""

    name: str
    version: str
    environments: int


@dataclass
class SearchResult:
    """Every running artifact is in at least one list. A match can also be unknown."""

    query: InventoryQuery
    aliases: Aliases | None
    by_report: Mapping[int, Sequence[PackageMatch]]
    environments: Mapping[int, AbstractSet[tuple[int, str]]]
    """The IDs and tiers of the environments in which each report of ``by_report`` runs."""
    matches: EntryList
    unknown: EntryList
    not_found: EntryList
    """Oldest report first, because a scan cannot find what was published after it."""
    unknown_environments: int
    oldest_report_at: datetime | None
    """That of the first artifact in ``not_found``."""
    other_versions: list[OtherVersion]
    similar_packages: list[str]
    is_incomplete: bool
    """Whether reports are waiting to be indexed."""

    @property
    def headline(self) -> str:
        """The answer in a few words."""
        if not self.matches:
            return "No matches so far" if self.is_incomplete else "No matches"
        return f"Found in {self.describe_environments(self.by_report)}"

    @property
    def unknown_summary(self) -> str:
        """What the answer does not cover, or an empty string."""
        artifacts, environments = len(self.unknown), self.unknown_environments
        if not artifacts:
            return ""
        return (
            f"Unknown for {artifacts} artifact{pluralize(artifacts)} "
            f"in {environments} environment{pluralize(environments)}"
        )

    def describe_environments(self, reports: Iterable[int]) -> str:
        """Return where matching reports run, such as "9 environments, 5 in production"."""
        found = {environment for pk in reports for environment in self.environments[pk]}
        production = sum(tier == Tier.PRODUCTION for _, tier in found)
        return f"{len(found)} environment{pluralize(len(found))}, {production} in production"

    def explain_unknown(self, item: RunningArtifact) -> UnknownArtifact:
        """Return the doubts about an entry of ``unknown``."""
        gaps = find_unindexed(item)
        if not any(report.id in self.by_report for report in item.reports):
            gaps = [*find_gaps(item, SCAN if self.aliases else SBOM, timezone.now()), *gaps]
            if self.aliases and not self.aliases.covers_advisories:
                gaps += find_missing_cves(item)
        return UnknownArtifact(item, [*gaps, *item.doubts])


def search_inventory(query: InventoryQuery, scope: InventoryScope) -> SearchResult:
    """Search the running artifacts for vulnerability IDs or packages.

    Raises:
        InvalidInput: too many package versions match.
    """
    aliases, others, similar = None, list[PackageMatch](), []
    if query.packages:
        packages, others, unlisted = match_packages(query.packages, scope)
        if unlisted and not (packages or others):
            similar = find_similar_packages(unlisted, scope)
    else:
        aliases = resolve_aliases(query.vulnerabilities, scope.user)
        packages = match_vulnerability(aliases, scope)
    by_report = defaultdict(list)
    for package in packages:
        for report in set(package.reports):
            by_report[report].append(package)
    reports = [*by_report, *(report for other in others for report in other.reports)]
    links = scope.reports.filter(is_in("evidence_id", reports))
    environments, entries = defaultdict(set), set()
    for report, entry, environment, tier in links.values_list(
        "evidence_id", "entry", "environment", "tier"
    ):
        environments[report].add((environment, tier))
        if report in by_report:
            entries.add(entry)
    is_match, reported_at = Q(is_in("pk", entries)), "scanned_at" if aliases else "sbom_at"
    is_unknown = scope.is_doubtful | (_build_gap_condition(aliases) & ~is_match)
    is_not_found = ~(scope.is_doubtful | _build_gap_condition(aliases) | is_match)
    totals = scope.entries.aggregate(
        unknown=Count("pk", filter=is_unknown),
        environments=Count("environment", distinct=True, filter=is_unknown),
        not_found=Count("pk", filter=is_not_found),
        oldest=Min(reported_at, filter=is_not_found),
        is_incomplete=BoolOr("is_unindexed", default=False),
    )
    return SearchResult(
        query=query,
        aliases=aliases,
        by_report=dict(by_report),
        environments=environments,
        matches=EntryList(scope, is_match, len(entries)),
        unknown=EntryList(scope, is_unknown, totals["unknown"]),
        not_found=EntryList(scope, is_not_found, totals["not_found"], (reported_at,)),
        unknown_environments=totals["environments"],
        oldest_report_at=totals["oldest"],
        other_versions=_count_environments(others, environments),
        similar_packages=similar,
        is_incomplete=totals["is_incomplete"],
    )


def _build_gap_condition(aliases: Aliases | None) -> Q:
    """Return the condition that an entry's reports cannot rule out a match."""
    if aliases is None:
        return Q(lacks_sbom=True)
    return Q(lacks_scan=True) | (Q() if aliases.covers_advisories else Q(lacks_cves=True))


def _count_environments(
    matches: Sequence[PackageMatch], by_report: Mapping[int, AbstractSet[tuple[int, str]]]
) -> list[OtherVersion]:
    """Return the versions that run in the most environments."""
    by_version: dict[tuple[str, str], set[tuple[int, str]]] = defaultdict(set)
    for match in matches:
        for report_id in match.reports:
            by_version[match.matched_name, match.matched_version] |= by_report[report_id]
    versions = [OtherVersion(*key, len(environments)) for key, environments in by_version.items()]
    return sorted(versions, key=lambda each: (-each.environments, each))[:MAX_OTHER_VERSIONS]
