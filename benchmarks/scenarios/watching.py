"""Drift detection latency with 1,000 workloads, and the watcher's memory use and idle writes."""

import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from audit.models import Event
from benchmarks.client import Measurement
from benchmarks.cluster import start_cluster, wait_until
from benchmarks.context import BenchmarkContext
from benchmarks.machine import Machine
from benchmarks.memory import get_memory_mb
from benchmarks.report import Row
from deployments.findings.registry import get_finding_kinds
from deployments.models import Snapshot
from models_registry.models import Finding
from tests.deployments.scenario import DeploymentScenario, SandboxApi, run

_GOAL_SECONDS = 2.0
_MAX_MEMORY_MB = 250.0
_PODS = 5
"""Pods per workload."""
_IDLE_SECONDS = 20.0
"""Duration of the idle period."""
_IMAGE = "registry.example.com/other@sha256:"


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Repeatedly change one workload outside Gatehouse and wait for each drift finding."""
    workloads = 1000 if context.rounds > 3 else 100  # noqa: PLR2004 -- not a quick run
    scenario, api = _set_up(context.machine)
    watcher = context.machine.spawn(
        "watcher", [sys.executable, "manage.py", "watcher"], **context.machine.environment()
    )
    wait_until(Snapshot.objects.exists)
    idle = get_memory_mb(watcher.pid)
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda number: _create_other_workload(api, number), range(workloads)))
    wait_until(lambda: len(_images()) >= workloads)
    extra_memory = get_memory_mb(watcher.pid) - idle
    waits = Measurement(latencies=[_measure_detection_latency(api, number) for number in range(20)])
    wait_until(lambda: not _is_writing())
    figures = f"p50 {waits.percentile(50) * 1000:.0f} ms, p95 {waits.percentile(95) * 1000:.0f} ms"
    yield Row(
        f"drift → finding, {workloads:,} workloads: p95 in seconds", f"{_GOAL_SECONDS:g} s", figures,
        waits.percentile(95), at_most=_GOAL_SECONDS,
    )  # fmt: skip
    yield Row(
        f"watcher memory above idle, {workloads * _PODS:,} pods: MB", f"{_MAX_MEMORY_MB:g} MB",
        f"{extra_memory:.0f} MB", extra_memory, at_most=_MAX_MEMORY_MB,
    )  # fmt: skip
    # Wait out the longest grace period, so that all pending findings are recorded.
    time.sleep(max(kind.grace_period for kind in get_finding_kinds().values()).total_seconds() + 5)
    before = _count_rows()
    time.sleep(_IDLE_SECONDS)
    written = _count_rows() - before
    yield Row(
        f"snapshots, findings and events in {_IDLE_SECONDS:g} s without a change", "none",
        str(written), written,
        at_most=0,
    )  # fmt: skip
    assert scenario.staging.pk


def _set_up(machine: Machine) -> tuple[DeploymentScenario, SandboxApi]:
    scenario, api = start_cluster(machine, "watched")
    deployment = run(scenario.request(scenario.version()))  # type: ignore[no-untyped-call]  # tests have no types
    assert deployment is not None, "the request was not deployed"
    assert deployment.state == "succeeded", deployment.reason
    return scenario, api


def _create_other_workload(api: SandboxApi, number: int) -> None:
    api.kubectl_apply(f"other-{number}", f"{_IMAGE}{number:064x}", replicas=_PODS)  # type: ignore[no-untyped-call]  # as above


def _images() -> list[object]:
    newest = Snapshot.objects.first()
    return list(newest.images) if newest else []


def _measure_detection_latency(api: SandboxApi, number: int) -> float:
    """Change the workload's image and return the seconds until its finding appears."""
    image = f"{_IMAGE}{'f' * 60}{number:04x}"
    started_at = time.monotonic()
    api.kubectl_apply("api", image, manager="kubectl-set")  # type: ignore[no-untyped-call]  # as above
    findings = Finding.objects.open().filter(kind="changed_by_hand", facts__image=image)
    wait_until(findings.exists)
    return time.monotonic() - started_at


def _count_rows() -> int:
    return Snapshot.objects.count() + Finding.objects.count() + Event.objects.count()


def _is_writing() -> bool:
    before = _count_rows()
    time.sleep(3)
    return _count_rows() != before
