"""Whether a running artifact shows that the vulnerability of a finding is gone."""

from collections.abc import Collection, Sequence
from datetime import datetime
from functools import partial
from typing import Final, NamedTuple

from django.utils import timezone

from catalog.models import Environment
from deployments.advisories.coverage import Gap
from deployments.advisories.ecosystems import list_feeds
from deployments.advisories.listings import load_listings
from deployments.advisories.states import GapCode, MatchReason, MatchStatus
from deployments.inventory.coverage import SBOM, find_gaps
from deployments.inventory.feed_coverage import TEMPORARY_GAPS, describe_finding_gaps
from deployments.inventory.feed_matches import FeedMatch, build_package_key
from deployments.inventory.finding_components import (
    Component,
    FindingComponents,
    get_family,
    is_system_package,
)
from deployments.inventory.findings import is_suppressed_by_vex
from deployments.inventory.running import Doubt, RunningArtifact, get_artifacts_in
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from deployments.models import UNFINISHED
from deployments.status.live_status import with_live_status
from models_registry.models import Finding
from releases.evidence.package_identity import DISTRIBUTION_TYPES, parse_package_url

_VEX_MESSAGE: Final = "A VEX statement covers the vulnerability."
_NO_SYSTEM_PACKAGES: Final = Doubt(
    "incomplete",
    "The SBOM lists no system packages at all, and does not show an image without a distribution. "
    "Generate it from the whole image with Syft or Trivy.",
)
_RELEASE_GAPS: Final = {GapCode.UNSUPPORTED_RELEASE, GapCode.END_OF_LIFE, GapCode.FIXES_ONLY}


class Resolution(NamedTuple):
    """Why a finding no longer applies to an artifact, or else why it still may."""

    item: RunningArtifact
    reason: str
    is_resolved: bool = True


class FindingResolver:
    """Loads what the unresolved findings need in at most six queries."""

    def __init__(
        self, findings: Collection[Finding], running: RunningVulnerabilities, now: datetime
    ) -> None:
        self.running, self.now = running, now
        names = {finding.facts["vulnerability"] for finding in findings}
        items = [item for finding in findings for item in self._get_items(finding)]
        self._listings = load_listings(names) if findings else {}
        self._components = FindingComponents(items, findings, self._listings)

    def check(self, finding: Finding) -> list[Resolution]:
        """Return the result for each of the finding's artifacts that still runs."""
        return [self._check_artifact(item, finding) for item in self._get_items(finding)]

    def list_successors(self, finding: Finding) -> list[str]:
        """Return the versions that replaced the finding's, and whose fix cannot be confirmed."""
        affected = {artifact["version_id"] for artifact in finding.facts["artifacts"]}
        unconfirmed = [row.item for row in self.check(finding) if not row.is_resolved]
        newer = [item for item in unconfirmed if item.version_id not in affected]
        return sorted({f"{item.artifact} {item.version}" for item in newer})

    def is_withdrawn(self, finding: Finding) -> bool:
        """Return whether its advisories are withdrawn, unless a release's end can be the cause."""
        gaps = {
            gap.code for item in self._get_items(finding) for gap in self.running.get_gaps(item)
        }
        has_ended = is_system_package(finding) and GapCode.END_OF_LIFE in gaps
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
        if components := self._components.find(item, finding):
            return self._check_fix(components, finding, gaps)
        return self._check_removal(item, finding) or describe_finding_gaps(
            [gap for gap in gaps if gap.code == GapCode.UNREADABLE_NAME and gap.scope.feed in feeds]
        )

    def _check_removal(self, item: RunningArtifact, finding: Finding) -> list[Doubt]:
        """A package is gone if the SBOM would have listed it."""
        ecosystem = finding.facts["ecosystem"]
        if not is_system_package(finding):
            if self.running.get_feeds(item).isdisjoint(list_feeds(ecosystem)):
                message = f"The SBOM lists no {ecosystem} packages at all."
                return [Doubt("incomplete", f"{message} Check that it is complete.")]
            return []
        system = self._components.describe_system(item)
        if not (system.are_listed or system.are_ruled_out):
            return [_NO_SYSTEM_PACKAGES]
        stays_on_rpm = ecosystem == "rpm" and not any(
            gap.code == GapCode.UNSUPPORTED_RELEASE for gap in self.running.get_gaps(item)
        )
        if system.lack_sources and not stays_on_rpm:
            return describe_finding_gaps([Gap(GapCode.NO_SOURCE_PACKAGES)])
        return []

    def _check_fix(
        self, components: Sequence[Component], finding: Finding, gaps: Collection[Gap]
    ) -> list[Doubt]:
        """A package without a match is fixed if an advisory lists it, or if its feed is complete."""
        keys = self._listings[finding.facts["vulnerability"]].keys
        listed = [row for row in components if row.scope and row.scope.build_key(row.name) in keys]
        # One listed binary package decides for the others of its build.
        builds = {(row.scope, row.version) for row in listed if row.ecosystem == "rpm"}
        doubts = []
        for row in components:
            if row.is_identified and row.ecosystem == "maven":
                if row.package_key != finding.facts["package_key"]:
                    guess = Gap(GapCode.UNCERTAIN_GROUP, f"{row.name} {row.version}")
                    doubts += describe_finding_gaps([guess])
            elif not row.is_identified or (
                row not in listed and (row.scope, row.version) not in builds
            ):
                doubts += _check_unlisted(row, gaps)
        return doubts

    def _has_vex(self, item: RunningArtifact, finding: Finding) -> bool:
        """A statement can name the finding's package, or each package that the SBOM has in its place."""
        components = self._components.find(item, finding)
        versions = {"", *(row.version for row in components)}
        statements = self.running.assessor.statements.get(item, ())

        def covers(key: str) -> bool:
            is_package = partial(_names_package, key=key, versions=versions)
            return is_suppressed_by_vex(finding.facts["identifiers"], statements, item, is_package)

        keys = {row.package_key for row in components}
        return covers(finding.facts["package_key"]) or (bool(keys) and all(map(covers, keys)))


