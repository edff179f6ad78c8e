"""The threads that follow one target's namespace: one for its pods, one for each kind that it binds."""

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
"""How long one watch lasts. A hung API server is noticed when one does not end."""
RESYNC_SECONDS: Final = 600.0
"""Everything is listed anew so often, whatever the watches said."""
FIRST_PAUSE: Final = 0.5
LONGEST_PAUSE: Final = 30.0

log = logging.getLogger("gatehouse.watcher")


@dataclass(frozen=True)
class Pace:
    """How often things are asked, in seconds."""

    watch: float = WATCH_SECONDS
    resync: float = RESYNC_SECONDS
    first_pause: float = FIRST_PAUSE
    longest_pause: float = LONGEST_PAUSE


@dataclass
class Lookout:
    """Keeps a mirror of one namespace until it is told to stop.

    Attributes:
        connect: returns the cluster's client; called again after every failure, for fresh credentials.
        kinds: the kinds of workload that the target binds.
        woken: called when the mirror changed.
    """

    connect: Callable[[], WatchedCluster]
    namespace: str
    kinds: Iterable[str]
    woken: Callable[[], None]
    pace: Pace = field(default_factory=Pace)
    stopping: threading.Event = field(default_factory=threading.Event)
    mirror: Mirror = field(init=False)

    def __post_init__(self) -> None:
        """Begin with an empty mirror."""
        self.kinds = frozenset(self.kinds)
        self.mirror = Mirror(self.kinds, self.woken)

    def start(self) -> None:
        """Begin to follow."""
        for kind in (POD, *sorted(self.kinds)):
            name = f"watch-{self.namespace}-{kind}"
            threading.Thread(target=self._follow, args=[kind], name=name, daemon=True).start()

    def stop(self) -> None:
        """Let the threads end; one that waits for an answer does so when its watch is over."""
        self.stopping.set()

    def _follow(self, kind: str) -> None:
        failures = 0
        while not self.stopping.is_set():
            failures += 1
            pause = backoff(
                failures, initial=self.pace.first_pause, maximum=self.pace.longest_pause
            )
            try:
                self._list_and_watch(kind)
                failures = 0
                continue
            except Forgotten:
                # Listed anew. With a pause all the same: a server that forgets at once is in trouble.
                pass
            except WorkloadMissing:
                # The cluster does not have this kind; somebody may install it.
                self.mirror.replace(kind, {})
                pause = self.pace.longest_pause
            except ClusterError as error:
                self.mirror.lose(kind, error.sentence)
            except Exception as error:  # whatever answers there must not end the watch
                log.exception("What %s answers cannot be read", self.namespace)
                self.mirror.lose(kind, f"The cluster's answer cannot be read: {error!r:.200}")
            self.stopping.wait(pause)

    def _list_and_watch(self, kind: str) -> None:
        cluster = self.connect()
        read = partial(_read, kind)
        listed, since = cluster.listed(kind, self.namespace, read)
        self.mirror.replace(kind, dict(listed))
        rounds = max(1, round(self.pace.resync / self.pace.watch))
        for _ in range(rounds):
            for change in cluster.changes(kind, self.namespace, since, seconds=self.pace.watch):
                since = change.revision or since
                if change.live is not None:
                    name, thing = read(change.live)
                    self.mirror.put(kind, name, None if change.is_gone else thing)
                if self.stopping.is_set():
                    return


def _read(kind: str, live: Object) -> tuple[str, Pod | Workload]:
    name = str(live["metadata"]["name"])
    return name, pod_of(live) if kind == POD else workload_of(kind, live)
