"""One namespace as it is now, put together from what its lists and watches tell."""

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from deployments.clients.watching import POD
from deployments.observation.seen import Image, Pod, Workload


@dataclass(frozen=True)
class Observation:
    """What a target's namespace runs at a moment. Two that are equal say that nothing relevant changed."""

    images: tuple[Image, ...] = ()
    """Of pods that stay; each once, however many pods run it."""
    workloads: tuple[Workload, ...] = ()
    """Those of the kinds that the target binds."""
    troubles: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """Why pods of a workload do not run, by its kind and name."""


@dataclass(frozen=True)
class Sighting:
    """What there is to say now: an observation, or why there is none."""

    observation: Observation | None
    why_not: str = ""


class Mirror:
    """Filled by the threads that watch, read by the one that writes."""

    def __init__(self, kinds: Iterable[str], woken: Callable[[], None]) -> None:
        self._lock = threading.Lock()
        self._woken = woken
        self._kept: dict[str, dict[str, Pod | Workload]] = {}
        self._lost: dict[str, str] = {}
        self._kinds = frozenset(kinds) | {POD}
        self.workload_events = 0
        """Counts watch events for workloads. Each one may be progress of a rollout."""

    def replace(self, kind: str, things: Mapping[str, Pod | Workload]) -> None:
        """Take over a whole list."""
        with self._lock:
            self._lost.pop(kind, None)
            self._kept[kind] = dict(things)
        self._woken()

    def put(self, kind: str, name: str, thing: Pod | Workload | None) -> None:
        """Take over one change; None: it is gone."""
        with self._lock:
            kept = self._kept.setdefault(kind, {})
            before = kept.pop(name, None) if thing is None else kept.get(name)
            if thing is not None:
                kept[name] = thing
            if kind != POD:
                self.workload_events += 1
        if before != thing or kind != POD:
            self._woken()

    def lose(self, kind: str, why: str) -> None:
        """Nobody knows any more what there is of a kind."""
        with self._lock:
            self._lost[kind] = why
        self._woken()

    def now(self) -> Sighting | None:
        """Return what there is to say; None before everything was listed once."""
        with self._lock:
            if self._lost:
                return Sighting(None, next(iter(self._lost.values())))
            if self._kinds - self._kept.keys():
                return None
            pods = [each for each in self._kept[POD].values() if isinstance(each, Pod)]
            others = [
                each
                for kind in sorted(self._kinds - {POD})
                for each in self._kept[kind].values()
                if isinstance(each, Workload)
            ]
        return Sighting(_observation(pods, others))


def _observation(pods: Iterable[Pod], workloads: Iterable[Workload]) -> Observation:
    images: set[Image] = set()
    troubles: dict[tuple[str, str], list[str]] = defaultdict(list)
    for pod in pods:
        if pod.is_going:
            continue
        images.update(pod.images)
        if pod.trouble:
            troubles[pod.owner].append(pod.trouble)
    return Observation(
        images=tuple(sorted(images)),
        workloads=tuple(sorted(workloads, key=lambda each: (each.kind, each.name))),
        troubles={owner: min(sentences) for owner, sentences in sorted(troubles.items())},
    )
