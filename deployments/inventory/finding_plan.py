"""Compare the vulnerability findings of environments with their running artifacts."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from datetime import datetime
from typing import Any, Final, NamedTuple

from catalog.models import Environment, Tier
from deployments.advisories.coverage import Gap
from deployments.advisories.models import KEV, Feed
from deployments.advisories.states import FeedStatus, GapCode, MatchReason
from deployments.inventory.acceptances import FindingIndex
from deployments.inventory.finding_resolution import FindingResolver
from deployments.inventory.running import RunningArtifact
from deployments.inventory.urgent import UrgentVulnerability, find_urgent
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from models_registry.models import Finding, FindingState
from models_registry.models.finding import VULNERABILITY_KIND

_MAX_AWAITED_ATTEMPTS: Final = 2
_WITHDRAWN_MESSAGE: Final = f"{MatchReason.WITHDRAWN.label}."


class FindingChange(NamedTuple):
    """A finding's next state.

    Attributes:
        finding: None if it has to be created.
        urgent: the current match, if there is one.
        acceptance: the finding whose accepted risk covers this one.
        reason: why it is resolved.
        successors: the newer versions whose fix cannot be confirmed, if they have changed.
    """

    finding: Finding | None
    state: FindingState
    urgent: UrgentVulnerability | None = None
    acceptance: Finding | None = None
    reason: str = ""
    successors: list[str] | None = None


class FindingPlanner:
    """Loads the findings of the environments' projects in a constant number of queries."""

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
        self._downloading = _find_downloading(items, running) if running.uses_feeds else set()
        unresolved = [row for row in rows if row.state != FindingState.SETTLED]
        self._resolver = FindingResolver(unresolved, running, now)

    def plan(self, environment: Environment) -> Iterator[FindingChange]:
        """Yield the changes that are due. Runs no queries."""
        findings, claimed = self.findings[environment.pk], set()
        exclusion, index = self._explain_exclusion(environment), FindingIndex(findings)
        for urgent in () if exclusion else find_urgent(self.running, environment.pk):
            finding = index.find(environment.project_id, urgent.match)
            finding = None if finding in claimed else finding  # an advisory was split into CVEs
            claimed.add(finding)
            urgent.unchecked = self._find_unchecked(urgent, finding)
            yield from self._plan_urgent(environment.project_id, urgent, finding)
        for finding in findings:
            if finding in claimed or finding.state == FindingState.SETTLED:
                continue
            if reason := exclusion or self._explain_end(finding):
                yield FindingChange(finding, FindingState.SETTLED, reason=reason)
            else:
                yield from self._plan_unconfirmed(finding)

    def _plan_unconfirmed(self, finding: Finding) -> Iterator[FindingChange]:
        """The finding has no match any more, but nothing shows a fix."""
        is_expired = finding.state == FindingState.ACCEPTED and not self._is_accepted(finding)
        state = FindingState.OPEN if is_expired else FindingState(finding.state)
        successors = self._resolver.list_successors(finding)
        if successors != finding.facts.get("successors", []):
            yield FindingChange(finding, state, successors=successors)
        elif is_expired:
            yield FindingChange(finding, state)

    def _is_accepted(self, finding: Finding) -> bool:
        return finding.accepted_until is not None and finding.accepted_until > self.now

    def _find_unchecked(
        self, urgent: UrgentVulnerability, finding: Finding | None
    ) -> list[dict[str, Any]]:
        if finding is None or finding.state == FindingState.SETTLED:
            return []
        names = {row.item.artifact for row in self._resolver.check(finding) if not row.is_resolved}
        names -= {item.artifact for item in urgent.artifacts}
        return [artifact for artifact in finding.facts["artifacts"] if artifact["name"] in names]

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

    def _explain_end(self, finding: Finding) -> str:
        """Return why the finding no longer applies, or an empty string if it may still apply."""
        resolutions = self._resolver.check(finding)
        if not all(row.is_resolved for row in resolutions):
            return _WITHDRAWN_MESSAGE if self._resolver.is_withdrawn(finding) else ""
        retired = "The artifact was retired or no longer runs here."
        return " ".join(dict.fromkeys(row.reason for row in resolutions)) or retired


def _find_downloading(
    items: Iterable[RunningArtifact], running: RunningVulnerabilities
) -> set[int]:
    """Return the projects that wait for a feed. One that keeps crashing must not delay findings."""
    feeds = Feed.objects.filter(failures__lte=_MAX_AWAITED_ATTEMPTS).in_bulk()
    awaited = {Gap(GapCode.PENDING, name) for name in feeds}
    awaits_kev = KEV in feeds and feeds[KEV].status == FeedStatus.PENDING
    return {
        item.location.project_id for item in items if awaits_kev or awaited & running.get_gaps(item)
    }
