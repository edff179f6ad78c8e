"""Answer "Where does this run?": split what runs into matches, unknowns and artifacts without a match."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from django.utils import timezone

from catalog.models import User
from deployments.inventory.coverage import SBOM, SCAN, find_gaps, find_unindexed
from deployments.inventory.matching import (
    Aliases,
    PackageMatch,
    PackageQuery,
    match_package,
    match_vulnerability,
    resolve_aliases,
)
from deployments.inventory.running import Doubt, RunningArtifact


class UnknownArtifact(NamedTuple):
    """A running artifact about which the inventory cannot be certain."""

    item: RunningArtifact
    doubts: Sequence[Doubt]

    @property
    def reason(self) -> str:
        """All messages, without repetitions."""
        return " ".join(dict.fromkeys(doubt.message for doubt in self.doubts))


@dataclass
class SearchResult:
    """Every running artifact is in at least one list. A match can also be unknown, if it has drifted."""

    aliases: Aliases | None
    by_report: Mapping[int, Sequence[PackageMatch]]
    matches: list[RunningArtifact] = field(default_factory=list)
    unknown: list[UnknownArtifact] = field(default_factory=list)
    not_found: list[RunningArtifact] = field(default_factory=list)
    """Oldest report first, because a scan cannot find what was published after it."""


def search_inventory(
    query: str | PackageQuery, running: Sequence[RunningArtifact], user: User
) -> SearchResult:
    """Search the running artifacts for a vulnerability ID or a package.

    Raises:
        InvalidInput: too many package versions match.
    """
    reports = [report.id for item in running for report in item.reports]
    if isinstance(query, PackageQuery):
        kind, aliases, packages = SBOM, None, match_package(query, reports)
    else:
        kind, aliases = SCAN, resolve_aliases(query, user)
        packages = match_vulnerability(aliases, reports)
    by_report = defaultdict(list)
    for package in packages:
        for report_id in set(package.reports):
            by_report[report_id].append(package)
    result, now = SearchResult(aliases, by_report), timezone.now()
    for item in running:
        is_match = any(report.id in by_report for report in item.reports)
        gaps = [] if is_match else [*find_gaps(item, kind, now), *find_unindexed(item)]
        if is_match:
            result.matches.append(item)
        if gaps or item.doubts:
            result.unknown.append(UnknownArtifact(item, [*gaps, *item.doubts]))
        elif not is_match:
            result.not_found.append(item)
    result.not_found.sort(
        key=lambda item: (item.sbom_at if kind == SBOM else item.scanned_at) or now
    )
    return result
