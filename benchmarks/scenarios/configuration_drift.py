"""Configuration drift latency with 1,000 bound workloads, and the watcher's memory with their 5,000 pods."""

import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from benchmarks.client import Measurement
from benchmarks.cluster import start_cluster, wait_until
from benchmarks.context import BenchmarkContext
from benchmarks.memory import get_memory_mb
from benchmarks.report import Row
from deployments.findings.configuration.storage import BaselineContent
from deployments.models import ConfigurationBaseline, Snapshot, WorkloadBinding
from models_registry.models import Finding
from tests.deployments.scenario import NAMESPACE, SandboxApi, call, run

_GOAL_SECONDS = 2.0
_MAX_MEMORY_MB = 100.0
_PODS = 5
"""Pods per workload."""
_VARIABLES = 20
"""Environment variables per workload."""
_CHANGES = 20


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Add a variable to one workload after another, and wait for each finding."""
    count = 1000 if context.rounds > 3 else 40  # noqa: PLR2004 -- not a quick run
    scenario, api = start_cluster(context.machine, "configured")
    version = scenario.version()  # type: ignore[no-untyped-call]  # tests have no types
    deployment = run(scenario.request(version))
    assert deployment is not None, "the request was not deployed"
    assert deployment.state == "succeeded", deployment.reason
    watcher = context.machine.spawn(
        "watcher", [sys.executable, "manage.py", "watcher"], **context.machine.environment()
    )
    baselines = ConfigurationBaseline.objects.filter(deployment=deployment)
    wait_until(baselines.exists)
    idle = get_memory_mb(watcher.pid)
    names, image = [f"service-{number}" for number in range(count)], api.workload().images["app"]
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda name: _create_workload(api, name, image), names[1:]))
    bindings = WorkloadBinding.objects.bulk_create(
        WorkloadBinding(
            target=scenario.staging.target,
            artifact=version.artifact,
            workload=name,
            container="app",
        )
        for name in names
    )
    try:
        _create_workload(api, names[0], image)  # makes the watcher read the new bindings
        wait_until(lambda: _count_objects(baselines.get()) > count)
        wait_until(lambda: all(api.workload(name).ready_replicas == _PODS for name in names))
        wait_until(
            lambda: len(Snapshot.objects.filter(environment=scenario.staging)[0].images) > count
        )
        waits = Measurement(latencies=[_measure_latency(api, name) for name in names[:_CHANGES]])
        extra_memory = get_memory_mb(watcher.pid) - idle
    finally:  # other benchmarks use the same project
        WorkloadBinding.objects.filter(pk__in=[binding.pk for binding in bindings]).delete()
    figures = f"p50 {waits.percentile(50) * 1000:.0f} ms, p95 {waits.percentile(95) * 1000:.0f} ms"
    yield Row(
        f"configuration drift → finding, {count:,} bound workloads: p95 in seconds",
        f"{_GOAL_SECONDS:g} s", figures, waits.percentile(95), at_most=_GOAL_SECONDS,
    )  # fmt: skip
    yield Row(
        f"watcher memory above idle with baselines, {count * _PODS:,} pods: MB",
        f"{_MAX_MEMORY_MB:g} MB", f"{extra_memory:.0f} MB", extra_memory, at_most=_MAX_MEMORY_MB,
    )  # fmt: skip


def _count_objects(baseline: ConfigurationBaseline) -> int:
    content = BaselineContent.decrypt(baseline.content)
    return len(content.objects) if content else 0


def _create_workload(api: SandboxApi, name: str, image: str) -> None:
    variables = [{"name": f"SETTING_{n}", "value": f"{name}-{n}"} for n in range(_VARIABLES)]
    container = {"name": "app", "image": image, "args": ["--port=8080"], "env": variables}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec = {"replicas": _PODS, "selector": {"matchLabels": {"app": name}}, "template": template}
    _apply(api, name, "helm", spec)


def _measure_latency(api: SandboxApi, name: str) -> float:
    container = {"name": "app", "env": [{"name": "DEBUG", "value": "true"}]}
    started_at = time.monotonic()
    _apply(api, name, "kubectl-set", {"template": {"spec": {"containers": [container]}}})
    findings = Finding.objects.open().filter(kind="configuration_drift", place=f"Deployment {name}")
    wait_until(findings.exists)
    return time.monotonic() - started_at


def _apply(api: SandboxApi, name: str, manager: str, spec: dict[str, Any]) -> None:
    call(
        "PATCH",
        f"{api.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}",
        params={"fieldManager": manager},
        json={
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": name},
            "spec": spec,
        },
        headers={"content-type": "application/apply-patch+yaml"},
        timeout=60,
    ).raise_for_status()
