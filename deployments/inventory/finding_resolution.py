"""Whether a running artifact shows that the vulnerability of a finding is gone."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Final, NamedTuple

from django.utils import timezone

from catalog.models import Environment
from common.db.arrays import is_in
from deployments.advisories.coverage import Gap
from deployments.advisories.ecosystems import find_scope, list_feeds
from deployments.advisories.listings import load_listings
from deployments.advisories.states import GapCode, MatchReason, MatchStatus
from deployments.inventory.coverage import SBOM, find_gaps
from deployments.inventory.feed_coverage import TEMPORARY_GAPS, describe_finding_gaps
from deployments.inventory.feed_matches import FeedMatch, build_package_key
from deployments.inventory.findings import is_suppressed_by_vex
from deployments.inventory.running import Doubt, RunningArtifact, get_artifacts_in
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from deployments.models import UNFINISHED
from deployments.status.live_status import with_live_status
from models_registry.models import Finding
from releases.evidence.package_identity import DISTRIBUTION_TYPES, parse_package_url
from releases.models import Package, ReportComponent

_VEX_MESSAGE: Final = "A VEX statement covers the vulnerability."
_RELEASE_GAPS: Final = {GapCode.UNSUPPORTED_RELEASE, GapCode.END_OF_LIFE, GapCode.FIXES_ONLY}


class Resolution(NamedTuple):
    """Why a finding no longer applies to an artifact, or else why it still may."""

    item: RunningArtifact
    reason: str
    is_resolved: bool = True


class _Component(NamedTuple):
    ecosystem: str
    name: str
    version: str
    distribution: str

    @property
    def is_identified(self) -> bool:
        if self.ecosystem == "maven":
            return ":" in self.name
        return self.ecosystem not in {"", "generic"}


class FindingResolver:
    """Loads what the unresolved findings need in three queries."""

    def __init__(
        self, findings: Collection[Finding], running: RunningVulnerabilities, now: datetime
    ) -> None:
        self.running, self.now = running, now
        names = {finding.facts["vulnerability"] for finding in findings}
        items = [item for finding in findings for item in self._get_items(finding)]
        self._listings = load_listings(names) if findings else {}
        self._components = _load_components(items, findings) if findings else {}

    def check(self, finding: Finding) -> list[Resolution]:
        """Return the result for each of the finding's artifacts that still runs."""
        return [self._check_artifact(item, finding) for item in self._get_items(finding)]

    def is_withdrawn(self, finding: Finding) -> bool:
        """Return whether its advisories are withdrawn, unless a release's end can be the cause."""
        gaps = {
            gap.code for item in self._get_items(finding) for gap in self.running.get_gaps(item)
        }
        has_ended = _is_system_package(finding) and GapCode.END_OF_LIFE in gaps
        return self._listings[finding.facts["vulnerability"]].is_withdrawn and not has_ended

    def _get_items(self, finding: Finding) -> list[RunningArtifact]:
        names = {artifact["name"] for artifact in finding.facts["artifacts"]}
        items = self.running.items.get(finding.environment_id or 0, ())
        return [item for item in items if item.artifact in names and item.state not in UNFINISHED]

    def _check_artifact(self, item: RunningArtifact, finding: Finding) -> Resolution:
        matches = [
            row for row in self.running.assessor.get_matches(item) if _is_about(finding, row)
        ]
        uncertain = [match for match in matches if match.status == MatchStatus.UNKNOWN]
        if any(match.is_affected for match in matches) and not uncertain:
            return Resolution(item, self._explain_exception(item, matches))
        doubts = [f"{MatchReason(match.reason).label}." for match in uncertain] or [
            doubt.message for doubt in self._find_doubts(item, finding)
        ]
        if not doubts:
            return Resolution(item, _explain_fix(item, finding, matches))
        if self._has_vex(item, finding):
            return Resolution(item, _VEX_MESSAGE)
        return Resolution(item, " ".join(dict.fromkeys(doubts)), is_resolved=False)

    def _explain_exception(self, item: RunningArtifact, matches: Sequence[FeedMatch]) -> str:
        rows = [row for row in self.running.assessments[item] if row.finding.match in matches]
        if any(row.suppressed_by == "vex" for row in rows):
            return _VEX_MESSAGE
        if any(row.is_waived for row in rows):
            return "A waiver covers the vulnerability."
        if any(match.is_affected and match.is_urgent for match in matches):
            return "Another finding tracks the same vulnerability."
        return "The package is still affected, but the advisory no longer calls for a finding."

    def _find_doubts(self, item: RunningArtifact, finding: Finding) -> list[Doubt]:
        """Return why the lack of a match does not show that the package is fixed or removed."""
        gaps, feeds = self.running.get_gaps(item), _list_related_feeds(finding)
        doubts = [
            *find_gaps(item, SBOM, self.now),
            *(doubt for doubt in item.doubts if doubt.code != "live_state_unknown"),
            *describe_finding_gaps([gap for gap in gaps if _hides_package(gap, finding, feeds)]),
        ]
        if doubts:
            return doubts
        if components := self._get_components(item, finding):
            return [doubt for row in components for doubt in self._check_fix(row, finding, gaps)]
        if self.running.get_feeds(item).isdisjoint(feeds):
            ecosystem = finding.facts["ecosystem"]
            message = f"The SBOM lists no {ecosystem} packages at all. Check that it is complete."
            return [Doubt("incomplete", message)]
        return describe_finding_gaps(
            [gap for gap in gaps if gap.code == GapCode.UNREADABLE_NAME and gap.scope.feed in feeds]
        )

    def _check_fix(self, row: _Component, finding: Finding, gaps: Collection[Gap]) -> list[Doubt]:
        """A package without a match is fixed if an advisory lists it, or if its feed is complete."""
        scope = find_scope(row.ecosystem, row.distribution)
        if scope is None or not row.is_identified:
            message = (
                f"The SBOM lists {row.name} without a full package URL. Use a tool that adds it."
            )
            return [Doubt("incomplete", message)]
        if scope.build_key(row.name) in self._listings[finding.facts["vulnerability"]].keys:
            return []
        return describe_finding_gaps(
            [g for g in gaps if g.code in _RELEASE_GAPS and g.scope == scope]
        )

    def _get_components(self, item: RunningArtifact, finding: Finding) -> list[_Component]:
        """Return the components that are, or may be, the finding's package."""
        key = Package.build_short_key(finding.facts["package"])
        return [
            row
            for report in item.reports
            for row in self._components.get((report.id, key), ())
            if not row.is_identified
            or build_package_key(row.ecosystem, row.name) == finding.facts["package_key"]
            or (_is_system_package(finding) and row.ecosystem in DISTRIBUTION_TYPES)
        ]

    def _has_vex(self, item: RunningArtifact, finding: Finding) -> bool:
        versions = {"", *(row.version for row in self._get_components(item, finding))}

        def is_package(text: str) -> bool:
            if (url := parse_package_url(text)) is None:
                return False
            ecosystem, name, version = url.package
            key = build_package_key(ecosystem, name)
            return key == finding.facts["package_key"] and version in versions

        statements = self.running.assessor.statements.get(item, ())
        return is_suppressed_by_vex(finding.facts["identifiers"], statements, item, is_package)


