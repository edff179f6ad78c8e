"""A pytest plugin that ends every process that the session started, however the session ends.

Fixture teardown and `atexit` handlers do not run in a process that is killed, such as a pytest-xdist
worker that takes ten seconds to exit. The reaper is a separate process that outlives the session.
It records the session's descendants every ten seconds. One that is orphaned sooner is recognized by
an environment variable.
"""

import os
import select
import subprocess
import sys
import uuid
from contextlib import suppress

import psutil

_VARIABLE = "GATEHOUSE_TEST_SESSION"
_POLL_SECONDS = 10
_GRACE_SECONDS = 2
"""After a kill, PostgreSQL gets this long to release its shared memory and remove its files."""


def pytest_configure(config) -> None:
    if not hasattr(config, "workerinput"):  # pytest-xdist workers are descendants too
        config.add_cleanup(Reaper().stop)


class Reaper:
    """Covers all processes that this process starts from now on, and their descendants."""

    def __init__(self) -> None:
        session = uuid.uuid4().hex
        self._process = subprocess.Popen(
            [sys.executable, "-I", __file__, str(os.getpid()), session],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            start_new_session=True,
        )
        os.environ[_VARIABLE] = session

    def stop(self) -> None:
        """Kill the remaining processes, and return when they have ended."""
        self._process.communicate(b"stop")


def _watch(parent: int, session: str) -> None:
    started: set[psutil.Process] = set()
    # A forked child can keep the pipe open after the parent has died.
    while os.getppid() == parent:
        has_ended = select.select([sys.stdin], [], [], _POLL_SECONDS)[0]
        started = set(filter(_is_alive, started)) | _find_descendants(parent)
        if has_ended:
            break
    was_killed = not (select.select([sys.stdin], [], [], 0)[0] and os.read(0, 1))
    if was_killed:
        psutil.wait_procs(started, timeout=_GRACE_SECONDS)
    while started := set(filter(_is_alive, started | _find_marked(session))):
        started.update(*[_find_descendants(process.pid) for process in started])
        for process in list(started):
            try:
                process.kill()
            except psutil.Error:
                started.remove(process)


def _find_descendants(pid: int) -> set[psutil.Process]:
    with suppress(psutil.Error):
        return set(psutil.Process(pid).children(recursive=True)) - {psutil.Process()}
    return set()


def _find_marked(session: str) -> set[psutil.Process]:
    return {
        process
        for process in psutil.process_iter(["environ"])
        if (process.info["environ"] or {}).get(_VARIABLE) == session
    }


def _is_alive(process: psutil.Process) -> bool:
    """`is_running` also detects that another process has reused the ID."""
    with suppress(psutil.Error):
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    return False


if __name__ == "__main__":
    _watch(int(sys.argv[1]), sys.argv[2])
