"""The watcher's main loop: watch every Kubernetes target and record changes.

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
from django.db.models import Exists, OuterRef, Subquery
from django.utils import timezone

from audit.origin import Origin, coming_from
from common.leases import Lease
from deployments.actions.come_back_later import resume_now
from deployments.actions.note_gap import note_gap
from deployments.actions.note_what_runs import note_what_runs
from deployments.clients.watching import WatchedCluster
from deployments.executors.kubernetes.clusters import connect_cluster
from deployments.executors.registry import executor_of
from deployments.findings.waiting import Waiting
from deployments.models import Deployment, Target, Watcher
from deployments.observation.lookout import Lookout, Pace
from deployments.observation.mirror import Sighting
from deployments.secrets import filter_by_credentials

INTERVAL: Final = 1.0
"""Seconds between checks for added, changed or removed targets. Cluster events wake the loop immediately."""
TOGETHER: Final = 0.1
"""The minimum seconds between iterations. The first change is written at once, and later ones are batched."""
LEASE: Final = timedelta(seconds=30)
RENEW_AFTER: Final = timedelta(seconds=10)

log = logging.getLogger("gatehouse.watcher")

_THERE: Final = Deployment.objects.filter(environment=OuterRef("environment"))
_STAND: Final = {
    "last_success": Subquery(_THERE.filter(state="succeeded").order_by("-id").values("id")[:1]),
    "last_trouble": Subquery(
        _THERE.filter(state__in=["failed", "errored"]).order_by("-id").values("id")[:1]
    ),
    "is_busy": Exists(_THERE.unfinished()),
}
"""Each annotation is one index lookup."""


@dataclass
class Watched:
    """The watcher's state for one target."""

    target: Target
    stand: tuple[Any, ...]
    """The environment's latest deployments. When they change, the same observation is evaluated again."""
    lookout: Lookout
    written: Sighting | None = None
    waiting: Waiting = field(default_factory=Waiting)
    handled_events: int = 0

    def resume_deployment(self) -> None:
        """Resume a suspended deployment if a workload changed.

        While a worker holds the deployment, the event stays pending: the worker may have missed it.
        """
        events = self.lookout.mirror.workload_events
        *_, is_busy = self.stand
        if events != self.handled_events and (
            not is_busy or resume_now(self.target.environment_id)
        ):
            self.handled_events = events

    def is_due(self, result: Sighting) -> bool:
        """Return whether the observation has changed or a grace period has ended."""
        next_check_at = self.waiting.look_again_at
        return result != self.written or (
            next_check_at is not None and next_check_at <= timezone.now()
        )


@dataclass
class WatchingProcess:
    """Runs until stopped, and survives database and cluster outages.

    Attributes:
        stopping: set together with ``woken`` to end the loop.
    """

    pace: Pace = field(default_factory=Pace)
    stopping: threading.Event = field(default_factory=threading.Event)
    woken: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _watched: dict[int, Watched] = field(default_factory=dict)

    def run(self) -> None:
        """Run the main loop."""
        with coming_from(Origin("worker")):
            while not self.stopping.is_set():
                self.woken.clear()
                try:
                    close_old_connections()
                    self.round()
                except DatabaseError as error:
                    log.warning("Database error: %s", str(error).strip())
                except Exception:  # one target must not stop the watcher for all others
                    log.exception("Watcher iteration failed")
                self.stopping.wait(TOGETHER)
                self.woken.wait(INTERVAL)
        self.leave()

    def stop(self) -> None:
        """Stop after the current iteration."""
        self.stopping.set()
        self.woken.set()

    def round(self) -> None:
        """Update the set of watched targets and record their changes."""
        if not take_lead(self._name):
            self.leave()
            return
        self._follow_targets()
        for watched in self._watched.values():
            watched.resume_deployment()
            result = watched.lookout.mirror.now()
            if result is not None and watched.is_due(result):
                note_what_runs(watched.target, result, watched.waiting)
                watched.written = result

    def leave(self) -> None:
        """Stop watching all targets."""
        for watched in self._watched.values():
            watched.lookout.stop()
        self._watched.clear()

    def _follow_targets(self) -> None:
        targets = (
            Target.objects.exclude(cluster=None)
            .filter(environment__retired_at=None)
            .select_related("environment__project", "cluster")
            .annotate(**_STAND)
        )
        allowed = filter_by_credentials(targets)
        current = {target.pk: target for target in allowed if executor_of(target).binds_workloads}
        for pk, watched in list(self._watched.items()):
            if pk not in current or current[pk].revision != watched.target.revision:
                watched.lookout.stop()
                del self._watched[pk]
        for pk, target in current.items():
            deployment_state = tuple(getattr(target, name) for name in _STAND)
            if pk not in self._watched:
                self._watched[pk] = Watched(target, deployment_state, self._lookout(target))
            elif self._watched[pk].stand != deployment_state:
                self._watched[pk].stand, self._watched[pk].written = deployment_state, None

    def _lookout(self, target: Target) -> Lookout:
        kinds = set(target.bindings.values_list("workload_kind", flat=True))
        watch = Lookout(
            connect=_connects_to(target),
            namespace=target.namespace,
            kinds=kinds,
            woken=self.woken.set,
            pace=self.pace,
        )
        watch.start()
        return watch


def _connects_to(target: Target) -> Callable[[], WatchedCluster]:
    return lambda: connect_cluster(target)


def take_lead(name: str) -> bool:
    """Acquire or renew the watcher's lease. Return whether this process holds it."""
    now = timezone.now()
    leader = Watcher.objects.filter(pk=1).first()
    if leader is not None and leader.lease_until > now:
        if leader.holder != name:
            return False
        if leader.lease_until - now > LEASE - RENEW_AFTER:
            return True
    with transaction.atomic():
        Watcher.objects.bulk_create([Watcher(pk=1, lease_until=now)], ignore_conflicts=True)
        leader = Watcher.objects.select_for_update(no_key=True).get(pk=1)
        if leader.holder != name and leader.lease_until > now:
            return False
        gap_start = leader.lease_until if leader.holder not in {"", name} else None
        Lease(leader, LEASE, holder_field="holder").acquire(name)
    if gap_start is not None:
        note_gap(gap_start)
    return True
