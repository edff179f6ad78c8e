"""Benchmark data: one change request created through the actions, then copied many times in SQL."""

import json
import os
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg
from psycopg import sql

from benchmarks.machine import DATABASE, SMALL_DATABASE, Machine, run_fast_database
from devkit.launcher.layout import ROOT

_HERE = Path(__file__).resolve().parent
FIRST_NUMBER = 1001
"""The number of the first copied change request."""
PROJECTS = 200
AWAITING = range(FIRST_NUMBER + 1 * PROJECTS, FIRST_NUMBER + 2 * PROJECTS)
"""The change requests that await approval. They are the same for every dataset size."""
DEPLOYED = range(FIRST_NUMBER + 3 * PROJECTS, FIRST_NUMBER + 4 * PROJECTS)


@dataclass(frozen=True)
class Dataset:
    """The dataset's size, and the plaintext tokens and session keys of its users."""

    size: int
    tokens: Mapping[str, str]
    sessions: Mapping[str, str]
    baseline_token: str
    baseline_session: str


def load_dataset(machine: Machine, size: int) -> Dataset:
    """Load ``size`` change requests into the main database and a tenth of them into the small one."""
    with run_fast_database(machine):
        machine.postgres.prepare(DATABASE)
        machine.manage("migrate", "--verbosity", "0")
        machine.manage(
            "migrate", "--verbosity", "0", "--run-syncdb",
            DJANGO_SETTINGS_MODULE="benchmarks.baseline.settings",
        )  # fmt: skip
        seeded = _run_seed(machine, "benchmarks.seed", "benchmarks.settings")
        baseline = _run_seed(machine, "benchmarks.baseline.seed", "benchmarks.baseline.settings")
        _multiply(machine, seeded["pattern"], size)
    return Dataset(
        size=size,
        tokens=seeded["tokens"],
        sessions=seeded["sessions"],
        baseline_token=baseline["token"],
        baseline_session=baseline["session"],
    )


def _run_seed(machine: Machine, module: str, settings: str) -> dict[str, Any]:
    """Run a seed module and return the JSON that it prints."""
    environment = os.environ | machine.environment(DJANGO_SETTINGS_MODULE=settings)
    result = subprocess.run(
        [sys.executable, "-m", module],
        cwd=ROOT, env=environment, check=True, stdout=subprocess.PIPE,
    )  # fmt: skip
    output: dict[str, Any] = json.loads(result.stdout)
    return output


def _multiply(machine: Machine, pattern: int, size: int) -> None:
    _copy_range(machine, DATABASE, pattern, 1, size // 10)
    with machine.postgres.superuser() as superuser:
        copy = sql.SQL("CREATE DATABASE {} TEMPLATE {} OWNER gatehouse_owner")
        superuser.execute(copy.format(sql.Identifier(SMALL_DATABASE), sql.Identifier(DATABASE)))
    _copy_range(machine, DATABASE, pattern, size // 10 + 1, size)
    for database in (DATABASE, SMALL_DATABASE):
        with machine.postgres.superuser(database) as superuser:
            superuser.execute("VACUUM ANALYZE")


def _copy_range(machine: Machine, database: str, pattern: int, first: int, last: int) -> None:
    with psycopg.connect(machine.postgres.url("postgres", database)) as superuser:
        for name, value in (("first", first), ("last", last), ("pattern", pattern)):
            superuser.execute(f"SET bench.{name} = {value:d}")
        superuser.execute((_HERE / "data.sql").read_bytes())


def read_projects_sql() -> bytes:
    """Return the SQL that creates the projects."""
    return (_HERE / "projects.sql").read_bytes()
