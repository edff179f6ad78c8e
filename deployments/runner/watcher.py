"""The watcher's main loop: watch every target that names a cluster and record changes.

It runs as a separate process. Its threads only wait on clusters, and this loop does all database
writes. While nothing changes, it writes only its own lease.
"""

import logging
import os
import socket
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Final

from django.db import DatabaseError, close_old_connections, transaction
from django.db.models import Exists, OuterRef, QuerySet, Subquery
from django.utils import timezone

from audit.reading.activity import ActivityMonitor
from audit.recording.origin import RequestOrigin, use_request_origin
from common.db.compiled_query import compiled_query
from common.leases import Lease
from deployments.actions.record_live_state import record_live_state
from deployments.actions.record_observation_gap import record_observation_gap
from deployments.actions.suspend import resume_deployment_now
from deployments.clients.watching import WatchableCluster
from deployments.executors.kubernetes.clusters import connect_cluster
from deployments.executors.secrets import filter_by_credentials
from deployments.executors.selectors import SELECTOR_FIELD
from deployments.executors.watching import is_watched
from deployments.findings.pending import ProblemGracePeriodTracker
from deployments.models import Deployment, Target, Watcher
from deployments.observation.cache import ObservationResult
from deployments.observation.model_references import load_watched_locations
from deployments.observation.namespace_watch import NamespaceWatch, WatchIntervals
from releases.models.artifact_retirement import ArtifactRetirement

POLL_INTERVAL_SECONDS: Final = 1.0
"""Seconds between checks for added, changed or removed targets. Cluster events wake the loop immediately."""
QUIET_POLL_SECONDS: Final = 5.0
"""The same while no audit event is recorded. A standby notices an expired lease this much later."""
BATCH_WINDOW_SECONDS: Final = 0.1
"""The minimum seconds between iterations. The first change is written at once, and later ones are batched."""
LEADER_LEASE_DURATION: Final = timedelta(seconds=30)
LEASE_RENEWAL_INTERVAL: Final = timedelta(seconds=10)

log = logging.getLogger("gatehouse.watcher")

_ENVIRONMENT_DEPLOYMENTS: Final = Deployment.objects.filter(environment=OuterRef("environment"))
_DEPLOYMENT_ANNOTATIONS: Final = {
    "last_retirement": Subquery(
        ArtifactRetirement.objects.filter(environment=OuterRef("environment"))
        .order_by("-id")
        .values("id")[:1]
    ),
    "last_success": Subquery(
        _ENVIRONMENT_DEPLOYMENTS.filter(state="succeeded").order_by("-id").values("id")[:1]
    ),
    "last_trouble": Subquery(
        _ENVIRONMENT_DEPLOYMENTS.filter(state__in=["failed", "errored"])
        .order_by("-id")
        .values("id")[:1]
    ),
    "is_busy": Exists(_ENVIRONMENT_DEPLOYMENTS.unfinished()),
}
"""Each annotation is one index lookup."""


@dataclass
class WatchedTarget:
    """The watcher's state for one target."""

    target: Target
    deployment_state: tuple[Any, ...]
    """The environment's latest deployments. When they change, the same observation is evaluated again."""
    watch: NamespaceWatch
    last_recorded: ObservationResult | None = None
    pending: ProblemGracePeriodTracker = field(default_factory=ProblemGracePeriodTracker)
    handled_events: int = 0

    def resume_deployment(self) -> None:
        """Resume a suspended deployment if a workload changed.

        While a worker holds the deployment, the event stays pending: the worker may have missed it.
        """
        events = self.watch.cache.workload_events
        *_, is_busy = self.deployment_state
        if events != self.handled_events and (
            not is_busy or resume_deployment_now(self.target.environment_id)
        ):
            self.handled_events = events

    def is_due(self, result: ObservationResult) -> bool:
        """Return whether the observation has changed, or a grace period or a Job has ended."""
        *_, is_busy = self.deployment_state
        self.pending.finished_jobs |= self.watch.cache.take_finished_jobs()
        if self.pending.finished_jobs and not is_busy and result.observation is not None:
            return True
        next_check_at = self.pending.next_check_at
        return result != self.last_recorded or (
            next_check_at is not None and next_check_at <= timezone.now()
        )


