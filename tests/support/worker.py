"""A real Celery worker in a separate process, using the test's database and broker."""

import atexit
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

import redis
from django.conf import settings

from devkit.launcher.preloader_client import build_preloaded_command
from portal.celery import app
from tests.support.wait import wait_for_exit

CHECKOUT = Path(__file__).resolve().parent.parent.parent
QUEUES = ("default", "carry_out")
IDLE_POLLS = 4


def environment(**extra: str) -> dict[str, str]:
    """Return environment variables that give a child process this test's settings."""
    return os.environ | {"DJANGO_SETTINGS_MODULE": "portal.settings.test"} | get_timeouts() | extra


def get_timeouts() -> dict[str, str]:
    """Return the settings that `tests.support.timeouts` may have changed for this test."""
    names = ("CARRY_OUT_LEASE_SECONDS", "CARRY_OUT_PATIENCE_SECONDS")
    return {name: str(getattr(settings, name)) for name in names}


@cache
def _start_preloader(variables: frozenset[tuple[str, str]]) -> str:
    """Return the socket of a preloader with this environment. Loading Django is most of a worker's start."""
    path = f"{tempfile.mkdtemp(dir=os.environ['TEST_HOME'])}/preloader"
    process = subprocess.Popen(
        [sys.executable, "-m", "devkit.launcher.preloader", path], cwd=CHECKOUT, env=dict(variables)
    )
    atexit.register(process.wait)
    atexit.register(process.kill)
    return path


@dataclass
class Worker:
    """`kill()` sends SIGKILL to the whole worker. `start()` starts another one.

    It is forked from a preloader, as in `make run`. `FullStack` starts workers from nothing.
    """

    log: Path
    concurrency: int = 2
    processes: dict[subprocess.Popen, int] = field(default_factory=dict)
    """The preloader's clients, which forward signals, and the process group of each one's worker."""
    timeouts: dict[str, str] = field(default_factory=dict)

    def start(self) -> subprocess.Popen:
        self.timeouts = get_timeouts()
        name = f"{uuid.uuid4().hex}@test"
        command = [sys.executable, "-m", "celery", "-A", "portal", "worker", "-n", name]
        command += ["-c", str(self.concurrency), "-Q", ",".join(QUEUES), "--loglevel", "INFO"]
        command += ["--without-gossip", "--without-mingle"]
        preloader = _start_preloader(frozenset(environment(PYTEST_CURRENT_TEST="").items()))
        with self.log.open("ab") as log:
            process = subprocess.Popen(
                build_preloaded_command(preloader, "worker", command), stdout=log, stderr=log
            )
        self.processes[process] = os.getpgid(self._wait_for_pid(process, name))
        return process

    def _wait_for_pid(self, process: subprocess.Popen, name: str) -> int:
        deadline = time.monotonic() + 60
        while process.poll() is None and time.monotonic() < deadline:
            if stats := app.control.inspect([name], timeout=0.3).stats():
                return stats[name]["pid"]
        process.kill()
        process.wait()
        raise RuntimeError(f"The worker did not start:\n{self.log.read_text()}")

    @property
    def alive(self) -> list[subprocess.Popen]:
        return [process for process in self.processes if process.poll() is None]

    def signal_all(self, number: int) -> None:
        """Send a signal to every process of the running workers."""
        for process in self.alive:
            with suppress(ProcessLookupError):
                os.killpg(self.processes[process], number)

    def kill(self) -> None:
        groups = [self.processes[process] for process in self.alive]
        self.signal_all(signal.SIGKILL)
        for process in self.processes:
            process.wait()
        for group in groups:
            wait_for_exit(group)

    def stop(self) -> None:
        for process in self.alive:
            process.terminate()
            with suppress(subprocess.TimeoutExpired):
                process.wait(timeout=20)
        self.kill()

    def wait_until_idle(self, seconds: float = 30) -> bool:
        return wait_for_empty_queues(seconds)


def wait_for_empty_queues(seconds: float = 30) -> bool:
    """Wait until no task is queued or running, and return False on timeout.

    kombu removes a message from its queue before marking it as unacknowledged. In between, the
    message is in neither place, so a single poll is not enough.
    """
    deadline = time.monotonic() + seconds
    idle_polls = 0
    with redis.Redis.from_url(settings.CELERY_BROKER_URL) as broker:
        while time.monotonic() < deadline:
            busy = broker.hlen("unacked") or any(map(broker.llen, QUEUES))
            idle_polls = 0 if busy else idle_polls + 1
            if idle_polls == IDLE_POLLS:
                return True
            time.sleep(0.05)
    return False


def empty_queues() -> None:
    """Delete all messages, so that one test's tasks do not run in the next."""
    with redis.Redis.from_url(settings.CELERY_BROKER_URL) as broker:
        broker.delete(*QUEUES, "unacked", "unacked_index")
