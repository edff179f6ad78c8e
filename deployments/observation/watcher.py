"""The watcher's loop: follow every Kubernetes target, and write down what changes there.

A process of its own: its threads only wait for clusters, and this loop alone writes. Nothing is written while
nothing changes, but for the watcher's own sign of life.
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
"""Seconds between two looks for targets that came, changed or went. What clusters tell wakes at once."""
TOGETHER: Final = 0.1
"""Seconds between two rounds: what changes meanwhile is written together, and the first change at once."""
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
"""Each is one look into an index."""


@dataclass
class Watched:
    """One target that is followed."""

    target: Target
    stand: tuple[Any, ...]
    """What was carried out there last: with another approval the same is judged anew."""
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

    def is_due(self, seen: Sighting) -> bool:
        """Return whether there is something to write, or perhaps to find."""
        again_at = self.waiting.look_again_at
        return seen != self.written or (again_at is not None and again_at <= timezone.now())


@dataclass
class WatchingProcess:
    """Goes round until it is told to stop; outlives every loss of database and clusters.

    Attributes:
        stopping: set, with ``woken``, to let it end.
    """

    pace: Pace = field(default_factory=Pace)
    stopping: threading.Event = field(default_factory=threading.Event)
    woken: threading.Event = field(default_factory=threading.Event)
    _name: str = field(default_factory=lambda: f"{socket.gethostname()}:{os.getpid()}")
    _watched: dict[int, Watched] = field(default_factory=dict)

    def run(self) -> None:
        """Go round."""
        with coming_from(Origin("worker")):
            while not self.stopping.is_set():
                self.woken.clear()
                try:
                    close_old_connections()
                    self.round()
                except DatabaseError as error:
                    log.warning("The database does not answer as it should: %s", str(error).strip())
                except Exception:  # one target must not end the watch of all others
                    log.exception("A round of the watcher failed")
                self.stopping.wait(TOGETHER)
                self.woken.wait(INTERVAL)
        self.leave()

    def stop(self) -> None:
        """Let it end after this round."""
        self.stopping.set()
        self.woken.set()

    def round(self) -> None:
        """Look for new targets, and write down what changed in the known ones."""
        if not take_lead(self._name):
            self.leave()
            return
        self._follow_targets()
        for each in self._watched.values():
            each.resume_deployment()
            seen = each.lookout.mirror.now()
            if seen is not None and each.is_due(seen):
                note_what_runs(each.target, seen, each.waiting)
                each.written = seen

    def leave(self) -> None:
        """Follow nothing any more."""
        for each in self._watched.values():
            each.lookout.stop()
        self._watched.clear()

    def _follow_targets(self) -> None:
        targets = (
            Target.objects.exclude(cluster=None)
            .filter(environment__retired_at=None)
            .select_related("environment__project", "cluster")
            .annotate(**_STAND)
        )
        allowed = filter_by_credentials(targets)
        present = {each.pk: each for each in allowed if executor_of(each).binds_workloads}
        for pk, watched in list(self._watched.items()):
            if pk not in present or present[pk].revision != watched.target.revision:
                watched.lookout.stop()
                del self._watched[pk]
        for pk, target in present.items():
            stand = tuple(getattr(target, name) for name in _STAND)
            if pk not in self._watched:
                self._watched[pk] = Watched(target, stand, self._lookout(target))
            elif self._watched[pk].stand != stand:
                self._watched[pk].stand, self._watched[pk].written = stand, None

    def _lookout(self, target: Target) -> Lookout:
        kinds = set(target.bindings.values_list("workload_kind", flat=True))
        lookout = Lookout(
            connect=_connects_to(target),
            namespace=target.namespace,
            kinds=kinds,
            woken=self.woken.set,
            pace=self.pace,
        )
        lookout.start()
        return lookout


def _connects_to(target: Target) -> Callable[[], WatchedCluster]:
    return lambda: connect_cluster(target)


def take_lead(name: str) -> bool:
    """Take or renew the lease of the one watcher; return whether this one has it."""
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
        silent_since = leader.lease_until if leader.holder not in {"", name} else None
        Lease(leader, LEASE, holder_field="holder").acquire(name)
    if silent_since is not None:
        note_gap(silent_since)
    return True
