"""The CPU time of the controls and the change report of all projects, requested in process."""

import logging
import time
from collections.abc import Callable
from http import HTTPStatus
from itertools import islice
from typing import Final

from django.test import Client

from assurance.change_report.csv_export import iter_csv
from assurance.change_report.rows import iter_rows
from assurance.change_report.scope import ReportScope
from assurance.derived_tables import CHANGE_FACTS
from benchmarks.company.load import get_cpu_seconds
from benchmarks.machine import DATABASE, Machine
from catalog.models import User

_PAGES: Final = {
    "the controls": ("/api/v1/audit/controls/", 4),
    "the controls of production": ("/api/v1/audit/controls/?tier=production", 4),
    "the change report": ("/audit/change-report/?tier=production", 40),
}
"""Each with its number of samples."""
_CSV_ROWS: Final = 5000


def prepare(machine: Machine) -> Callable[[], dict[str, float]]:
    """Do what a worker does after an upgrade, warm up, and return the workload."""
    CHANGE_FACTS.refresh(CHANGE_FACTS.get_stale_keys())
    with machine.postgres.superuser(DATABASE) as superuser:
        superuser.execute("VACUUM ANALYZE")
    logging.disable(logging.INFO)
    client = Client(headers={"Host": "127.0.0.1"})
    client.force_login(User.objects.get(username="admin"))
    _measure(client)
    return lambda: _measure(client)


def _measure(client: Client) -> dict[str, float]:
    costs = {}
    for name, (path, count) in _PAGES.items():
        before = _get_all_cpu_seconds()
        for _ in range(count):
            if (status := client.get(path).status_code) != HTTPStatus.OK:
                raise RuntimeError(f"{path} returned {status}.")
        costs[name] = (_get_all_cpu_seconds() - before) / count
    before = _get_all_cpu_seconds()
    "".join(iter_csv(islice(iter_rows(ReportScope(projects=None)), _CSV_ROWS), ()))
    return costs | {f"{_CSV_ROWS:,} rows of its CSV file": _get_all_cpu_seconds() - before}


def _get_all_cpu_seconds() -> float:
    return get_cpu_seconds() + time.process_time()