def describe_unchecked_artifacts(finding: Finding) -> list[str]:
    """Return why the finding stays open for each artifact that is not known to be affected."""
    environments = with_live_status(Environment.objects.filter(pk=finding.environment_id or 0))
    running = RunningVulnerabilities(get_artifacts_in(list(environments.select_related("project"))))
    return [
        f"{row.item.artifact} {row.item.version}: {row.reason}"
        for row in FindingResolver([finding], running, timezone.now()).check(finding)
        if not row.is_resolved
    ]


def _is_system_package(finding: Finding) -> bool:
    return finding.facts["ecosystem"] in DISTRIBUTION_TYPES


def _list_related_feeds(finding: Finding) -> set[str]:
    """A new base image has the same software from another distribution."""
    types = DISTRIBUTION_TYPES if _is_system_package(finding) else [finding.facts["ecosystem"]]
    return {feed for ecosystem in types for feed in list_feeds(ecosystem)}


def _is_about(finding: Finding, match: FeedMatch) -> bool:
    facts = finding.facts
    is_same = facts["vulnerability"] in match.identifiers or match.name in facts["identifiers"]
    has_new_base = _is_system_package(finding) and (
        match.ecosystem in DISTRIBUTION_TYPES - {facts["ecosystem"]}
    )
    return is_same and (facts["package_key"] == match.package_key or has_new_base)


def _hides_package(gap: Gap, finding: Finding, feeds: Collection[str]) -> bool:
    """Return whether the gap rules out both a fix and a removal."""
    is_unknown_distribution = gap.code == GapCode.UNSUPPORTED_RELEASE and not gap.scope.feed
    if is_unknown_distribution or gap.code == GapCode.NO_SOURCE_PACKAGES:
        return _is_system_package(finding)
    return gap.code in TEMPORARY_GAPS and gap.subject in {"", *feeds}


def _explain_fix(item: RunningArtifact, finding: Finding, closed: Sequence[FeedMatch]) -> str:
    if closed:
        return f"{MatchReason(closed[0].reason).label}."
    if any(row["version_id"] == item.version_id for row in finding.facts["artifacts"]):
        return f"The current SBOM of {item.artifact} {item.version} lists no affected version."
    request = f" (CR-{item.number})" if item.number else ""
    return f"Fixed in {item.artifact} {item.version}{request}."


def _load_components(
    items: Iterable[RunningArtifact], findings: Iterable[Finding]
) -> Mapping[tuple[int, str], list[_Component]]:
    """Return the components that are named like a finding's package, by SBOM and short key."""
    names = {finding.facts["package"] for finding in findings}
    rows = ReportComponent.objects.filter(
        is_in("evidence", {row.id for item in items for row in item.reports if row.kind == SBOM}),
        is_canonical=True,
        package__key__in={*map(Package.build_key, names), *map(Package.build_short_key, names)},
    )
    components = defaultdict(list)
    for pk, ecosystem, name, version, distribution in rows.values_list(
        "evidence", "package__ecosystem", "package__name", "version", "distribution"
    ):
        component = _Component(ecosystem, name, version, distribution)
        components[pk, Package.build_short_key(name)].append(component)
    return components
