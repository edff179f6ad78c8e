"""The threads that watch a target's namespace: one for pods and one for each bound workload kind."""

import logging
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from common.retries import backoff
from deployments.clients.cluster import ClusterError, WorkloadMissing
from deployments.clients.watching import POD, Forgotten, WatchedCluster
from deployments.observation.mirror import Mirror
from deployments.observation.seen import Pod, Workload, pod_of, workload_of

Object = dict[str, Any]

WATCH_SECONDS: Final = 20.0
"""The duration of one watch request. A watch that does not end reveals a hung API server."""
RESYNC_SECONDS: Final = 600.0
"""The interval between full relists."""
FIRST_PAUSE: Final = 0.5
LONGEST_PAUSE: Final = 30.0

log = logging.getLogger("gatehouse.watcher")


@dataclass(frozen=True)
class Pace:
    """Watch, resync and retry intervals in seconds."""

    watch: float = WATCH_SECONDS
    resync: float = RESYNC_SECONDS
    first_pause: float = FIRST_PAUSE
    longest_pause: float = LONGEST_PAUSE


@dataclass
class Lookout:
    """Keeps a cache of one namespace up to date until it is stopped.

    Attributes:
        connect: returns the cluster client. Called again after every failure, to refresh
            credentials.
        kinds: the workload kinds that the target binds.
        on_change: called when the cache changes.
    """

    connect: Callable[[], WatchedCluster]
    namespace: str
    kinds: Iterable[str]
    woken: Callable[[], None]
    pace: Pace = field(default_factory=Pace)
    stopping: threading.Event = field(default_factory=threading.Event)
    mirror: Mirror = field(init=False)

    def __post_init__(self) -> None:
        """Start with an empty cache."""
        self.kinds = frozenset(self.kinds)
        self.mirror = Mirror(self.kinds, self.woken)

    def start(self) -> None:
        """Start the watch threads."""
        for kind in (POD, *sorted(self.kinds)):
            name = f"watch-{self.namespace}-{kind}"
            threading.Thread(target=self._follow, args=[kind], name=name, daemon=True).start()

    def stop(self) -> None:
        """Signal the threads to stop. A blocked thread exits when its watch request ends."""
        self.stopping.set()

    def _follow(self, kind: str) -> None:
        failures = 0
        while not self.stopping.is_set():
            failures += 1
            delay = backoff(
                failures, initial=self.pace.first_pause, maximum=self.pace.longest_pause
            )
            try:
                self._list_and_watch(kind)
                failures = 0
                continue
            except Forgotten:
                # Relist, but still back off: a server whose watches expire immediately is
                # unhealthy.
                pass
            except WorkloadMissing:
                # The kind's CRD is not installed, but may be later.
                self.mirror.replace(kind, {})
                delay = self.pace.longest_pause
            except ClusterError as error:
                self.mirror.lose(kind, error.sentence)
            except Exception as error:  # an unexpected response must not end the watch
                log.exception("Could not parse the response for namespace %s", self.namespace)
                self.mirror.lose(kind, f"Could not parse the cluster's response: {error!r:.200}")
            self.stopping.wait(delay)

    def _list_and_watch(self, kind: str) -> None:
        cluster = self.connect()
        read = partial(_read, kind)
        objects, since = cluster.listed(kind, self.namespace, read)
        self.mirror.replace(kind, dict(objects))
        rounds = max(1, round(self.pace.resync / self.pace.watch))
        for _ in range(rounds):
            for event in cluster.changes(kind, self.namespace, since, seconds=self.pace.watch):
                since = event.revision or since
                if event.live is not None:
                    name, obj = read(event.live)
                    self.mirror.put(kind, name, None if event.is_gone else obj)
                if self.stopping.is_set():
                    return


def _read(kind: str, live: Object) -> tuple[str, Pod | Workload]:
    name = str(live["metadata"]["name"])
    return name, pod_of(live) if kind == POD else workload_of(kind, live)
