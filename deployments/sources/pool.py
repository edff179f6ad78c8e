"""Hosts that report the same artifacts stand in for each other, so that a pool can replace them."""

from collections.abc import Iterable, Sequence

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, User
from catalog.protection.review import cancel_proposals
from deployments.audit_events import DeploymentEvent
from deployments.findings.kinds import not_running
from deployments.findings.leftovers import LEFT_BY
from deployments.findings.transitions import close_finding
from deployments.models.snapshot_source import RETIRE_ACTION, SET_INTERVAL_ACTION, SnapshotSource
from deployments.sources.attribution import group_digests
from deployments.sources.detection import get_source_findings
from models_registry.models import Finding


class SourcePool:
    """The active sources of an environment."""

    def __init__(self, environment: Environment, sources: Sequence[SnapshotSource]) -> None:
        self._reported = {row: group_digests(row).keys() for row in sources if row.images}
        self._drifted = _find_drifted_sources(environment) if len(sources) > 1 else set()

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

    def _list_later(self, source: SnapshotSource) -> Iterable[SnapshotSource]:
        return (row for row in self._reported if row.reported_at > source.reported_at)

    def _is_covered(self, source: SnapshotSource, others: Iterable[SnapshotSource]) -> bool:
        """Nothing stands in for a source with drift, because stopping its job would then hide that."""
        if source.name in self._drifted:
            return False
        missing = set(source.artifacts)
        for other in others:
            missing.difference_update(self._reported[other])
            if not missing:
                return True
        return False


def _find_drifted_sources(environment: Environment) -> set[str]:
    """A stopped container or a version that a deployment left is not drift, but a removed file is."""
    findings = Finding.objects.unsettled().filter(
        ~Q(kind=not_running.KIND.name) | Q(facts__contains={"is_there": False}),
        environment=environment,
        facts__has_key="snapshot_source",
    )
    findings = findings.exclude(facts__has_key=LEFT_BY)
    return set(findings.values_list("facts__snapshot_source", flat=True))


def record_retirement(source: SnapshotSource, *, reason: str, by: User) -> str:
    """Retire the source of a locked environment, and close its findings. Return their closing comment."""
    source.retired_at = timezone.now()
    source.save(update_fields=["retired_at"])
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
