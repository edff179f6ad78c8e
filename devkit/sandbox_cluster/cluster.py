"""Shared cluster state: objects, faults and timings."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from devkit.sandbox_cluster.faults import FaultRegistry
from devkit.sandbox_cluster.store import ObjectStore


@dataclass(frozen=True)
class SimulationTimings:
    """Simulated delays, in seconds."""

    start: float = 0.3
    """Time from scheduling a pod until its containers run."""
    stop: float = 0.1
    """Time from deleting a pod until it is removed."""
    work: float = 1.0
    """Run time of a Job's pod."""
    back_off: float = 0.5
    """Initial backoff after a failed image pull or a crash. It doubles after each failure."""
    max_back_off: float = 10.0
    """Maximum backoff."""


@dataclass
class Cluster:
    """State shared by the API, the controllers and the node."""

    store: ObjectStore = field(default_factory=ObjectStore)
    faults: FaultRegistry = field(default_factory=FaultRegistry)
    timings: SimulationTimings = field(default_factory=SimulationTimings)
    clock: Callable[[], float] = time.monotonic
    paused: bool = False
    """Whether the controllers and the node are paused. The API keeps serving requests."""
