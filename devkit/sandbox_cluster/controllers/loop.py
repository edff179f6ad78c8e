"""The loop that runs the controllers when an object changes or a timer expires."""

import asyncio
import logging
from collections.abc import Callable, Iterable
from typing import Any

from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.controllers import (
    deployments,
    events,
    garbage_collector,
    inference_services,
    pod_sets,
    replica_sets,
    rollouts,
)
from devkit.sandbox_cluster.controllers.nodes import Node
from devkit.sandbox_cluster.resources import (
    DAEMON_SET,
    DEPLOYMENT,
    EVENT,
    INFERENCE_SERVICE,
    REPLICA_SET,
    ROLLOUT,
    STATEFUL_SET,
    Resource,
)
from devkit.sandbox_cluster.snapshot import Snapshot

KubernetesObject = dict[str, Any]
ReconcileFunction = Callable[[Cluster, KubernetesObject], None]
logger = logging.getLogger(__name__)

RESYNC_SECONDS = 1.0
"""Minimum interval between full resyncs, which catch deadlines that pass without an event."""
QUIET_AFTER_SECONDS, QUIET_RESYNC_SECONDS = 30.0, 15.0
"""A cluster that has not changed for a while resyncs less often."""
RESYNC_INTERVAL_FACTOR = 10
"""The interval between full resyncs is at least this multiple of a resync's duration."""
MAX_SETTLE_STEPS = 20
"""Maximum number of consecutive steps in ``settle()``."""

CONTROLLERS: tuple[tuple[ReconcileFunction, Resource], ...] = (
    (inference_services.reconcile, INFERENCE_SERVICE),
    (deployments.reconcile, DEPLOYMENT),
    (rollouts.reconcile, ROLLOUT),
    (replica_sets.reconcile, REPLICA_SET),
    (pod_sets.reconcile_stateful_set, STATEFUL_SET),
    (pod_sets.reconcile_daemon_set, DAEMON_SET),
)


def _uid(body: KubernetesObject) -> str:
    return str(body["metadata"]["uid"])


class ControllerManager:
    """Runs all controllers in turn."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.node = Node(cluster)
        self._failed_revisions: dict[str, str] = {}
        self._last_revision = 0
        self._changed_at = cluster.clock()
        self._next_resync_at = 0.0

    def settle(self) -> None:
        """Run the controllers until they make no more changes at the current time."""
        for _ in range(MAX_SETTLE_STEPS):
            if not self.step():
                return

    def step(self) -> bool:
        """Run every controller once and return whether anything changed.

        Controllers process the objects that changed since the last step. A full resync runs once a
        second, or less often in a large cluster.
        """
        store, started_at = self.cluster.store, self.cluster.clock()
        before, is_full = (
            store.revision,
            started_at >= self._next_resync_at or self._last_revision < store.compacted,
        )
        touched = self._all_uids() if is_full else self._changed_uids()
        if before != self._last_revision:
            self._changed_at = started_at
        self._last_revision = before
        garbage_collector.empty_namespaces(store)
        garbage_collector.collect_garbage(store, touched)
        for reconcile, resource in CONTROLLERS:
            self._reconcile(reconcile, store.by_uids(resource, touched))
        self.node.step(touched)
        if is_full:
            events.expire_events(store)
            duration = self.cluster.clock() - started_at
            self._next_resync_at = started_at + max(
                RESYNC_SECONDS, duration * RESYNC_INTERVAL_FACTOR
            )
        return store.revision != before

    def _all_uids(self) -> set[str]:
        """Return the UIDs of all objects except events."""
        kinds = self.cluster.store.objects.items()
        return {
            _uid(body) for key, objects in kinds if key != EVENT.key for body in objects.values()
        }

    def _changed_uids(self) -> set[str]:
        """Return the UIDs of changed objects and of all their direct and indirect owners."""
        store = self.cluster.store
        uids: set[str] = set()
        pending = [change.object for change in store.since(self._last_revision)]
        while pending:
            body = pending.pop()
            if _uid(body) not in uids:
                uids.add(_uid(body))
                pending += store.owners(body)
        return uids

    def _reconcile(self, reconcile: ReconcileFunction, objects: Iterable[KubernetesObject]) -> None:
        """Run one controller. An object that causes an exception is skipped until it changes."""
        for body in objects:
            uid, revision = body["metadata"]["uid"], body["metadata"]["resourceVersion"]
            if self._failed_revisions.get(uid) == revision:
                continue
            try:
                reconcile(self.cluster, body)
            except Exception:  # one bad object must not block the others
                logger.exception("A controller failed to reconcile %s", body["metadata"]["name"])
                self._failed_revisions[uid] = revision

    def seconds_until_next_step(self) -> float:
        due = self.node.next_due()
        if self.cluster.paused:
            return RESYNC_SECONDS
        is_quiet = self.cluster.clock() - self._changed_at > QUIET_AFTER_SECONDS
        longest = QUIET_RESYNC_SECONDS if is_quiet else RESYNC_SECONDS
        if due is None:
            return longest
        return min(longest, max(0.0, due - self.cluster.clock()))

    async def run(self, snapshot: Snapshot) -> None:
        """Run until canceled."""
        with self.cluster.store.listen() as changed:
            while True:
                changed.clear()
                if not self.cluster.paused and self.step():
                    await asyncio.sleep(0)  # let requests and watches run between steps
                    continue
                if not self.cluster.paused:
                    await snapshot.save()
                try:
                    async with asyncio.timeout(self.seconds_until_next_step()):
                        await changed.wait()
                except TimeoutError:
                    pass
