"""A sandbox cluster, and a project that deploys to it."""

import sys
import time
from collections.abc import Callable
from typing import Any, Final

from benchmarks.machine import Machine
from deployments.models import Cluster
from devkit.launcher.ports import free_port
from releases.models import Release
from tests.deployments.ground import Api, Ground

_SOON: Final = 600.0


def on_a_new_cluster(machine: Machine, policy: str, **rules: Any) -> tuple[Ground, Api]:
    """Return both under a policy of that name; the project of an earlier question moves there."""
    port = free_port()
    command = [sys.executable, "-m", "devkit.sandbox_cluster", "--port", str(port)]
    machine.spawn("cluster", [*command, "--start-delay", "0.05"])
    api = Api(f"http://127.0.0.1:{port}")
    until(lambda: _answers(api))
    if Cluster.objects.filter(name="sandbox").update(server=api.url):
        ground = Ground.there()
        ground.count = Release.objects.count()  # past the numbers that it has used
    else:
        ground = Ground.make()
        ground.on_cluster(api.url)
        ground.bind()  # type: ignore[no-untyped-call]  # tests have no types
    ground.policy(policy, **rules)
    return ground, api


def _answers(api: Api) -> bool:
    try:
        api.namespace()
    except Exception:  # noqa: BLE001 -- not there yet, in the words of httpx
        return False
    return True


def until(there: Callable[[], object]) -> None:
    """Return as soon as it is so."""
    deadline = time.monotonic() + _SOON
    while not there():
        if time.monotonic() > deadline:
            raise TimeoutError("It did not happen in time.")
        time.sleep(0.02)
