"""A complete Gatehouse installation in separate processes, each of which a test can kill.

It has its own PostgreSQL and Valkey, so faults do not affect other tests.
"""

import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

import httpx
import psycopg
import redis

from devkit.launcher.ports import free_port
from devkit.launcher.postgres import PostgresServer
from devkit.launcher.programs import WEB_WORKER_CLASS
from devkit.launcher.unprivileged import postgres_identity
from devkit.launcher.valkey import ValkeyServer
from tests.support import migration_cache, plain_http, timeouts
from tests.support.row_counts import count_rows
from tests.support.wait import wait_for_exit

CHECKOUT = Path(__file__).resolve().parent.parent.parent
DATABASE = "test_main"
"""The name that portal/settings/test.py uses outside pytest-xdist workers."""

# Kills all processes when its standard input closes, even if pytest itself is killed.
_WATCH = (
    "cat >/dev/null; for pid in {home}/pids/*; do kill -s KILL -- -$(basename $pid); done 2>/dev/null; "
    "sleep 0.3; rm -rf {places}"
)
_QUIET = ["-W", "ignore:You're running the worker with superuser privileges"]


@dataclass
class FullStack:
    """``kill(name)``, ``start(name)``: postgres, valkey, cluster, web, worker, another, beat.

    ``holder`` and ``second-holder`` are further web servers, which hold long polls as the image's does.
    """

    home: Path
    postgres: PostgresServer
    valkey: ValkeyServer
    port: int
    cluster_port: int
    processes: dict[str, subprocess.Popen] = field(default_factory=dict)
    pipes: list[subprocess.Popen] = field(default_factory=list)
    holder_ports: dict[str, int] = field(default_factory=lambda: defaultdict(free_port))
    log_offsets: dict[str, int] = field(default_factory=dict)
    """The length of each process's log when the process was started."""

    @classmethod
    def create(cls) -> FullStack:
        """Create the directories and start only the watcher. `close()` stops all processes."""
        home = Path(tempfile.mkdtemp(prefix="gatehouse-stack-"))
        (home / "pids").mkdir()
        # Gatehouse sets synchronous_commit itself, so its commits reach the operating system and
        # survive any process. These tests do not simulate a machine crash.
        postgres = PostgresServer(
            data=postgres_identity().data_directory(home),
            sockets=postgres_identity().socket_directory(home),
            durable=False,
        )
        valkey = ValkeyServer(home / "valkey", free_port(), "only-for-tests")
        stack = cls(home, postgres, valkey, free_port(), free_port())
        stack._watch()
        return stack

    def set_up(self) -> None:
        """Start the servers and migrate. Start Gatehouse's own processes with `start()`."""
        migration_cache.load(self.postgres)
        is_empty = self.postgres.initialize()
        self.valkey.configure()
        self.start("postgres", "valkey")
        if not is_empty:
            with self.postgres.superuser() as superuser:
                superuser.execute(f"ALTER DATABASE {migration_cache.TEMPLATE} RENAME TO {DATABASE}")
            with self.postgres.superuser(DATABASE) as superuser:
                superuser.execute("DROP SCHEMA test_support CASCADE")
            return
        self.postgres.prepare(DATABASE)
        subprocess.run(
            [sys.executable, "manage.py", "migrate", "--verbosity", "0"],
            cwd=CHECKOUT, env=self.environment | {"GATEHOUSE_DB_ROLE": "owner"}, check=True,
        )  # fmt: skip

    def _watch(self) -> None:
        directories = {str(self.home), str(self.postgres.sockets), str(self.postgres.data.parent)}
        watch = _WATCH.format(home=self.home, places=" ".join(map(shlex.quote, directories)))
        self.watcher = subprocess.Popen(
            ["sh", "-c", watch], stdin=subprocess.PIPE, start_new_session=True
        )

    # ── URLs and paths ───────────────────────────────────────────────────────────────────────────

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def get_web_port(self, name: str) -> int:
        return self.port if name == "web" else self.holder_ports[name]

    @property
    def cluster(self) -> str:
        return f"http://127.0.0.1:{self.cluster_port}"

    @property
    def evidence(self) -> Path:
        return self.home / "evidence-main"

    @property
    def environment(self) -> dict[str, str]:
        overrides = {
            "TEST_HOME": str(self.home),
            "TEST_POSTGRES_SOCKETS": str(self.postgres.sockets),
            "TEST_VALKEY_URL": self.valkey.url(0).rpartition("/")[0],
            "DJANGO_SETTINGS_MODULE": "portal.settings.test",
            "PYTHONUNBUFFERED": "1",
            # The fault tests wait for the leases of killed workers, and for crashing pods.
            "CARRY_OUT_LEASE_SECONDS": str(timeouts.SHORT_LEASE_SECONDS),
            "CARRY_OUT_PATIENCE_SECONDS": str(timeouts.SHORT_GRACE_PERIOD_SECONDS),
        }
        shared = {k: v for k, v in os.environ.items() if k != "PYTEST_XDIST_WORKER"}
        return shared | overrides

    @cached_property
    def rows(self) -> Rows:
        return Rows(self)

    @property
    def broker(self) -> redis.Redis:
        return redis.Redis.from_url(self.valkey.url(0), socket_timeout=5)

    def log(self, name: str) -> str:
        path = self.home / f"{name}.log"
        return path.read_text(errors="replace") if path.exists() else ""

    @contextmanager
    def activated(self) -> Iterator[None]:
        """Point this thread's Django connection at the installation's database."""
        from django.db import connection  # noqa: PLC0415 -- needs Django

        original = dict(connection.settings_dict)
        connection.close()
        connection.settings_dict.update(HOST=str(self.postgres.sockets), NAME=DATABASE)
        try:
            yield
        finally:
            connection.close()
            connection.settings_dict.update(original)

    # ── processes ────────────────────────────────────────────────────────────────────────────────

    def command(self, name: str) -> list[str]:
        celery = [sys.executable, *_QUIET, "-m", "celery", "-A", "portal"]
        match name:
            case "postgres":
                return self.postgres.command()
            case "valkey":
                return self.valkey.command()
            case "cluster":
                where = ["--port", str(self.cluster_port), "--state", str(self.home / "cluster")]
                return [sys.executable, "-m", "devkit.sandbox_cluster", *where]
            case "web" | "holder" | "second-holder":
                listen = ["--bind", f"127.0.0.1:{self.get_web_port(name)}", "--no-control-socket"]
                kind, threads = ("gthread", "8") if name == "web" else (WEB_WORKER_CLASS, "1")
                scale = ["--worker-class", kind, "--workers", "1", "--threads", threads]
                return [sys.executable, "-m", "gunicorn", "portal.wsgi", *listen, *scale]
            case "beat":
                schedule = str(self.home / "beat-schedule")
                return [*celery, "beat", "--schedule", schedule, "--pidfile=", "-l", "WARNING"]
            case _:
                queues = ["-Q", "default,carry_out", "-c", "2", "-l", "INFO"]
                queues += ["--without-gossip", "--without-mingle"]
                return [*celery, "worker", "-n", f"{name}@stack", *queues]

    def start(self, *names: str) -> None:
        """Start the processes that are not running, and wait until they are ready."""
        new = [name for name in names if not self.alive(name)]
        for name in new:
            self._launch(name)
        for name in new:
            self._wait_for(name)

    def _launch(self, name: str) -> None:
        if name == "postgres":
            self.postgres.clear_stale_lock()
        self.log_offsets[name] = len(self.log(name))
        # Log through a pipe, so that a file size limit on the process does not affect its log.
        with (self.home / f"{name}.log").open("ab") as log:
            pipe = subprocess.Popen(
                ["cat"], stdin=subprocess.PIPE, stdout=log, start_new_session=True
            )
        process = subprocess.Popen(
            self.command(name), stdout=pipe.stdin, stderr=pipe.stdin, cwd=CHECKOUT,
            env=self.environment, start_new_session=True,
        )  # fmt: skip
        pipe.stdin.close()
        self.pipes.append(pipe)
        (self.home / "pids" / str(process.pid)).touch()
        self.processes[name] = process

    def _wait_for(self, name: str, seconds: float = 60) -> None:
        deadline = time.monotonic() + seconds
        while not self._is_ready(name):
            if name == "postgres" and not self.alive(name):
                self._launch(name)  # children of the killed server still held its shared memory
            elif not self.alive(name) or time.monotonic() > deadline:
                raise RuntimeError(f"{name} did not start:\n{self.log(name)}")
            time.sleep(0.05)

    def _is_ready(self, name: str) -> bool:
        match name:
            case "postgres":
                return self.postgres._is_ready()
            case "valkey":
                return _pings(self.broker)
            case "cluster":
                return _responds(f"{self.cluster}/version")
            case "web" | "holder" | "second-holder":
                return _responds(f"http://127.0.0.1:{self.get_web_port(name)}/livez")
            case "beat":
                return True
            case _:
                return f"{name}@stack ready." in self.log(name)[self.log_offsets[name] :]

    def alive(self, name: str) -> bool:
        process = self.processes.get(name)
        return process is not None and process.poll() is None

    def kill(self, *names: str, with_children: bool = True) -> None:
        """Send SIGKILL to the process group, or only to its leader."""
        for name in names:
            process = self.processes[name]
            (os.killpg if with_children else os.kill)(process.pid, signal.SIGKILL)
            self._reap(process)
            if with_children:
                wait_for_exit(process.pid)

    def stop(self, name: str, number: int = signal.SIGTERM) -> None:
        process = self.processes[name]
        process.send_signal(number)
        self._reap(process)

    def _reap(self, process: subprocess.Popen) -> None:
        process.wait(timeout=30)
        (self.home / "pids" / str(process.pid)).unlink(missing_ok=True)

    def freeze(self, name: str) -> None:
        """Suspend the process, so that it exists but does not respond."""
        os.killpg(self.processes[name].pid, signal.SIGSTOP)

    def thaw(self, name: str) -> None:
        if self.alive(name):
            os.killpg(self.processes[name].pid, signal.SIGCONT)

    def send(self, task: str, *args: object) -> None:
        """Queue a task as the web process or Celery beat would."""
        with self.celery.connection_for_write(self.valkey.url(0)) as connection:
            self.celery.send_task(task, args=args, connection=connection)

    @cached_property
    def celery(self):
        from portal.celery import app  # noqa: PLC0415 -- needs Django

        return app

    def sweep(self) -> None:
        """Queue the periodic sweeps without waiting for Celery beat."""
        self.send("releases.sweep")
        self.send("deployments.sweep")
        self.send("trains.sweep")

    def close(self) -> None:
        """Stop all processes, the database and broker last."""
        servers = {"postgres", "valkey"}
        self._end([name for name in self.processes if name not in servers])
        self._end([name for name in self.processes if name in servers])
        self.watcher.stdin.close()
        for process in (*self.pipes, self.watcher):
            process.wait(timeout=30)

    def _end(self, names: list[str]) -> None:
        for name in names:
            self.thaw(name)
            self.processes[name].send_signal(
                signal.SIGQUIT if name == "postgres" else signal.SIGTERM
            )
        for name in names:
            try:
                self.processes[name].wait(timeout=20)
            except subprocess.TimeoutExpired:
                self.kill(name)


