"""An in-memory copy of a namespace, built from list and watch results."""

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from deployments.clients.watch_client import POD_KIND
from deployments.observation.objects import ObservedImage, ObservedPod, ObservedWorkload


@dataclass(frozen=True)
class NamespaceObservation:
    """A namespace's live state at one time. Equal observations mean that nothing relevant changed."""

    images: tuple[ObservedImage, ...] = ()
    """The distinct images of pods that are not terminating."""
    workloads: tuple[ObservedWorkload, ...] = ()
    """The workloads of the kinds that the target binds."""
    pod_errors: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """Pod errors by workload kind and name."""


@dataclass(frozen=True)
class ObservationResult:
    """An observation, or the reason why there is none."""

    observation: NamespaceObservation | None
    error: str = ""


class NamespaceCache:
    """A thread-safe cache, written by the watch threads and read by the watcher's main loop."""

    def __init__(self, kinds: Iterable[str], on_change: Callable[[], None]) -> None:
        self._lock = threading.Lock()
        self._on_change = on_change
        self._objects: dict[str, dict[str, ObservedPod | ObservedWorkload]] = {}
        self._errors: dict[str, str] = {}
        self._kinds = frozenset(kinds) | {POD_KIND}
        self.workload_events = 0
        """Counts watch events for workloads. Each one may be progress of a rollout."""

    def replace(self, kind: str, objects: Mapping[str, ObservedPod | ObservedWorkload]) -> None:
        with self._lock:
            self._errors.pop(kind, None)
            self._objects[kind] = dict(objects)
        self._on_change()

    def put(self, kind: str, name: str, obj: ObservedPod | ObservedWorkload | None) -> None:
        """Update one object, or delete it if the value is None."""
        with self._lock:
            objects = self._objects.setdefault(kind, {})
            previous = objects.pop(name, None) if obj is None else objects.get(name)
            if obj is not None:
                objects[name] = obj
            if kind != POD_KIND:
                self.workload_events += 1
        if previous != obj or kind != POD_KIND:
            self._on_change()

    def mark_unknown(self, kind: str, reason: str) -> None:
        with self._lock:
            self._errors[kind] = reason
        self._on_change()

    def read(self) -> ObservationResult | None:
        """Return the current observation, or None until every kind has been listed once."""
        with self._lock:
            if self._errors:
                return ObservationResult(None, next(iter(self._errors.values())))
            if self._kinds - self._objects.keys():
                return None
            pods = [obj for obj in self._objects[POD_KIND].values() if isinstance(obj, ObservedPod)]
            workloads = [
                obj
                for kind in sorted(self._kinds - {POD_KIND})
                for obj in self._objects[kind].values()
                if isinstance(obj, ObservedWorkload)
            ]
        return ObservationResult(_build_observation(pods, workloads))


def _build_observation(
    pods: Iterable[ObservedPod], workloads: Iterable[ObservedWorkload]
) -> NamespaceObservation:
    images: set[ObservedImage] = set()
    pod_errors: dict[tuple[str, str], list[str]] = defaultdict(list)
    for pod in pods:
        if pod.is_terminating:
            continue
        images.update(pod.images)
        if pod.error:
            pod_errors[pod.owner].append(pod.error)
    return NamespaceObservation(
        images=tuple(sorted(images)),
        workloads=tuple(sorted(workloads, key=lambda obj: (obj.kind, obj.name))),
        pod_errors={owner: min(messages) for owner, messages in sorted(pod_errors.items())},
    )
