"""Find and terminate the processes left behind by a killed run."""

import contextlib
import os
import signal
from collections.abc import Iterable

import psutil

from devkit.launcher.layout import InstallationPaths
from devkit.launcher.postgres import PostgresServer

SUPERVISED_VARIABLE = "GATEHOUSE_SUPERVISED"
"""Environment variable that marks each supervised process with its installation's home directory."""

_STOP_TIMEOUT_SECONDS = 15.0


def _is_marked(process: psutil.Process, home: str) -> bool:
    try:
        return process.environ().get(SUPERVISED_VARIABLE) == home and process.pid != os.getpid()
    except psutil.Error, OSError:
        return False


def find_leftovers(
    layout: InstallationPaths, postgres: PostgresServer | None
) -> list[psutil.Process]:
    """Return the running processes from an earlier run of this installation."""
    matches = [
        process for process in psutil.process_iter() if _is_marked(process, str(layout.home))
    ]
    # PostgreSQL overwrites its environment with its process title, so use its PID file.
    pid = postgres.running_pid() if postgres else None
    if pid is not None and pid not in {process.pid for process in matches}:
        matches.append(psutil.Process(pid))
    return [process for process in matches if _is_alive(process)]


def _is_alive(process: psutil.Process) -> bool:
    try:
        return bool(process.status() != psutil.STATUS_ZOMBIE)
    except psutil.Error:
        return False


def _send_signal(processes: Iterable[psutil.Process], number: signal.Signals) -> None:
    for process in processes:
        with contextlib.suppress(psutil.Error):
            process.send_signal(number)


def _wait(processes: list[psutil.Process], seconds: float) -> list[psutil.Process]:
    """Wait for ``processes`` to exit and return those still running, ignoring zombies."""
    _, alive = psutil.wait_procs(processes, timeout=0.1)
    waited = 0.1
    while (alive := [process for process in alive if _is_alive(process)]) and waited < seconds:
        _, alive = psutil.wait_procs(alive, timeout=0.2)
        waited += 0.2
    return alive


def _filter_supervisors(processes: list[psutil.Process]) -> list[psutil.Process]:
    def is_supervisor(process: psutil.Process) -> bool:
        try:
            return any("supervisord" in argument for argument in process.cmdline())
        except psutil.Error:
            return False

    return [process for process in processes if is_supervisor(process)]


def terminate_all(processes: list[psutil.Process]) -> None:
    """Terminate ``processes``, starting with the supervisor so that it cannot restart the others."""
    supervisors = _filter_supervisors(processes)
    _send_signal(supervisors, signal.SIGTERM)
    _send_signal(_wait(supervisors, _STOP_TIMEOUT_SECONDS), signal.SIGKILL)
    others = [process for process in processes if _is_alive(process)]
    # On SIGTERM, PostgreSQL waits for its clients, which are also being terminated.
    _send_signal(others, signal.SIGTERM)
    _send_signal(_wait(others, _STOP_TIMEOUT_SECONDS), signal.SIGKILL)
    _wait(others, _STOP_TIMEOUT_SECONDS)
