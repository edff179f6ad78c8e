"""When the watcher's last observation stops being current. Called inside an action."""

from typing import Final

from audit.record import record
from catalog.models import Environment, the_portal
from deployments.audit_events import DeploymentEvent
from deployments.executors.registry import executor_of
from deployments.findings.registry import known_kinds
from deployments.findings.writing import close_finding
from deployments.models import Snapshot, Target
from models_registry.models import Finding

NOT_WATCHED: Final = (
    "This environment is not watched: it is retired, or its target is not a cluster."
)
TARGET_CHANGED: Final = "The deployment target was changed after the last observation."


def watched_location(target: Target | None) -> tuple[int, str] | None:
    """Return the cluster ID and namespace that the watcher follows for the target, if any."""
    if target is None or target.cluster_id is None or not executor_of(target).binds_workloads:
        return None
    return target.cluster_id, target.namespace


def end_observation(environment: Environment, *, reason: str) -> None:
    """Record that the live state of the locked environment is unknown, and close the watcher's findings."""
    last = Snapshot.objects.filter(environment=environment).first()
    if last is not None and last.is_known:
        snapshot = Snapshot.objects.create(
            environment=environment, images=last.images, is_known=False, why_not=reason
        )
        record(
            DeploymentEvent.OUT_OF_SIGHT,
            subject=environment,
            by=the_portal(),
            why=reason,
            snapshot=snapshot.pk,
        )
    kinds = [kind.name for kind in known_kinds().values() if kind.is_watched]
    for finding in Finding.objects.unsettled().filter(environment=environment, kind__in=kinds):
        close_finding(finding, reason)
