"""Answer "Where does this run?": split what runs into matches, unknowns and artifacts without a match."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from django.template.defaultfilters import pluralize
from django.utils import timezone

from catalog.models import Tier, User
from deployments.inventory.coverage import (
    SBOM,
    SCAN,
    find_gaps,
    find_missing_cves,
    find_unindexed,
    is_fully_covered,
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
    aliases: Aliases | None = None
    by_report: dict[int, list[PackageMatch]] = field(default_factory=dict)
    matches: list[RunningArtifact] = field(default_factory=list)
    unknown: list[UnknownArtifact] = field(default_factory=list)
    not_found: list[RunningArtifact] = field(default_factory=list)
    """Oldest report first, because a scan cannot find what was published after it."""
    other_versions: list[OtherVersion] = field(default_factory=list)
    similar_packages: list[str] = field(default_factory=list)
    is_incomplete: bool = False
    """Whether reports are waiting to be indexed."""

    @property
    def headline(self) -> str:
        """The answer in a few words."""
        if not self.matches:
            return "No matches so far" if self.is_incomplete else "No matches"
        return f"Found in {describe_environments(self.matches)}"

    @property
    def unknown_summary(self) -> str:
        """What the answer does not cover, or an empty string."""
        artifacts, environments = (
            len(self.unknown),
            len({row.item.location for row in self.unknown}),
        )
        if not artifacts:
            return ""
        return (
            f"Unknown for {artifacts} artifact{pluralize(artifacts)} "
            f"in {environments} environment{pluralize(environments)}"
        )


def describe_environments(running: Iterable[RunningArtifact]) -> str:
    """Return a text such as "9 environments, 5 in production"."""
    locations = {item.location for item in running}
    production = sum(location.tier == Tier.PRODUCTION for location in locations)
    return f"{len(locations)} environment{pluralize(len(locations))}, {production} in production"


def search_inventory(
    query: InventoryQuery, running: Sequence[RunningArtifact], user: User
) -> SearchResult:
    """Search the running artifacts for vulnerability IDs or packages.

    Raises:
        InvalidInput: too many package versions match.
    """
    reports = [report.id for item in running for report in item.reports]
    result = SearchResult(query)
    if query.packages:
        packages, other_versions, unlisted = match_packages(query.packages, reports)
        result.other_versions = _count_environments(other_versions, running)
        if unlisted and not (packages or other_versions):
            result.similar_packages = find_similar_packages(unlisted, reports)
    else:
        result.aliases = resolve_aliases(query.vulnerabilities, user)
        packages = match_vulnerability(result.aliases, reports)
    for package in packages:
        for report_id in set(package.reports):
            result.by_report.setdefault(report_id, []).append(package)
    _classify(result, running)
    return result


def _classify(result: SearchResult, running: Sequence[RunningArtifact]) -> None:
    kind, now = SCAN if result.aliases else SBOM, timezone.now()
    matching = set(result.by_report)
    for item in running:
        is_covered = is_fully_covered(item, kind)
        gaps = [] if is_covered else find_unindexed(item)
        result.is_incomplete |= bool(gaps)
        is_match = not matching.isdisjoint([report.id for report in item.reports])
        if is_match:
            result.matches.append(item)
        elif not is_covered:
            gaps = [*find_gaps(item, kind, now), *gaps]
            if result.aliases and not result.aliases.covers_advisories:
                gaps += find_missing_cves(item)
        if gaps or item.doubts:
            result.unknown.append(UnknownArtifact(item, [*gaps, *item.doubts]))
        elif not is_match:
            result.not_found.append(item)
    result.not_found.sort(
        key=lambda item: (item.sbom_at if kind == SBOM else item.scanned_at) or now
    )


def _count_environments(
    matches: Sequence[PackageMatch], running: Sequence[RunningArtifact]
) -> list[OtherVersion]:
    """Return the versions that run in the most environments."""
    by_report: dict[int, set[int]] = defaultdict(set)
    by_version: dict[tuple[str, str], set[int]] = defaultdict(set)
    for item in running if matches else ():
        for report in item.reports:
            by_report[report.id].add(item.location.id)
    for match in matches:
        for report_id in match.reports:
            by_version[match.matched_name, match.matched_version] |= by_report[report_id]
    versions = [OtherVersion(*key, len(environments)) for key, environments in by_version.items()]
    return sorted(versions, key=lambda each: (-each.environments, each))[:MAX_OTHER_VERSIONS]
