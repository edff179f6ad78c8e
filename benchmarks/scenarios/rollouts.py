"""The time until a rollback starts while fifty slow rollouts are in progress in other environments."""

import sys
from collections.abc import Iterator

from django.utils import timezone

from audit.models import Event
from benchmarks.client import Measurement
from benchmarks.cluster import start_cluster, wait_until
from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from catalog.models import Environment
from deployments.live_state.rollback import roll_back
from deployments.models import Deployment, Watcher
from devkit.launcher.ports import free_port
from portal.celery import app
from releases.actions.submit import submit
from releases.models import ChangeRequest, Release
from tests import factories
from tests.deployments.many_environments import add_cluster_environments
from tests.deployments.scenario import DeploymentScenario

_GOAL_SECONDS = 2.0


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Roll back environments one at a time, first with idle workers and then during slow rollouts."""
    rollouts, samples = (50, 10) if context.rounds > 3 else (10, 2)  # noqa: PLR2004 -- not a quick run
    machine = context.machine
    scenario, api = start_cluster(machine, "slow-rollouts")
    slow = add_cluster_environments(scenario, api, rollouts, "slow")
    healthy = add_cluster_environments(scenario, api, 2 * samples, "healthy")
    variables = machine.environment(CARRY_OUT_STEADY_SECONDS="0")
    machine.spawn("worker", machine.command("worker", free_port()), **variables)
    machine.spawn("watcher", [sys.executable, "manage.py", "watcher"], **variables)
    wait_until(lambda: app.control.ping(timeout=0.5) and Watcher.objects.exists())
    for _ in range(2):
        _await_deployed(_submit(_release(scenario), healthy))

    idle = Measurement(
        latencies=[_rollback_latency(environment) for environment in healthy[:samples]]
    )
    broken = _release(scenario)
    api.fault("never_ready", digest=broken.artifact_versions.get().digest)
    in_progress = Deployment.objects.filter(
        change_request__in=_submit(broken, slow), steps__verb="roll_out", steps__state="running"
    )
    wait_until(lambda: in_progress.count() == rollouts)
    busy = Measurement(
        latencies=[_rollback_latency(environment) for environment in healthy[samples:]]
    )
    assert in_progress.count() == rollouts, "the slow rollouts ended during the measurement"
    yield Row(
        f"rollback request → first apply, idle and during {rollouts} rollouts: slowest in seconds",
        _describe(idle), _describe(busy), max(busy.latencies), at_most=_GOAL_SECONDS,
    )  # fmt: skip


def _release(scenario: DeploymentScenario) -> Release:
    return scenario.create_release(scenario.version())  # type: ignore[no-untyped-call]  # tests have no types


def _submit(release: Release, environments: list[Environment]) -> list[int]:
    requester = factories.person("priya")
    return [
        submit(release, environment, reason="benchmark", by=requester).number
        for environment in environments
    ]


def _await_deployed(numbers: list[int]) -> None:
    pending = ChangeRequest.objects.filter(pk__in=numbers).exclude(state="deployed")
    wait_until(lambda: not pending.exists())


def _rollback_latency(environment: Environment) -> float:
    requester, requested_at = factories.person("priya"), timezone.now()
    request = roll_back(environment, reason="benchmark", by=requester)
    _await_deployed([request.number])
    applied = Event.objects.get(stream=request.audit_stream, type="deployments.applied")
    return (applied.recorded_at - requested_at).total_seconds()


def _describe(load: Measurement) -> str:
    return f"p50 {load.percentile(50) * 1000:.0f} ms, max {max(load.latencies) * 1000:.0f} ms"
