"""Latency from the last approval to the first change in the cluster."""

from collections.abc import Iterator

from audit.models import Event
from benchmarks.client import Measurement
from benchmarks.cluster import start_cluster, wait_until
from benchmarks.context import BenchmarkContext
from benchmarks.machine import Machine
from benchmarks.report import Row
from devkit.launcher.ports import free_port
from portal.celery import app
from releases.actions.approve import approve
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import DeploymentScenario

_APPROVALS = [{"name": "security", "title": "Security", "roles": ["security"], "required": 1}]
_GOAL_SECONDS = 0.5
_WARM_UP = 6
"""Warm-up requests, because each worker process does some lookups only on first use."""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Approve 20 requests in sequence with an otherwise idle worker."""
    scenario = start_worker(context.machine)
    count = 20 if context.rounds > 3 else 5  # noqa: PLR2004 -- not a quick run
    for number in range(_WARM_UP):
        measure_apply_latency(scenario, number)
    waits = Measurement(
        latencies=[measure_apply_latency(scenario, _WARM_UP + index) for index in range(count)]
    )
    figures = f"p50 {waits.percentile(50) * 1000:.0f} ms, p95 {waits.percentile(95) * 1000:.0f} ms"
    yield Row(
        "last approval → first apply: p95 in seconds", f"{_GOAL_SECONDS:g} s", figures,
        waits.percentile(95), at_most=_GOAL_SECONDS,
    )  # fmt: skip


def start_worker(machine: Machine) -> DeploymentScenario:
    """Start a cluster and a worker, and return a project that needs one approval."""
    scenario, _ = start_cluster(machine, "security-signs", approvals=_APPROVALS)
    worker = machine.command("worker", free_port())
    machine.spawn("worker", worker, **machine.environment(CARRY_OUT_STEADY_SECONDS="0"))
    wait_until(lambda: bool(app.control.ping(timeout=0.5)))
    return scenario


def measure_apply_latency(scenario: DeploymentScenario, number: int) -> float:
    """Return the seconds from the approval event to the apply event, by the database clock."""
    release = create_release(
        scenario.project,
        version=f"bench.{number}",
        artifact_versions=[scenario.version().pk],  # type: ignore[no-untyped-call]  # untyped outside
        by=factories.admin(),
    )
    request = submit(release, scenario.staging, reason="measured", by=factories.person("priya"))
    wait_until(
        lambda: ChangeRequest.objects.filter(pk=request.pk).exclude(state="checking").exists()
    )
    request.refresh_from_db()
    assert request.statement is not None, request.blocking
    digest = request.statement.digest
    approve(request.number, statement_digest=digest, by=factories.person("sofia"))
    wait_until(lambda: ChangeRequest.objects.filter(pk=request.pk, state="deployed").exists())
    times = dict(
        Event.objects.filter(
            stream=request.audit_stream, type__in=["releases.approved", "deployments.applied"]
        ).values_list("type", "recorded_at")
    )
    return (times["deployments.applied"] - times["releases.approved"]).total_seconds()