def _names_package(text: str, key: str, versions: Collection[str]) -> bool:
    if (url := parse_package_url(text)) is None:
        return False
    ecosystem, name, version = url.package
    return build_package_key(ecosystem, name) == key and version in versions


def describe_unchecked_artifacts(finding: Finding) -> list[str]:
    """Return why the finding stays open for each artifact that is not known to be affected."""
    environments = with_live_status(Environment.objects.filter(pk=finding.environment_id or 0))
    running = RunningVulnerabilities(get_artifacts_in(list(environments.select_related("project"))))
    return [
        f"{row.item.artifact} {row.item.version}: {row.reason}"
        for row in FindingResolver([finding], running, timezone.now()).check(finding)
        if not row.is_resolved
    ]


def _list_related_feeds(finding: Finding) -> set[str]:
    """A new base image has the same software from another distribution."""
    types = DISTRIBUTION_TYPES if is_system_package(finding) else [finding.facts["ecosystem"]]
    return {feed for ecosystem in types for feed in list_feeds(ecosystem)}


def _is_about(finding: Finding, match: FeedMatch) -> bool:
    facts = finding.facts
    is_same = facts["vulnerability"] in match.identifiers or match.name in facts["identifiers"]
    has_new_base = is_system_package(finding) and (
        match.ecosystem in DISTRIBUTION_TYPES - {facts["ecosystem"]}
    )
    is_related = get_family(facts["package_key"]) == get_family(match.package_key)
    return is_same and (is_related or has_new_base)


def _check_unlisted(row: Component, gaps: Collection[Gap]) -> list[Doubt]:
    """Return why the lack of an advisory for the component proves nothing."""
    if row.scope is None and row.ecosystem in DISTRIBUTION_TYPES:
        limits = [Gap(GapCode.UNSUPPORTED_RELEASE, row.distribution or row.ecosystem)]
    elif row.scope is None or not row.is_identified:
        message = f"The SBOM lists {row.name} without a full package URL. Use a tool that adds it."
        return [Doubt("incomplete", message)]
    else:
        limits = [gap for gap in gaps if gap.code in _RELEASE_GAPS and gap.scope == row.scope]
    advice = (
        f"The SBOM lists {row.name}. Deploy a fix that an advisory lists, or remove the package."
    )
    return [*describe_finding_gaps(limits), Doubt("incomplete", advice)] if limits else []


def _hides_package(gap: Gap, finding: Finding, feeds: Collection[str]) -> bool:
    """Return whether the gap rules out both a fix and a removal."""
    if gap.code == GapCode.NO_SOURCE_PACKAGES:
        return is_system_package(finding)
    return gap.code in TEMPORARY_GAPS and gap.subject in {"", *feeds}


def _explain_fix(item: RunningArtifact, finding: Finding, closed: Sequence[FeedMatch]) -> str:
    if closed:
        return f"{MatchReason(closed[0].reason).label}."
    if any(row["version_id"] == item.version_id for row in finding.facts["artifacts"]):
        return f"The current SBOM of {item.artifact} {item.version} lists no affected version."
    request = f" (CR-{item.number})" if item.number else ""
    return f"Fixed in {item.artifact} {item.version}{request}."
