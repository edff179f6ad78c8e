"""Hosts that report the same artifacts stand in for each other, so that a pool can replace them.

Stopping a host's job must not hide a difference, or an item that could not be verified.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, User, get_system_user
from catalog.protection.review import cancel_proposals
from deployments.audit_events import DeploymentEvent
from deployments.findings.leftovers import LEFT_BY, ROLLOUT_PERIOD
from deployments.findings.transitions import close_finding
from deployments.models import Deployment
from deployments.models.snapshot_source import RETIRE_ACTION, SET_INTERVAL_ACTION, SnapshotSource
from deployments.observation.objects import ObservedImage, ReportedKind
from deployments.sources.attribution import get_reported_images, group_digests
from deployments.sources.detection import get_source_findings
from deployments.sources.platforms import get_platform_digest, list_earlier_platforms
from models_registry.models import Finding

_REPLACED_REASON: Final = "It stopped reporting, and other sources report its artifacts."


class SourcePool:
    """The active sources of an environment."""

    def __init__(
        self,
        environment: Environment,
        sources: Sequence[SnapshotSource],
        deployments: Mapping[str, Deployment],
    ) -> None:
        """``deployments`` has the last successful one of each deployed artifact."""
        self._deployments = deployments
        self._findings = _load_finding_facts(environment) if len(sources) > 1 else {}
        self._earlier_platforms = list_earlier_platforms(sources, deployments)
        self._unverified = {row: self._list_unverified(row) for row in sources}
        self._reported = {row: self._list_undisputed(row) for row in sources if row.images}

    def has_successor(self, source: SnapshotSource) -> bool:
        """Return whether others have reported its artifacts since its last report."""
        return self._is_covered(source, self._list_later(source))

    def is_replaced(self, source: SnapshotSource) -> bool:
        """Return whether it has stopped reporting, and its successors have not."""
        current = (row for row in self._list_later(source) if not row.is_overdue)
        return source.is_overdue and self._is_covered(source, current)

    def has_peer(self, source: SnapshotSource) -> bool:
        """Return whether others report its artifacts, as while a host starts or shuts down."""
        others = (row for row in self._reported if row != source and not row.is_overdue)
        return self._is_covered(source, others)

    def has_unverified_items(self, source: SnapshotSource) -> bool:
        return bool(self._unverified[source])

    def _list_unverified(self, source: SnapshotSource) -> list[ObservedImage]:
        images = (image for image in get_reported_images(source) if image.is_unverified)
        return [
            image
            for image in images
            if image.workload_kind == ReportedKind.OTHER or image.container in self._deployments
        ]

    def _list_undisputed(self, source: SnapshotSource) -> set[str]:
        """Return the artifacts that it reports without a finding."""
        disputed = {facts.get("artifact") for facts in self._findings.get(source.name, ())}
        return {name for name in group_digests(source) if name not in disputed}

    def _list_later(self, source: SnapshotSource) -> Iterable[SnapshotSource]:
        return (row for row in self._reported if row.reported_at > source.reported_at)

    def _is_covered(self, source: SnapshotSource, others: Iterable[SnapshotSource]) -> bool:
        """Return whether nothing would be lost without the source.

        The others must verify what it has verified, and report each of its unverified items too.
        """
        if self._has_difference(source):
            return False
        missing = set(source.artifacts)
        verified = {name for name, deployment in source.artifacts.items() if deployment}
        doubts = {
            (image.container, image.image)
            for image in self._unverified[source]
            if not self._is_outdated(source, image)
        }
        for other in others:
            unverified = {(image.container, image.image) for image in self._unverified[other]}
            missing -= self._reported[other] - (verified & {name for name, _ in unverified})
            doubts -= unverified
            if not (missing or doubts):
                return True
        return False

    def _has_difference(self, source: SnapshotSource) -> bool:
        """A stopped container is none, nor is a failed deployment's version that a later one replaced."""
        return not all(
            facts.get("is_there")
            or (
                LEFT_BY in facts and self._was_deployed_after(facts["artifact"], source.reported_at)
            )
            for facts in self._findings.get(source.name, ())
        )

    def _is_outdated(self, source: SnapshotSource, image: ObservedImage) -> bool:
        """Return whether the item is from before a rollout, during or before which its host went silent."""
        if image.workload_kind != ReportedKind.ARTIFACT:
            return False
        if not (digest := get_platform_digest(source, image)):
            return self._was_deployed_after(image.container, source.reported_at)
        is_earlier = (image.container, digest) in self._earlier_platforms
        rollout_start = source.reported_at - ROLLOUT_PERIOD
        return is_earlier and self._was_deployed_after(image.container, rollout_start)

    def _was_deployed_after(self, artifact: str, at: datetime) -> bool:
        deployment = self._deployments.get(artifact)
        return bool(deployment and deployment.finished_at and deployment.finished_at > at)


def _load_finding_facts(environment: Environment) -> dict[str, list[dict[str, Any]]]:
    """Return the facts of the unresolved findings, by the name of their source."""
    findings = Finding.objects.unsettled().filter(
        environment=environment, facts__has_key="snapshot_source"
    )
    by_source = defaultdict(list)
    for facts in findings.values_list("facts", flat=True):
        by_source[facts["snapshot_source"]].append(facts)
    return by_source


def record_replacement(source: SnapshotSource) -> None:
    """Retire the source without a person."""
    source.was_replaced = True
    record_retirement(source, reason=_REPLACED_REASON, by=get_system_user())


def record_retirement(source: SnapshotSource, *, reason: str, by: User) -> str:
    """Retire the source of a locked environment, and close its findings. Return their closing comment."""
    source.retired_at = timezone.now()
    source.save(update_fields=["retired_at", "was_replaced"])
    record(
        DeploymentEvent.SOURCE_RETIRED,
        subject=source.environment,
        by=by,
        private={"reason": reason},
        source=source.name,
    )
    message = f"The source {source} was retired."
    for action in (SET_INTERVAL_ACTION, RETIRE_ACTION):
        cancel_proposals(action, source, message)
    for finding in get_source_findings(source):
        close_finding(finding, message)
    return message