@dataclass
class WatcherProcess:
    """Runs until stopped, and survives database and cluster outages.

    Attributes:
        stopping: set together with ``woken`` to end the loop.
    """

    intervals: WatchIntervals = field(default_factory=WatchIntervals)
    stopping: threading.Event = field(default_factory=threading.Event)
    woken: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _watched: dict[int, WatchedTarget] = field(default_factory=dict)

    def run(self) -> None:
        """Run the main loop."""
        activity = ActivityMonitor(idle_seconds=QUIET_POLL_SECONDS)
        with use_request_origin(RequestOrigin("worker")):
            while not self.stopping.is_set():
                was_woken = self.woken.is_set()
                self.woken.clear()
                try:
                    close_old_connections()
                    if activity.should_poll() or was_woken or self._has_pending_work():
                        self.run_once()
                except DatabaseError as error:
                    log.warning("Database error: %s", str(error).strip())
                except Exception:  # one target must not stop the watcher for all others
                    log.exception("Watcher iteration failed")
                self.stopping.wait(BATCH_WINDOW_SECONDS)
                self.woken.wait(POLL_INTERVAL_SECONDS)
        self.stop_watches()

    def stop(self) -> None:
        """Stop after the current iteration."""
        self.stopping.set()
        self.woken.set()

    def run_once(self) -> None:
        """Update the set of watched targets and record their changes."""
        if not acquire_leadership(self._name):
            self.stop_watches()
            return
        self._sync_targets()
        for pk, watched in list(self._watched.items()):
            watched.resume_deployment()
            result = watched.watch.cache.read()
            if result is not None and watched.is_due(result):
                # Recording many targets can take longer than the lease lasts.
                if not acquire_leadership(self._name):
                    self.stop_watches()
                    return
                # Move it to the end, so that the others go first if recording it fails.
                self._watched[pk] = self._watched.pop(pk)
                record_live_state(watched.target, result, watched.pending)
                watched.last_recorded = result

    def stop_watches(self) -> None:
        for watched in self._watched.values():
            watched.watch.stop()
        self._watched.clear()

    def _has_pending_work(self) -> bool:
        """Return whether a deployment waits to be resumed, or a grace period has ended."""
        now = timezone.now()
        return any(
            watched.handled_events != watched.watch.cache.workload_events
            or (watched.pending.next_check_at is not None and watched.pending.next_check_at <= now)
            for watched in self._watched.values()
        )

    def _sync_targets(self) -> None:
        allowed = filter_by_credentials(filter(is_watched, _load_targets()))
        current = {target.pk: target for target in allowed}
        for pk, watched in list(self._watched.items()):
            if pk not in current or current[pk].revision != watched.target.revision:
                watched.watch.stop()
                del self._watched[pk]
        for pk, target in current.items():
            deployment_state = tuple(getattr(target, name) for name in _DEPLOYMENT_ANNOTATIONS)
            if pk not in self._watched:
                self._watched[pk] = WatchedTarget(
                    target, deployment_state, self._start_watch(target)
                )
            elif self._watched[pk].deployment_state != deployment_state:
                self._follow_deployments(self._watched[pk], target, deployment_state)

    def _follow_deployments(
        self, watched: WatchedTarget, target: Target, deployment_state: tuple[Any, ...]
    ) -> None:
        """Evaluate the target again. After a deployment, list it anew, because a watch can lag."""
        if watched.deployment_state[:-1] != deployment_state[:-1]:
            watched.watch.stop()
            watched.pending.finished_jobs |= watched.watch.cache.take_finished_jobs()
            watched.watch, watched.handled_events = self._start_watch(target), -1
        watched.target, watched.deployment_state = target, deployment_state
        watched.last_recorded = None

    def _start_watch(self, target: Target) -> NamespaceWatch:
        kinds = set(target.bindings.values_list("workload_kind", flat=True))
        kinds |= {row.kind for rows in load_watched_locations(target).values() for row in rows}
        watch = NamespaceWatch(
            connect=_client_factory(target),
            namespace=target.namespace,
            kinds=kinds,
            on_change=self.woken.set,
            selector=SELECTOR_FIELD.of(target),
            after_deployment=vars(target)["last_success"],
            intervals=self.intervals,
        )
        watch.start()
        return watch


@compiled_query("environment", "environment__project", "cluster")
def _load_targets() -> QuerySet[Target]:
    targets = Target.objects.exclude(cluster=None).filter(environment__retired_at=None)
    return targets.annotate(**_DEPLOYMENT_ANNOTATIONS)


def _client_factory(target: Target) -> Callable[[], WatchableCluster]:
    return lambda: connect_cluster(target)


def acquire_leadership(name: str) -> bool:
    """Acquire or renew the watcher's lease. Return whether this process holds it."""
    now = timezone.now()
    leader = Watcher.objects.filter(pk=1).first()
    if leader is not None and leader.lease_until > now:
        if leader.holder != name:
            return False
        if leader.lease_until - now > LEADER_LEASE_DURATION - LEASE_RENEWAL_INTERVAL:
            return True
    with transaction.atomic():
        Watcher.objects.bulk_create([Watcher(pk=1, lease_until=now)], ignore_conflicts=True)
        leader = Watcher.objects.select_for_update(no_key=True).get(pk=1)
        if leader.holder != name and leader.lease_until > now:
            return False
        gap_start = leader.lease_until if leader.holder not in {"", name} else None
        Lease(leader, LEADER_LEASE_DURATION, holder_field="holder").acquire(name)
    if gap_start is not None:
        record_observation_gap(gap_start)
    return True
