"""Why the advisory feeds cannot rule out a vulnerability in a running artifact."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from common.text_lists import join_first
from deployments.advisories.coverage import Gap
from deployments.advisories.states import GapCode
from deployments.inventory.running import Doubt, RunningArtifact
from deployments.models.inventory import FeedCoverage

TEMPORARY_GAPS: Final = {GapCode.PENDING: "feed_pending", GapCode.STALE: "feed_stale"}
"""The gaps that a synchronization closes, with the codes of their doubts."""
LIMITED_FEED_GAPS: Final = frozenset({GapCode.FIXES_ONLY, GapCode.END_OF_LIFE})
MATCH_GAPS: Final = frozenset({GapCode.UNCERTAIN_VERSION, GapCode.MISSING_RECORD})
"""Like those of limited feeds, these concern only some vulnerabilities."""
_SCAN: Final = "Upload a scan, and search by package."
_REMEDIES: Final = {
    GapCode.STALE: "Ask an administrator to check the feed.",
    GapCode.UNSUPPORTED_ECOSYSTEM: _SCAN,
    GapCode.UNSUPPORTED_RELEASE: _SCAN,
    GapCode.NO_SOURCE_PACKAGES: "Generate the SBOM with Syft or Trivy.",
    GapCode.UNCERTAIN_VERSION: "Compare it with the advisory yourself.",
    GapCode.UNCERTAIN_GROUP: (
        "The SBOM's group may be a guess. Generate the SBOM with Maven or Gradle. If it is "
        "another package, upload a VEX statement."
    ),
    GapCode.UNREADABLE_NAME: "Generate the SBOM from the package manager's files.",
    GapCode.FIXES_ONLY: _SCAN,
    GapCode.END_OF_LIFE: "Move to a supported release.",
    GapCode.MISSING_RECORD: "Upgrade to the fix that it listed, or remove the package.",
}


@dataclass(slots=True, eq=False)
class StoredArtifact(RunningArtifact):
    """A running artifact with the coverage that its ``InventoryEntry`` stores."""

    feed_coverage: str = FeedCoverage.OFF
    feed_doubts: Sequence[Doubt] = ()
    limited_releases: Sequence[str] = ()


def rate_coverage(gaps: Collection[Gap], *, lacks_sbom: bool) -> FeedCoverage:
    """Return the coverage of an artifact whose SBOMs have these gaps, while the feeds are on."""
    codes = {gap.code for gap in gaps}
    if lacks_sbom or codes & TEMPORARY_GAPS.keys():
        return FeedCoverage.UNKNOWN
    if codes - LIMITED_FEED_GAPS - MATCH_GAPS:
        return FeedCoverage.PARTIAL
    return FeedCoverage.UNCERTAIN if codes else FeedCoverage.COMPLETE


def describe_gaps(
    gaps: Collection[Gap], remedies: Mapping[GapCode, str] = _REMEDIES
) -> list[Doubt]:
    """Return one doubt for each kind of gap, with its remedy."""
    doubts = []
    for code in sorted({gap.code for gap in gaps}):
        subjects = sorted({gap.subject for gap in gaps if gap.code == code} - {""})
        message = f"{code.label}: {join_first(subjects)}." if subjects else f"{code.label}."
        message = f"{message} {remedies.get(code, '')}".strip()
        doubts.append(Doubt(TEMPORARY_GAPS.get(code, code.value), message))
    return doubts


def describe_finding_gaps(gaps: Collection[Gap]) -> list[Doubt]:
    """Return the same without the advice to scan or search, which closes no finding."""
    return describe_gaps(gaps, {code: text for code, text in _REMEDIES.items() if text != _SCAN})
