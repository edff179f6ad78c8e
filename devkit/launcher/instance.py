"""Allow one launcher per installation, using a file lock that is released even after a crash."""

import fcntl
import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil

from devkit.launcher.errors import StartupError
from devkit.launcher.layout import InstallationPaths, format_command


def find_running_launcher(layout: InstallationPaths) -> tuple[int, int] | None:
    """Return the PID and port of the running launcher, or None."""
    try:
        with layout.lock.open("r+") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return _read_lock_file(layout.lock)
    except OSError:
        return None
    return None


def _read_lock_file(lock: Path) -> tuple[int, int]:
    try:
        content = json.loads(lock.read_text())
        return int(content["pid"]), int(content["port"])
    except OSError, ValueError, KeyError, TypeError:
        return 0, 0


@contextmanager
def lock_installation(layout: InstallationPaths, port: int) -> Iterator[None]:
    """Hold the installation's launcher lock for the duration of the block.

    Raises:
        StartupError: another launcher holds the lock.
    """
    with layout.lock.open("a+") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            pid, running_port = _read_lock_file(layout.lock)
            raise StartupError(
                "Gatehouse is already running from this directory at "
                f"http://localhost:{running_port} (pid {pid}). Use that instance, or stop it "
                f"first:  {format_command('stop')}"
            ) from error
        lock.truncate(0)
        lock.write(json.dumps({"pid": os.getpid(), "port": port}))
        lock.flush()
        yield


def stop_launcher(layout: InstallationPaths, seconds: float = 60) -> bool:
    """Stop the running launcher and wait for it to exit. Return whether one was running."""
    running = find_running_launcher(layout)
    if running is None or not running[0]:
        return False
    process = psutil.Process(running[0])
    process.terminate()
    psutil.wait_procs([process], timeout=seconds)
    return True
