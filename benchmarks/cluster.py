"""Start a sandbox cluster and set up a project that deploys to it."""

import sys
import time
from collections.abc import Callable
from typing import Any, Final

from benchmarks.machine import Machine
from deployments.models import Cluster
from devkit.launcher.ports import free_port
from releases.models import Release
from tests.deployments.scenario import DeploymentScenario, SandboxApi

_TIMEOUT_SECONDS: Final = 600.0


def start_cluster(
    machine: Machine, policy: str, **rules: Any
) -> tuple[DeploymentScenario, SandboxApi]:
    """Return the project and cluster client, under a new policy. An existing project is reused."""
    port = free_port()
    command = [sys.executable, "-m", "devkit.sandbox_cluster", "--port", str(port)]
    machine.spawn("cluster", [*command, "--start-delay", "0.05"])
    api = SandboxApi(f"http://127.0.0.1:{port}")
    wait_until(lambda: _is_responding(api))
    if Cluster.objects.filter(name="sandbox").update(server=api.url):
        scenario = DeploymentScenario.load()
        scenario.count = Release.objects.count()  # skip the version numbers already used
    else:
        scenario = DeploymentScenario.make()
        scenario.on_cluster(api.url)
        scenario.bind()  # type: ignore[no-untyped-call]  # tests have no types
    scenario.policy(policy, **rules)
    return scenario, api


def _is_responding(api: SandboxApi) -> bool:
    try:
        api.namespace()
    except Exception:  # noqa: BLE001 -- any error means that it is not ready yet
        return False
    return True


def wait_until(condition: Callable[[], object]) -> None:
    """Poll until ``condition`` is true, or raise TimeoutError."""
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("Timed out waiting for the condition.")
        time.sleep(0.02)
