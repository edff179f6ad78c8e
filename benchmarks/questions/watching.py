"""From a change by hand to its finding among a thousand workloads; and what the watcher holds and writes."""

import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from audit.models import Event
from benchmarks.client import Load
from benchmarks.cluster import on_a_new_cluster, until
from benchmarks.machine import Machine
from benchmarks.memory import memory_of
from benchmarks.report import Row
from benchmarks.setting import Setting
from deployments.findings.registry import known_kinds
from deployments.models import Snapshot
from models_registry.models import Finding
from tests.deployments.ground import Api, Ground, run

_GOAL = 2.0
_MEMORY = 250.0
_PODS = 5
"""Of each workload."""
_QUIET = 20.0
"""Seconds in which nothing changes."""
_IMAGE = "registry.example.com/other@sha256:"


def measure(setting: Setting) -> Iterator[Row]:
    """Change one workload by hand again and again, and wait for the finding each time."""
    workloads = 1000 if setting.rounds > 3 else 100  # noqa: PLR2004 -- not a quick run
    ground, api = _ground(setting.machine)
    watcher = setting.machine.spawn(
        "watcher", [sys.executable, "manage.py", "watcher"], **setting.machine.environment()
    )
    until(Snapshot.objects.exists)
    idle = memory_of(watcher.pid)
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda each: _other(api, each), range(workloads)))
    until(lambda: len(_images()) >= workloads)
    more = memory_of(watcher.pid) - idle
    waits = Load(latencies=[_found_after(api, each) for each in range(20)])
    until(lambda: not _is_writing())
    figures = f"p50 {waits.percentile(50) * 1000:.0f} ms, p95 {waits.percentile(95) * 1000:.0f} ms"
    yield Row(
        f"change by hand → finding, {workloads:,} workloads: p95 in seconds", f"{_GOAL:g} s", figures,
        waits.percentile(95), at_most=_GOAL,
    )  # fmt: skip
    yield Row(
        f"memory of the watcher over idle, {workloads * _PODS:,} pods: MB", f"{_MEMORY:g} MB",
        f"{more:.0f} MB", more, at_most=_MEMORY,
    )  # fmt: skip
    # What is wrong by now is found when it has been so for as long as its kind is patient.
    time.sleep(max(each.patience for each in known_kinds().values()).total_seconds() + 5)
    before = _written()
    time.sleep(_QUIET)
    written = _written() - before
    yield Row(
        f"snapshots, findings and events in {_QUIET:g} s without a change", "none", str(written), written,
        at_most=0,
    )  # fmt: skip
    assert ground.staging.pk


def _ground(machine: Machine) -> tuple[Ground, Api]:
    ground, api = on_a_new_cluster(machine, "watched")
    done = run(ground.request(ground.version()))  # type: ignore[no-untyped-call]  # tests have no types
    assert done is not None, "nothing was carried out"
    assert done.state == "succeeded", done.reason
    return ground, api


def _other(api: Api, number: int) -> None:
    api.by_kubectl(f"other-{number}", f"{_IMAGE}{number:064x}", replicas=_PODS)  # type: ignore[no-untyped-call]  # as above


def _images() -> list[object]:
    newest = Snapshot.objects.first()
    return list(newest.images) if newest else []


def _found_after(api: Api, number: int) -> float:
    """Return the seconds until the finding about this very change is there."""
    image = f"{_IMAGE}{'f' * 60}{number:04x}"
    began = time.monotonic()
    api.by_kubectl("api", image, manager="kubectl-set")  # type: ignore[no-untyped-call]  # as above
    found = Finding.objects.open().filter(kind="changed_by_hand", facts__image=image)
    until(found.exists)
    return time.monotonic() - began


def _written() -> int:
    return Snapshot.objects.count() + Finding.objects.count() + Event.objects.count()


def _is_writing() -> bool:
    before = _written()
    time.sleep(3)
    return _written() != before
