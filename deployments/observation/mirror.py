"""An in-memory copy of a namespace, built from list and watch results."""

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from deployments.clients.watching import POD
from deployments.observation.seen import Image, Pod, Workload


@dataclass(frozen=True)
class Observation:
    """A namespace's live state at one time. Equal observations mean that nothing relevant changed."""

    images: tuple[Image, ...] = ()
    """The distinct images of pods that are not terminating."""
    workloads: tuple[Workload, ...] = ()
    """The workloads of the kinds that the target binds."""
    troubles: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """Pod errors by workload kind and name."""


@dataclass(frozen=True)
class Sighting:
    """An observation, or the reason why there is none."""

    observation: Observation | None
    why_not: str = ""


class Mirror:
    """A thread-safe cache, written by the watch threads and read by the watcher's main loop."""

    def __init__(self, kinds: Iterable[str], on_change: Callable[[], None]) -> None:
        self._lock = threading.Lock()
        self._woken = on_change
        self._kept: dict[str, dict[str, Pod | Workload]] = {}
        self._lost: dict[str, str] = {}
        self._kinds = frozenset(kinds) | {POD}
        self.workload_events = 0
        """Counts watch events for workloads. Each one may be progress of a rollout."""

    def replace(self, kind: str, objects: Mapping[str, Pod | Workload]) -> None:
        """Replace all objects of a kind."""
        with self._lock:
            self._lost.pop(kind, None)
            self._kept[kind] = dict(objects)
        self._woken()

    def put(self, kind: str, name: str, obj: Pod | Workload | None) -> None:
        """Update one object, or delete it if the value is None."""
        with self._lock:
            objects = self._kept.setdefault(kind, {})
            previous = objects.pop(name, None) if obj is None else objects.get(name)
            if obj is not None:
                objects[name] = obj
            if kind != POD:
                self.workload_events += 1
        if previous != obj or kind != POD:
            self._woken()

    def lose(self, kind: str, reason: str) -> None:
        """Mark the objects of a kind as unknown."""
        with self._lock:
            self._lost[kind] = reason
        self._woken()

    def now(self) -> Sighting | None:
        """Return the current observation, or None until every kind has been listed once."""
        with self._lock:
            if self._lost:
                return Sighting(None, next(iter(self._lost.values())))
            if self._kinds - self._kept.keys():
                return None
            pods = [obj for obj in self._kept[POD].values() if isinstance(obj, Pod)]
            workloads = [
                obj
                for kind in sorted(self._kinds - {POD})
                for obj in self._kept[kind].values()
                if isinstance(obj, Workload)
            ]
        return Sighting(_observation(pods, workloads))


def _observation(pods: Iterable[Pod], workloads: Iterable[Workload]) -> Observation:
    images: set[Image] = set()
    pod_errors: dict[tuple[str, str], list[str]] = defaultdict(list)
    for pod in pods:
        if pod.is_going:
            continue
        images.update(pod.images)
        if pod.trouble:
            pod_errors[pod.owner].append(pod.trouble)
    return Observation(
        images=tuple(sorted(images)),
        workloads=tuple(sorted(workloads, key=lambda obj: (obj.kind, obj.name))),
        troubles={owner: min(messages) for owner, messages in sorted(pod_errors.items())},
    )
