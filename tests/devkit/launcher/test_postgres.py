"""Embedded PostgreSQL: a crash loses no committed rows, and stale files do not block a start."""

import os
import signal
import subprocess
import sys

import psutil
import psycopg
import pytest

from devkit.launcher import layout as layouts
from devkit.launcher.environment import embedded_postgres
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.postgres import PostgresServer
from tests.support.wait import wait_for

pytestmark = pytest.mark.slow  # each test creates a data directory


@pytest.fixture
def layout(tmp_path):
    layout = InstallationPaths(tmp_path / "home")
    layout.create()
    yield layout
    server = embedded_postgres(layout)
    if pid := server.running_pid():
        psutil.Process(pid).kill()


@pytest.fixture
def server(layout):
    server = embedded_postgres(layout)
    server.initialize()
    return server


@pytest.fixture
def start(layout, server):
    """Start the server as the supervisor does."""
    started = []

    def start() -> subprocess.Popen:
        process = subprocess.Popen(
            [sys.executable, "-m", "devkit.launcher", "serve-postgres"],
            cwd=ROOT,
            env=os.environ | {"GATEHOUSE_HOME": str(layout.home)},
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        started.append(process)
        server.wait_until_ready(30)
        return process

    yield start
    for process in started:
        process.send_signal(signal.SIGQUIT)
        process.wait(timeout=20)


def rows(server: PostgresServer) -> int:
    with server.superuser() as connection:
        return connection.execute("SELECT count(*) FROM kept").fetchone()[0]


@pytest.mark.slow
def test_sigkill_loses_no_committed_rows(server, start):
    process = start()
    with server.superuser() as connection:
        connection.execute("CREATE TABLE kept (n int)")
        for n in range(200):
            connection.execute("INSERT INTO kept VALUES (%s)", [n])
        process.kill()
    process.wait()
    start()
    assert rows(server) == 200


def test_server_starts_when_previous_one_is_a_zombie(server, start):
    zombie = start()
    os.kill(zombie.pid, signal.SIGKILL)
    wait_for(lambda: psutil.Process(zombie.pid).status() == psutil.STATUS_ZOMBIE, every=0.01)
    assert (server.data / "postmaster.pid").exists()
    assert server.running_pid() is None
    start()
    assert server.running_pid() not in {None, zombie.pid}


def test_server_starts_when_pid_file_names_unrelated_process(server, start):
    (server.data / "postmaster.pid").write_text(f"{os.getpid()}\n{server.data}\n")
    assert server.running_pid() is None
    start()


@pytest.mark.parametrize("content", ["", "not a number\n", "999999999\n"])
def test_server_starts_when_pid_file_is_corrupt(server, start, content):
    (server.data / "postmaster.pid").write_text(content)
    start()


def test_second_server_on_same_data_is_rejected(layout, server, start, monkeypatch):
    first = start()
    command = (
        "from pathlib import Path; from devkit.launcher import serve_postgres as s;"
        "from devkit.launcher.layout import InstallationPaths; s._LOCK_TIMEOUT_SECONDS = 0.3;"
        f"s.serve_postgres(InstallationPaths(Path({str(layout.home)!r})))"
    )
    second = subprocess.run(
        [sys.executable, "-c", command], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert "is still using this data directory" in second.stderr
    assert first.poll() is None


def test_interrupted_initdb_is_restarted(layout):
    server = embedded_postgres(layout)
    unfinished = server.data.with_name(f"{server.data.name}.unfinished")
    unfinished.mkdir(parents=True)
    (unfinished / "PG_VERSION").write_text("18\n")
    assert server.initialize()
    assert not server.initialize()


def test_data_of_another_major_version_is_rejected(server):
    (server.data / "PG_VERSION").write_text("12\n")
    with pytest.raises(StartupError, match="created by PostgreSQL 12"):
        server.initialize()


def test_prepare_creates_roles_and_database_idempotently(server, start):
    start()
    assert server.prepare("gatehouse")
    assert not server.prepare("gatehouse")
    with psycopg.connect(server.url("gatehouse_app", "gatehouse")) as connection:
        roles = connection.execute(
            "SELECT rolname, rolsuper FROM pg_roles WHERE rolname LIKE 'gatehouse%' ORDER BY 1"
        ).fetchall()
    names = ("gatehouse_app", "gatehouse_owner", "gatehouse_sequencer", "gatehouse_signer")
    assert roles == [(name, False) for name in names]


def test_server_does_not_listen_on_tcp(server, start):
    process = start()
    listening = psutil.Process(process.pid).net_connections("inet")
    assert listening == []


def test_long_checkout_path_gets_short_socket_directory(tmp_path, monkeypatch):
    monkeypatch.setattr(layouts.tempfile, "gettempdir", lambda: str(tmp_path))
    deep = InstallationPaths(tmp_path / ("d" * 120))
    deep.create()
    assert len(f"{deep.sockets}/.s.PGSQL.5432.lock") <= layouts.MAX_SOCKET_PATH_BYTES + 40
    assert deep.sockets.parent == tmp_path
    assert deep.sockets.stat().st_mode & 0o777 == 0o700


def test_symlinked_home_directory_is_rejected(tmp_path, monkeypatch):
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "home").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(StartupError, match="belongs to another user"):
        InstallationPaths(tmp_path / "home").create()


def test_data_and_secrets_are_private(layout, server):
    for path in (layout.home, layout.sockets, server.data):
        assert path.stat().st_mode & 0o077 == 0
