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
from common.text_lists import join_first
from deployments.advisories.coverage import Gap, get_gap_code
from deployments.advisories.listings import load_listings
from deployments.inventory.coverage import (
    SBOM,
    SCAN,
    find_gaps,
    find_missing_cves,
    find_unindexed,
)
from deployments.inventory.feed_coverage import (
    LIMITED_FEED_GAPS,
    MATCH_GAPS,
    StoredArtifact,
    describe_gaps,
)
from deployments.inventory.guessed_groups import find_guessed_groups
from deployments.inventory.limited_feeds import LimitedFeeds, check_limited_feeds
from deployments.inventory.matching import (
    Aliases,
    PackageMatch,
    find_similar_packages,
    match_advisories,
    match_packages,
    match_vulnerability,
    resolve_aliases,
)
from deployments.inventory.query import InventoryQuery
from deployments.inventory.running import Doubt, RunningArtifact
from deployments.inventory.scope import EntryList, InventoryScope
from deployments.models.inventory import FeedCoverage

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
    uncertain: Mapping[int, AbstractSet[Gap]]
    """By report, the packages about which the advisories leave a doubt."""
    listed_releases: AbstractSet[str]
    """The distribution releases whose feeds list the vulnerability."""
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

    def explain_unknown(self, item: StoredArtifact) -> UnknownArtifact:
        """Return the doubts about an entry of ``unknown``."""
        is_match = any(report.id in self.by_report for report in item.reports)
        gaps = [] if is_match else self._find_gaps(item)
        return UnknownArtifact(item, [*gaps, *find_unindexed(item), *item.doubts])

    def _find_gaps(self, item: StoredArtifact) -> list[Doubt]:
        aliases, now = self.aliases, timezone.now()
        if aliases is None:
            return find_gaps(item, SBOM, now)
        if not aliases.uses_feeds:
            missing = [] if aliases.covers_advisories else find_missing_cves(item)
            return [*find_gaps(item, SCAN, now), *missing]
        uncertain = {gap for report in item.reports for gap in self.uncertain.get(report.id, ())}
        is_listed = self.listed_releases >= set(item.limited_releases)
        unrelated = MATCH_GAPS | LIMITED_FEED_GAPS if is_listed else MATCH_GAPS
        gaps = [*find_gaps(item, SBOM, now), *describe_gaps(uncertain)]
        gaps += [doubt for doubt in item.feed_doubts if doubt.code not in unrelated]
        if names := aliases.without_advisory:
            message = f"No advisory feed lists {join_first(names)}. Search by package instead."
            gaps.append(Doubt("no_advisory", message))
        return gaps


def search_inventory(query: InventoryQuery, scope: InventoryScope) -> SearchResult:
    """Search the running artifacts for vulnerability IDs or packages.

    Raises:
        InvalidInput: too many package versions match.
    """
    aliases, others, similar = None, list[PackageMatch](), []
    published: list[PackageMatch] = []
    limited = LimitedFeeds(frozenset(), {})
    guessed: Mapping[int, set[Gap]] = {}
    if query.packages:
        packages, others, unlisted = match_packages(query.packages, scope)
        if unlisted and not (packages or others):
            similar = find_similar_packages(unlisted, scope)
    else:
        aliases = resolve_aliases(query.vulnerabilities, scope.user)
        packages = match_vulnerability(aliases, scope)
        if aliases.uses_feeds:
            published = match_advisories(aliases, scope)
            listings = load_listings(aliases.vulnerabilities)
            limited = check_limited_feeds(listings.values(), scope)
            guessed = find_guessed_groups(listings, scope)
    by_report = _group_by_report([*(row for row in published if not row.is_uncertain), *packages])
    uncertain = _collect_gaps(published, limited.gaps, guessed)
    reports = [*by_report, *uncertain, *_group_by_report(others)]
    links = scope.reports.filter(is_in("evidence_id", reports))
    environments, entries, undecided = defaultdict(set), set(), set()
    for report, entry, environment, tier in links.values_list(
        "evidence_id", "entry", "environment", "tier"
    ):
        environments[report].add((environment, tier))
        if report in by_report:
            entries.add(entry)
        if report in uncertain:
            undecided.add(entry)
    is_match, has_gap = Q(is_in("pk", entries)), _build_gap_condition(aliases, undecided, limited)
    reported_at = "scanned_at" if aliases and not aliases.uses_feeds else "sbom_at"
    is_unknown = scope.is_doubtful | (has_gap & ~is_match)
    is_not_found = ~(scope.is_doubtful | has_gap | is_match)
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
        by_report=by_report,
        uncertain=uncertain,
        listed_releases=limited.releases,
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


def _group_by_report(packages: Iterable[PackageMatch]) -> Mapping[int, Sequence[PackageMatch]]:
    by_report = defaultdict(list)
    for package in packages:
        for report in set(package.reports):
            by_report[report].append(package)
    return dict(by_report)


def _collect_gaps(
    published: Iterable[PackageMatch], *others: Mapping[int, set[Gap]]
) -> dict[int, set[Gap]]:
    gaps: dict[int, set[Gap]] = defaultdict(set)
    for by_report in others:
        for report, found in by_report.items():
            gaps[report] |= found
    for row in published:
        for report in row.reports if row.is_uncertain else ():
            gaps[report].add(Gap(get_gap_code(row.reason), f"{row.name} {row.version}".strip()))
    return dict(gaps)


def _build_gap_condition(
    aliases: Aliases | None, undecided: AbstractSet[int], limited: LimitedFeeds
) -> Q:
    """Return the condition that an entry's reports cannot rule out a match."""
    if aliases is None:
        return Q(lacks_sbom=True)
    if not aliases.uses_feeds:
        return Q(lacks_scan=True) | (Q() if aliases.covers_advisories else Q(lacks_cves=True))
    if aliases.without_advisory:
        return Q(pk__isnull=False)
    is_covered = Q(feed_coverage__in=(FeedCoverage.COMPLETE, FeedCoverage.UNCERTAIN))
    is_covered &= Q(limited_releases__contained_by=sorted(limited.releases))
    return ~is_covered | (Q(is_in("pk", undecided)) if undecided else Q())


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
