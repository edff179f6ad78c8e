"""The CPU time of ``manage.py load_demo``, including PostgreSQL and the sandbox cluster."""

import os
import sys
import tempfile
from contextlib import ExitStack
from dataclasses import replace

from benchmarks.company.load import get_cpu_seconds
from benchmarks.machine import Machine, wait_for_server
from devkit.launcher.ports import free_port


def create_template(machine: Machine) -> None:
    """Migrate the empty database that each run copies."""
    machine.postgres.prepare("demo_template")
    machine.manage("migrate", "--verbosity", "0", database="demo_template")


def measure(machine: Machine) -> dict[str, float]:
    """Load the demo into a new database and a new cluster."""
    machine.postgres.drop("demo")
    with machine.postgres.superuser() as superuser:
        superuser.execute("CREATE DATABASE demo TEMPLATE demo_template")
    machine.postgres.prepare("demo")
    port = free_port()
    environment = machine.environment(
        "demo",
        DJANGO_SETTINGS_MODULE="benchmarks.comparison.demo_settings",
        SANDBOX_CLUSTER_URL=f"http://127.0.0.1:{port}",
        GITOPS_LOCAL_ROOT=tempfile.mkdtemp(dir=machine.home),
        LOG_ROOT=str(machine.home / "demo-log"),
    )
    with ExitStack() as processes:
        scoped = replace(machine, processes=processes)
        cluster = [sys.executable, "-m", "devkit.sandbox_cluster", "--port", str(port)]
        scoped.spawn("cluster", [*cluster, "--start-delay", "0.05"])
        wait_for_server(port, machine.home / "cluster.log")
        before = _get_total_cpu_seconds()
        if scoped.spawn("demo", [sys.executable, "manage.py", "load_demo"], **environment).wait():
            raise RuntimeError(f"The demo did not load:\n{machine.log('demo')}")
        return {"loading the demo": _get_total_cpu_seconds() - before}


def _get_total_cpu_seconds() -> float:
    """Add the child processes that have exited to those that are running."""
    times = os.times()
    return get_cpu_seconds() + times.children_user + times.children_system
