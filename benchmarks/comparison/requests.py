"""The CPU time of each request of a company, including its tasks and its audit log entries."""

import random
import time
from collections import defaultdict
from statistics import mean
from typing import Final

from benchmarks.company.load import get_cpu_seconds, start_company, wait_for_worker
from benchmarks.company.traffic import READS, WRITE_PERCENT, WRITES_PER_CHANGE, Traffic
from benchmarks.machine import Machine
from deployments.inventory.table import INVENTORY

_MIN_READ_SAMPLES: Final = 40
_READ_SAMPLES_PER_PERCENT: Final = 5
_WRITE_SAMPLES: Final = 16
_WARM_UP_ROUNDS: Final = 4
"""One round reaches only some of the web server's 16 connections with each kind of request."""


def start_traffic(machine: Machine) -> Traffic:
    """Start the servers and warm them up: each database connection must plan every query once."""
    INVENTORY.refresh(INVENTORY.get_stale_keys())  # the only derived table that these pages read
    random.seed(0)  # both versions serve the same people and projects
    traffic = Traffic(*start_company(machine)).split(_WRITE_SAMPLES)
    for _ in range(_WARM_UP_ROUNDS):
        measure(machine, traffic)
    return traffic


def measure(machine: Machine, traffic: Traffic) -> dict[str, float]:
    """Send one request at a time. Return the seconds for each kind, and their weighted mean."""
    costs: dict[str, list[float]] = defaultdict(list)
    mix = 0.0
    for name, (percent, _) in READS.items():
        count = max(_MIN_READ_SAMPLES, percent * _READ_SAMPLES_PER_PERCENT)
        before = get_cpu_seconds()
        for _ in range(count):
            traffic.read(name)
        costs[name].append((get_cpu_seconds() - before) / count)
        mix += costs[name][-1] * percent / 100
    for _ in range(WRITES_PER_CHANGE):
        before = get_cpu_seconds()
        (name,) = {traffic.write() for _ in range(_WRITE_SAMPLES)}
        wait_for_worker(machine)
        time.sleep(0.2)  # the last task has left the queue, but may still be running
        costs[name].append((get_cpu_seconds() - before) / _WRITE_SAMPLES)
        mix += costs[name][-1] * WRITE_PERCENT / 100 / WRITES_PER_CHANGE
    return {name: mean(samples) for name, samples in costs.items()} | {"a request of the mix": mix}
