"""Compare the vulnerability findings of environments with their running artifacts."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db.models import Q

from catalog.models import Environment, Tier
from common.db.arrays import is_in
from deployments.advisories.coverage import Gap
from deployments.advisories.ecosystems import list_feeds
from deployments.advisories.models import Advisory, Feed
from deployments.advisories.states import GapCode, MatchReason, MatchStatus
from deployments.inventory.acceptances import FindingIndex
from deployments.inventory.coverage import SBOM, find_gaps
from deployments.inventory.feed_coverage import TEMPORARY_GAPS
from deployments.inventory.feed_matches import FeedMatch
from deployments.inventory.running import RunningArtifact
from deployments.inventory.urgent import UrgentVulnerability, find_urgent
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from deployments.models import UNFINISHED
from models_registry.models import Finding, FindingState
from models_registry.models.finding import VULNERABILITY_KIND
from releases.evidence.package_identity import DISTRIBUTION_TYPES
from releases.models import Package, ReportComponent

_MAX_AWAITED_ATTEMPTS: Final = 2
_WITHDRAWN_MESSAGE: Final = f"{MatchReason.WITHDRAWN.label}."


class FindingChange(NamedTuple):
    """A finding's next state.

    Attributes:
        finding: None if it has to be created.
        urgent: the current match, if there is one.
        acceptance: the finding whose accepted risk covers this one.
        reason: why it is resolved.
    """

    finding: Finding | None
    state: FindingState
    urgent: UrgentVulnerability | None = None
    acceptance: Finding | None = None
    reason: str = ""


class FindingPlanner:
    """Loads the findings of the environments' projects in at most four queries."""

    def __init__(
        self, environments: Collection[Environment], running: RunningVulnerabilities, now: datetime
    ) -> None:
        self.running, self.now = running, now
        projects = {environment.project_id for environment in environments}
        rows = list(Finding.objects.filter(project__in=projects, kind=VULNERABILITY_KIND))
        self.findings: dict[int | None, list[Finding]] = defaultdict(list)
        for row in rows:
            self.findings[row.environment_id].append(row)
        self._acceptances = FindingIndex(filter(self._is_accepted, rows))
        items = [item for item in running.assessments if item.location.tier == Tier.PRODUCTION]
        pending = _load_download_gaps() if running.uses_feeds else set()
        self._downloading = {
            item.location.project_id for item in items if pending & running.get_gaps(item)
        }
        unresolved = [row for row in rows if row.state != FindingState.SETTLED]
        self._unidentified = _load_unidentified(items, unresolved) if unresolved else set()
        self._withdrawn = _load_withdrawn(unresolved) if unresolved else set()

    def plan(self, environment: Environment) -> Iterator[FindingChange]:
        """Yield the changes that are due. Runs no queries."""
        findings, claimed = self.findings[environment.pk], set()
        exclusion, index = self._explain_exclusion(environment), FindingIndex(findings)
        for urgent in () if exclusion else find_urgent(self.running, environment.pk):
            finding = index.find(environment.project_id, urgent.match)
            finding = None if finding in claimed else finding  # an advisory was split into CVEs
            claimed.add(finding)
            urgent.unchecked = self._find_unchecked(environment, urgent, finding)
            yield from self._plan_urgent(environment.project_id, urgent, finding)
        for finding in findings:
            if finding in claimed or finding.state == FindingState.SETTLED:
                continue
            if reason := exclusion or self._explain_end(environment, finding):
                yield FindingChange(finding, FindingState.SETTLED, reason=reason)
            elif finding.state == FindingState.ACCEPTED and not self._is_accepted(finding):
                yield FindingChange(finding, FindingState.OPEN)

    def _is_accepted(self, finding: Finding) -> bool:
        return finding.accepted_until is not None and finding.accepted_until > self.now

    def _find_unchecked(
        self, environment: Environment, urgent: UrgentVulnerability, finding: Finding | None
    ) -> list[dict[str, Any]]:
        if finding is None or finding.state == FindingState.SETTLED:
            return []
        affected = {item.artifact for item in urgent.artifacts}
        return [
            artifact
            for artifact in finding.facts["artifacts"]
            if artifact["name"] not in affected
            and not all(self._explain_artifacts(environment, finding, {artifact["name"]}))
        ]

    def _plan_urgent(
        self, project_id: int, urgent: UrgentVulnerability, finding: Finding | None
    ) -> Iterator[FindingChange]:
        acceptance = self._acceptances.find_acceptance(project_id, urgent.match)
        state = FindingState.ACCEPTED if acceptance else FindingState.OPEN
        if finding is None:
            # Waiting for the end of a first download puts all of its findings into one summary.
            if not acceptance and project_id not in self._downloading:
                yield FindingChange(None, state, urgent)
        elif (finding.state, finding.facts) != (state, urgent.facts):
            yield FindingChange(finding, state, urgent, acceptance)

    def _explain_exclusion(self, environment: Environment) -> str:
        if not self.running.uses_feeds:
            return "Advisory feeds were turned off. The package may still be affected."
        if environment.retired_at:
            return "The environment was retired."
        if environment.project.archived_at:
            return "The project was archived."
        is_production = environment.tier == Tier.PRODUCTION
        return "" if is_production else "The environment is no longer a production environment."

    def _explain_end(self, environment: Environment, finding: Finding) -> str:
        """Return why the finding no longer applies, or an empty string if it may still apply."""
        names = {artifact["name"] for artifact in finding.facts["artifacts"]}
        reasons = self._explain_artifacts(environment, finding, names)
        if not all(reasons):
            return _WITHDRAWN_MESSAGE if finding.facts["vulnerability"] in self._withdrawn else ""
        retired = "The artifact was retired or no longer runs here."
        return " ".join(dict.fromkeys(reasons)) or retired

    def _explain_artifacts(
        self, environment: Environment, finding: Finding, names: Collection[str]
    ) -> list[str]:
        return [
            self._explain_artifact(item, finding)
            for item in self.running.items[environment.pk]
            if item.artifact in names and item.state not in UNFINISHED
        ]

    def _explain_artifact(self, item: RunningArtifact, finding: Finding) -> str:
        matches = [
            row for row in self.running.assessor.get_matches(item) if _is_about(finding, row)
        ]
        if any(match.status == MatchStatus.UNKNOWN for match in matches):
            return ""
        if any(match.is_affected for match in matches):
            return self._explain_exception(item, matches)
        if not self._is_checked(item, finding):
            return ""
        if matches:
            return f"{MatchReason(matches[0].reason).label}."
        return self._explain_absence(item, finding)

    def _explain_absence(self, item: RunningArtifact, finding: Finding) -> str:
        ecosystem = finding.facts["ecosystem"]
        if self.running.get_feeds(item).isdisjoint(list_feeds(ecosystem)):
            return (
                f"The SBOM of {item.artifact} {item.version} lists no {ecosystem} packages at all. "
                "Check that it is complete."
            )
        if any(row["version_id"] == item.version_id for row in finding.facts["artifacts"]):
            return f"The current SBOM of {item.artifact} {item.version} lists no affected version."
        request = f" (CR-{item.number})" if item.number else ""
        return f"Fixed in {item.artifact} {item.version}{request}."

    def _explain_exception(self, item: RunningArtifact, matches: Sequence[FeedMatch]) -> str:
        rows = [row for row in self.running.assessments[item] if row.finding.match in matches]
        if any(row.suppressed_by == "vex" for row in rows):
            return "A VEX statement covers the vulnerability."
        if any(row.is_waived for row in rows):
            return "A waiver covers the vulnerability."
        if any(match.is_affected and match.is_urgent for match in matches):
            return "Another finding tracks the same vulnerability."
        return "The package is still affected, but the advisory no longer calls for a finding."

    def _is_checked(self, item: RunningArtifact, finding: Finding) -> bool:
        """Return whether the lack of a match shows that the finding's package is not affected."""
        key = Package.build_short_key(finding.facts["package"])
        return not (
            find_gaps(item, SBOM, self.now)
            or any(doubt.code != "live_state_unknown" for doubt in item.doubts)
            or any(_concerns(gap, finding) for gap in self.running.get_gaps(item))
            or any((report.id, key) in self._unidentified for report in item.reports)
        )


