"""The data that both versions start from. Its derived tables are filled once, which takes minutes."""

import shutil
import subprocess
from pathlib import Path

from benchmarks.data import load_dataset
from benchmarks.machine import DATABASE, SMALL_DATABASE, Machine, run_fast_database


def load_shared_data(machine: Machine, size: int, projects: int, saved: Path) -> None:
    """Copy the data from ``saved``. If there is none yet, load it and save it there."""
    directories = {"postgres": machine.postgres.data, "evidence": machine.home / "evidence"}
    if (saved / "complete").exists():
        for name, directory in directories.items():
            _copy(saved / name, directory)
        return
    load_dataset(machine, size, projects)
    with run_fast_database(machine):
        machine.postgres.drop(SMALL_DATABASE)
        machine.manage("migrate", "--verbosity", "0")  # records the history
        machine.manage("rebuild_derived_tables")
        with machine.postgres.superuser(DATABASE) as superuser:
            superuser.execute("VACUUM ANALYZE")
    saved.mkdir(parents=True, exist_ok=True)
    for name, directory in directories.items():
        _copy(directory, saved / name)
    (saved / "complete").touch()


def _copy(source: Path, destination: Path) -> None:
    shutil.rmtree(destination, ignore_errors=True)
    subprocess.run(["/bin/cp", "-a", source, destination], check=True)  # keeps the owner