class Rows:
    """Direct SQL access to committed rows, which works even when Gatehouse is down."""

    def __init__(self, stack: FullStack) -> None:
        self.stack = stack

    def all(self, statement: str, *values: object) -> list[tuple]:
        with psycopg.connect(self.stack.postgres.url("postgres", DATABASE)) as connection:
            return connection.execute(statement, values).fetchall()

    def one(self, statement: str, *values: object):
        return self.all(statement, *values)[0][0]

    def state(self, number: int) -> str:
        return self.one("SELECT state FROM releases_changerequest WHERE number = %s", number)

    def events(self, number: int) -> list[str]:
        """Return the change request's event types in order."""
        statement = "SELECT type FROM audit_event WHERE stream = %s ORDER BY stream_seq"
        return [row[0] for row in self.all(statement, f"change-request/{number}")]

    def counts(self) -> dict[str, int]:
        """Return the row count of each table."""
        return count_rows(self.all)

    def expire_deployment(self, number: int) -> None:
        """Move the deployment's deadline one hour into the past."""
        with psycopg.connect(self.stack.postgres.url("postgres", DATABASE)) as connection:
            connection.execute(
                "UPDATE deployments_deployment SET give_up_at = give_up_at - interval '1 hour' "
                "WHERE change_request_id = %s",
                (number,),
            )


def _pings(client: redis.Redis) -> bool:
    try:
        return bool(client.ping())
    except redis.RedisError:
        return False


def _responds(url: str) -> bool:
    try:
        return plain_http.get(url, timeout=2).status_code < 500
    except httpx.HTTPError:
        return False
