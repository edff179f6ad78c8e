"""Attribute an unapproved version to the deployment that left it.

Its finding opens as usual, but the fact ``left_by`` keeps it out of the changes made outside Gatehouse.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, Final

from audit.models import Event
from audit.parts import get_facts_section
from catalog.models import ArtifactVersion, Environment
from common.text_lists import join_first
from deployments.audit_events import DeploymentEvent
from deployments.findings.base import DetectedProblem
from deployments.live_state.deployed_state import DeployedArtifact
from models_registry.models import Finding
from releases.models import StateItem
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.state_history.reader import find_current_items

LEFT_BY: Final = "left_by"
ROLLOUT_PERIOD: Final = timedelta(minutes=15)
"""A job can end before its platform has replaced every container."""

Cause = Mapping[str, Any]
"""A ``change_request``, or the ``event`` and ``version`` of a deployment without a release."""


@dataclass
class LeftoverAttribution:
    """Attributes the problems of one observation, in at most four queries.

    Attributes:
        changed_after: the earliest time at which a newly observed change can have been made.
    """

    environment: Environment
    approved: Mapping[str, DeployedArtifact]
    changed_after: datetime

    def attribute(self, problem: DetectedProblem, *, is_new: bool = True) -> DetectedProblem:
        """Return the problem with its deployment, or unchanged if none explains it.

        Args:
            is_new: false if the previous observation had the same content.
        """
        if not (problem.artifact and problem.unapproved):
            return problem
        if (cause := self._find_cause(problem, is_new=is_new)) is None:
            return problem
        facts = {**problem.facts, LEFT_BY: cause}
        return replace(problem, message=self._describe(problem, cause), facts=facts)

    def _find_cause(self, problem: DetectedProblem, *, is_new: bool) -> Cause | None:
        finding = self._find_unresolved(problem)
        if finding and LEFT_BY not in finding.facts:
            return None  # a later deployment excuses no earlier change
        attempts = [row for row in self._uncertain if row.version.artifact.name == problem.artifact]
        if cause := _match_attempts(problem, attempts):
            return cause
        if finding is None:
            return self._match_unregistered(problem) if is_new else None
        # The finding keeps its cause, unless that attempt was just compared and no longer matches.
        earlier: Cause = finding.facts[LEFT_BY]
        compared = {item.state.change_request_id for item in attempts}
        return None if earlier.get("change_request") in compared else earlier

    def _find_unresolved(self, problem: DetectedProblem) -> Finding | None:
        content = _get_content(problem.facts)
        findings = (row for row in self._unresolved if row.place == problem.location)
        return next((row for row in findings if content <= _get_content(row.facts)), None)

    def _match_unregistered(self, problem: DetectedProblem) -> Cause | None:
        """Its digests are unknown, so it explains one change at each location, during its rollout."""
        event, run = self._unregistered, self.approved.get(problem.artifact)
        # During the rollout, what an earlier deployment left may still run.
        known = (row.facts for row in self._unresolved if row.place == problem.location)
        added = _get_content(problem.facts).difference(*map(_get_content, known))
        if event is None or len(added) > 1 or problem.location in self._explained:
            return None
        if run and run.since and run.since > event.recorded_at:
            return None
        version = get_facts_section(event.facts, "data").get("version")
        return {"event": event.pk, "version": str(version)}

    def _describe(self, problem: DetectedProblem, cause: Cause) -> str:
        content = problem.facts.get("image") or join_first(sorted(_get_content(problem.facts)))
        if "event" in cause:
            origin = (
                "It was first observed after the report-only deployment of version "
                f"{cause['version']}, which has no release to compare it with."
            )
        else:
            origin = f"CR-{cause['change_request']} did not complete, and included this version."
        expected = "No version is recorded as deployed."
        if run := self.approved.get(problem.artifact):
            expected = (
                f"The approved version is {run.display_name} {run.version} (CR-{run.number})."
            )
        return f"{problem.location} has {content}. {origin} {expected}"

    @cached_property
    def _unresolved(self) -> list[Finding]:
        findings = Finding.objects.unsettled().filter(environment=self.environment)
        return list(findings.filter(facts__has_key="approved"))

    @cached_property
    def _uncertain(self) -> list[StateItem]:
        items = find_current_items([self.environment.pk])
        return [item for item in items if item.state.outcome in UNCERTAIN_OUTCOMES]

    @cached_property
    def _unregistered(self) -> Event | None:
        events = Event.objects.filter(
            stream=self.environment.audit_stream,
            type=DeploymentEvent.REPORT_ONLY_UNREGISTERED,
            recorded_at__gt=self.changed_after - ROLLOUT_PERIOD,
        )
        return events.order_by("stream_seq").last()

    @cached_property
    def _explained(self) -> set[str]:
        """The locations where the deployment without a release already explains a change."""
        if self._unregistered is None:
            return set()
        findings = Finding.objects.filter(
            environment=self.environment, facts__left_by__event=self._unregistered.pk
        )
        return set(findings.values_list("place", flat=True))


def _match_attempts(problem: DetectedProblem, attempts: list[StateItem]) -> Cause | None:
    """Return the newest matching attempt, if the attempts explain all that is unapproved."""
    label = problem.facts.get("version")
    matching = [
        item
        for item in attempts
        if problem.unapproved & _identify(item.version)
        and (not label or label == item.version.version)
    ]
    if problem.unapproved.difference(*(_identify(item.version) for item in matching)):
        return None
    return {"change_request": matching[0].state.change_request_id}


def _identify(version: ArtifactVersion) -> set[str]:
    """Return the digests and references under which the version can be observed."""
    registered = version.uri.rpartition("://")[2].partition("@")[0]
    references = {version.uri, f"{version.uri}/", registered, f"{registered}:{version.version}"}
    return {version.digest, *version.platform_digests, *references}


def _get_content(facts: Mapping[str, Any]) -> set[str]:
    """Return the digests that a finding is about, or else its tag or pointer value."""
    reference = facts.get("image", "").rpartition("@")[2] or facts.get("value", "")
    return set(facts.get("digests") or [reference])
