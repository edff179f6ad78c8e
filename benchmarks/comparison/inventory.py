"""The CPU time of the dashboard and the inventory, requested in process.

A version with advisory feeds has them on. They match everything that the scans list and three more
packages of each SBOM, and their findings are open.
"""

import logging
import time
from collections.abc import Callable
from http import HTTPStatus
from pkgutil import resolve_name
from typing import Final

from django.apps import apps
from django.test import Client

from benchmarks.company.load import get_cpu_seconds
from benchmarks.data import run_sql
from benchmarks.machine import DATABASE, Machine
from benchmarks.scenarios.inventory import PATHS
from catalog.models import User
from catalog.workers.enqueue import suppress_tasks
from deployments.inventory.table import INVENTORY
from models_registry.models import Finding
from releases.models.inventory import INDEX_FORMAT, IndexedReport

_PAGES: Final = {"dashboard": "/dashboard/", **PATHS}
_SAMPLES: Final = 8


def prepare(machine: Machine) -> Callable[[], dict[str, float]]:
    """Add the reports and matches, warm up, and return the workload."""
    logging.disable(logging.INFO)
    with machine.postgres.superuser(DATABASE) as superuser, suppress_tasks():
        run_sql(superuser, "inventory.sql")
        IndexedReport.objects.update(format=INDEX_FORMAT)
        if apps.is_installed("deployments.advisories"):
            run_sql(superuser, "matches.sql")
            superuser.execute("ANALYZE")
            _open_findings()
        INVENTORY.refresh(INVENTORY.get_keys())
        superuser.execute("VACUUM ANALYZE")
    client = Client(headers={"Host": "127.0.0.1"})
    client.force_login(User.objects.get(username="sofia"))
    _measure(client, samples=6)
    return lambda: _measure(client)


def _open_findings() -> None:
    sync = resolve_name("deployments.tasks:sync_vulnerabilities")  # not in earlier versions
    for project_id in INVENTORY.get_keys():
        sync(project_id)
    count = Finding.objects.filter(kind="vulnerability").count()
    assert count, "The feeds opened no finding."
    print(f"    {count:,} vulnerability findings", flush=True)


def _measure(client: Client, samples: int = _SAMPLES) -> dict[str, float]:
    costs = {}
    for name, path in _PAGES.items():
        before = get_cpu_seconds() + time.process_time()
        for _ in range(samples):
            if (status := client.get(path).status_code) != HTTPStatus.OK:
                raise RuntimeError(f"{path} returned {status}.")
        costs[f"the {name}"] = (time.process_time() + get_cpu_seconds() - before) / samples
    return costs