def _is_about(finding: Finding, match: FeedMatch) -> bool:
    facts = finding.facts
    is_same = facts["vulnerability"] in match.identifiers or match.name in facts["identifiers"]
    return is_same and facts["package_key"] == match.package_key


def _concerns(gap: Gap, finding: Finding) -> bool:
    if gap.code in {GapCode.UNSUPPORTED_RELEASE, GapCode.NO_SOURCE_PACKAGES}:
        return finding.facts["ecosystem"] in DISTRIBUTION_TYPES
    return gap.code in TEMPORARY_GAPS and gap.subject in {
        "",
        *list_feeds(finding.facts["ecosystem"]),
    }


def _load_download_gaps() -> set[Gap]:
    """Return the gaps to wait for. An import that keeps crashing must not delay findings forever."""
    feeds = Feed.objects.filter(failures__lte=_MAX_AWAITED_ATTEMPTS)
    return {Gap(GapCode.PENDING, name) for name in feeds.values_list("name", flat=True)}


def _load_unidentified(
    items: Iterable[RunningArtifact], findings: Iterable[Finding]
) -> set[tuple[int, str]]:
    """Return the SBOMs that list a finding's package only by name, each with its short key."""
    names = {finding.facts["package"] for finding in findings}
    lacks_group = Q(package__ecosystem="maven") & ~Q(package__name__contains=":")
    rows = ReportComponent.objects.filter(
        is_in("evidence", (row.id for item in items for row in item.reports if row.kind == SBOM)),
        Q(package__ecosystem__in=("", "generic")) | lacks_group,
        is_canonical=True,
        package__key__in={*map(Package.build_key, names), *map(Package.build_short_key, names)},
    )
    return {
        (pk, Package.build_short_key(key))
        for pk, key in rows.values_list("evidence", "package__key")
    }


def _load_withdrawn(findings: Iterable[Finding]) -> set[str]:
    """Return IDs that only withdrawn advisories have."""
    names = list({finding.facts["vulnerability"] for finding in findings})
    rows = Advisory.objects.filter(identifiers__overlap=names)
    withdrawn, current = set[str](), set[str]()
    for identifiers, is_withdrawn in rows.values_list("identifiers", "is_withdrawn"):
        (withdrawn if is_withdrawn else current).update(identifiers)
    return withdrawn - current
