"""Benchmark data: one change request created through the actions, then copied many times in SQL."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass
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
    projects: int
    tokens: Mapping[str, str]
    sessions: Mapping[str, str]
    baseline_token: str
    baseline_session: str


def load_dataset(machine: Machine, size: int, projects: int | None = None) -> Dataset:
    """Load ``size`` change requests into the main database and a tenth of them into the small one.

    By default, both have the same projects. With ``projects``, the small one has a tenth of those
    too, and `AWAITING` and `DEPLOYED` do not apply.
    """
    with run_fast_database(machine):
        machine.postgres.prepare(DATABASE)
        machine.manage("migrate", "--verbosity", "0")
        machine.manage(
            "migrate", "--verbosity", "0", "--run-syncdb",
            DJANGO_SETTINGS_MODULE="benchmarks.baseline.settings",
        )  # fmt: skip
        seeded = _run_seed(
            machine, "benchmarks.seed", "benchmarks.settings", 1, _count_first_projects(projects)
        )
        baseline = _run_seed(machine, "benchmarks.baseline.seed", "benchmarks.baseline.settings")
        _multiply(machine, seeded["pattern"], size, projects)
    return Dataset(
        size=size,
        projects=projects or PROJECTS,
        tokens=seeded["tokens"],
        sessions=seeded["sessions"],
        baseline_token=baseline["token"],
        baseline_session=baseline["session"],
    )


def load_cached_dataset(machine: Machine, size: int, projects: int | None, cache: Path) -> Dataset:
    """Like `load_dataset`, but keep a copy in ``cache`` and start from that copy if it exists."""
    saved = cache / f"{size}-changes-{projects or 'default'}-projects"
    directories = {"postgres": machine.postgres.data, "evidence": machine.home / "evidence"}
    if not (saved / "dataset.json").exists():
        dataset = load_dataset(machine, size, projects)
        saved.mkdir(parents=True, exist_ok=True)
        for name, directory in directories.items():
            _replace_directory(saved / name, source=directory)
        (saved / "dataset.json").write_text(json.dumps(asdict(dataset)))
        return dataset
    for name, directory in directories.items():
        _replace_directory(directory, source=saved / name)
    return Dataset(**json.loads((saved / "dataset.json").read_text()))


def fill_derived_tables(machine: Machine) -> None:
    """Do what the worker does in the background. The data is loaded without running triggers."""
    for database in (DATABASE, SMALL_DATABASE):
        machine.manage("migrate", "--verbosity", "0", database=database)  # records the history
        machine.manage("rebuild_derived_tables", database=database)
        with machine.postgres.superuser(database) as superuser:
            superuser.execute("VACUUM ANALYZE")


def _replace_directory(directory: Path, *, source: Path) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    # Unlike shutil, cp keeps the owner, which is another user for PostgreSQL's files under root.
    subprocess.run(["/bin/cp", "-a", source, directory], check=True)


def _run_seed(machine: Machine, module: str, settings: str, *arguments: int) -> dict[str, Any]:
    """Run a seed module and return the JSON that it prints."""
    environment = os.environ | machine.environment(DJANGO_SETTINGS_MODULE=settings)
    result = subprocess.run(
        [sys.executable, "-m", module, *map(str, arguments)],
        cwd=ROOT, env=environment, check=True, stdout=subprocess.PIPE,
    )  # fmt: skip
    output: dict[str, Any] = json.loads(result.stdout)
    return output


def _multiply(machine: Machine, pattern: int, size: int, projects: int | None) -> None:
    tenth, first_projects = size // 10, _count_first_projects(projects)
    layout = {"projects": first_projects, "skipped_projects": 0, "skipped_changes": 0}
    _copy_range(machine, pattern=pattern, first=1, last=tenth, **layout)
    with machine.postgres.superuser() as superuser:
        copy = sql.SQL("CREATE DATABASE {} TEMPLATE {} OWNER gatehouse_owner")
        superuser.execute(copy.format(sql.Identifier(SMALL_DATABASE), sql.Identifier(DATABASE)))
    if projects:
        _run_seed(machine, "benchmarks.seed", "benchmarks.settings", first_projects + 1, projects)
        layout = {
            "projects": projects - first_projects,
            "skipped_projects": first_projects,
            "skipped_changes": tenth,
        }
    _copy_range(machine, pattern=pattern, first=tenth + 1, last=size, **layout)
    for database in (DATABASE, SMALL_DATABASE):
        with machine.postgres.superuser(database) as superuser:
            superuser.execute("VACUUM ANALYZE")


def _count_first_projects(projects: int | None) -> int:
    """Return the number of projects in the small database."""
    return projects // 10 if projects else PROJECTS


def _copy_range(machine: Machine, **variables: int) -> None:
    with psycopg.connect(machine.postgres.url("postgres", DATABASE)) as superuser:
        run_sql(superuser, "data.sql", **variables)


def run_sql(connection: psycopg.Connection, file_name: str, **variables: int) -> None:
    """Run an SQL file of this package, which reads ``variables`` as ``bench.<name>`` settings."""
    for name, value in variables.items():
        connection.execute(f"SET bench.{name} = {value:d}")
    connection.execute((_HERE / file_name).read_bytes())
