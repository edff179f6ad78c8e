"""The threads that watch a target's namespace: one for pods and one for each bound workload kind."""

import logging
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from common.retries import backoff
from deployments.clients.cluster import ClusterError, WorkloadMissing
from deployments.clients.watch_client import POD_KIND, WatchableCluster, WatchExpired
from deployments.observation.cache import NamespaceCache
from deployments.observation.objects import ObservedPod, ObservedWorkload, parse_pod, parse_workload

KubernetesObject = dict[str, Any]

WATCH_TIMEOUT_SECONDS: Final = 20.0
"""The duration of one watch request. A watch that does not end reveals a hung API server."""
RESYNC_INTERVAL_SECONDS: Final = 600.0
"""The interval between full relists."""
INITIAL_RETRY_SECONDS: Final = 0.5
MAX_RETRY_SECONDS: Final = 30.0

log = logging.getLogger("gatehouse.watcher")


@dataclass(frozen=True)
class WatchIntervals:
    """Watch, resync and retry intervals in seconds."""

    watch: float = WATCH_TIMEOUT_SECONDS
    resync: float = RESYNC_INTERVAL_SECONDS
    initial_retry: float = INITIAL_RETRY_SECONDS
    max_retry: float = MAX_RETRY_SECONDS


@dataclass
class NamespaceWatch:
    """Keeps a cache of one namespace up to date until it is stopped.

    Attributes:
        connect: returns the cluster client. Called again after every failure, to refresh
            credentials.
        kinds: the workload kinds that the target binds.
        on_change: called when the cache changes.
    """

    connect: Callable[[], WatchableCluster]
    namespace: str
    kinds: Iterable[str]
    on_change: Callable[[], None]
    intervals: WatchIntervals = field(default_factory=WatchIntervals)
    stopping: threading.Event = field(default_factory=threading.Event)
    cache: NamespaceCache = field(init=False)

    def __post_init__(self) -> None:
        """Start with an empty cache."""
        self.kinds = frozenset(self.kinds)
        self.cache = NamespaceCache(self.kinds, self.on_change)

    def start(self) -> None:
        for kind in (POD_KIND, *sorted(self.kinds)):
            name = f"watch-{self.namespace}-{kind}"
            threading.Thread(target=self._watch_kind, args=[kind], name=name, daemon=True).start()

    def stop(self) -> None:
        """Signal the threads to stop. A blocked thread exits when its watch request ends."""
        self.stopping.set()

    def _watch_kind(self, kind: str) -> None:
        failures = 0
        while not self.stopping.is_set():
            failures += 1
            delay = backoff(
                failures, initial=self.intervals.initial_retry, maximum=self.intervals.max_retry
            )
            try:
                self._list_and_watch(kind)
                failures = 0
                continue
            except WatchExpired:
                # Relist, but still back off: a server whose watches expire immediately is
                # unhealthy.
                pass
            except WorkloadMissing:
                # The kind's CRD is not installed, but may be later.
                self.cache.replace(kind, {})
                delay = self.intervals.max_retry
            except ClusterError as error:
                self.cache.mark_unknown(kind, error.message)
            except Exception as error:  # an unexpected response must not end the watch
                log.exception("Could not parse the response for namespace %s", self.namespace)
                self.cache.mark_unknown(
                    kind, f"Could not parse the cluster's response: {error!r:.200}"
                )
            self.stopping.wait(delay)

    def _list_and_watch(self, kind: str) -> None:
        cluster = self.connect()
        read = partial(_parse_object, kind)
        objects, since = cluster.list_objects(kind, self.namespace, read)
        self.cache.replace(kind, dict(objects))
        rounds = max(1, round(self.intervals.resync / self.intervals.watch))
        for _ in range(rounds):
            for event in cluster.watch_objects(
                kind, self.namespace, since, seconds=self.intervals.watch
            ):
                since = event.revision or since
                if event.live is not None:
                    name, obj = read(event.live)
                    self.cache.put(kind, name, None if event.is_deleted else obj)
                if self.stopping.is_set():
                    return


def _parse_object(kind: str, live: KubernetesObject) -> tuple[str, ObservedPod | ObservedWorkload]:
    name = str(live["metadata"]["name"])
    return name, parse_pod(live) if kind == POD_KIND else parse_workload(kind, live)
