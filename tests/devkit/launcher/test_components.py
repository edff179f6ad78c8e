"""Unit tests of the launcher's components."""

import io
import os
import socket
import sys
from pathlib import Path

import pytest

from devkit.launcher import binaries, instance, mlflow, ports, preparation, programs
from devkit.launcher.demo_models import DemoModelSetup
from devkit.launcher.environment import (
    Installation,
    get_current_layout,
    read_env_file,
    write_env_file,
)
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.logs import LogFollower
from devkit.launcher.postgres import PostgresServer
from devkit.launcher.valkey import ValkeyServer


@pytest.fixture
def layout(tmp_path):
    layout = InstallationPaths(tmp_path / "home")
    layout.create()
    return layout


@pytest.fixture
def manage(tmp_path, monkeypatch):
    """Replace manage.py with the given script."""

    def manage(script: str) -> None:
        path = tmp_path / "manage.py"
        path.write_text(f"import os, sys\n{script}\n")
        monkeypatch.setattr(preparation, "MANAGE_COMMAND", [sys.executable, str(path)])

    return manage


# The environment file


def test_secrets_and_ports_persist_across_starts(layout):
    first = Installation(layout, {}, 8123)
    first.write()
    second = Installation(layout, {}, 8124)
    assert second.variables == first.variables | {"PUBLIC_URL": "http://localhost:8124"}
    assert layout.environment.stat().st_mode & 0o777 == 0o600


def test_variable_is_read_from_its_file(layout, tmp_path):
    (tmp_path / "url").write_text("postgresql://sequencer@db/gatehouse\n")
    overrides = {
        "DATABASE_URL": "postgresql://app@db/gatehouse",
        "DATABASE_SEQUENCER_URL_FILE": str(tmp_path / "url"),
    }
    installation = Installation(layout, overrides, 8123)
    assert installation.read_variable("DATABASE_URL") == overrides["DATABASE_URL"]
    assert (
        installation.read_variable("DATABASE_SEQUENCER_URL")
        == "postgresql://sequencer@db/gatehouse"
    )


def test_port_is_replaced_when_no_longer_free(layout):
    first = Installation(layout, {}, 8123)
    first.write()
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", int(first.variables["VALKEY_PORT"])))
        taken.listen()
        second = Installation(layout, {}, 8123)
        assert second.variables["VALKEY_PORT"] != first.variables["VALKEY_PORT"]


def test_external_urls_replace_embedded_services(layout):
    external = {
        "DATABASE_URL": "postgresql://app@db/gatehouse",
        "DATABASE_OWNER_URL_FILE": "/run/secrets/owner",
        "REDIS_URL": "redis://broker/0",
        "HOME": "/root",
    }
    installation = Installation(layout, external, 8123)
    assert installation.postgres is None
    assert installation.valkey is None
    variables = installation.variables
    assert variables["DATABASE_URL"] == "postgresql://app@db/gatehouse"
    assert variables["DATABASE_OWNER_URL_FILE"] == "/run/secrets/owner"
    assert variables["REDIS_URL"] == "redis://broker/0"
    assert {"CACHE_URL", "DATABASE_OWNER_URL", "VALKEY_PORT", "HOME"}.isdisjoint(variables)


def test_external_credentials_directory_is_not_modified(layout, tmp_path):
    credentials = tmp_path / "theirs"
    credentials.mkdir()
    Installation(layout, {"KUBERNETES_CREDENTIALS_DIR": str(credentials)}, 8123).write()
    assert list(credentials.iterdir()) == []


def test_env_file_round_trips(tmp_path):
    write_env_file(tmp_path / "env", {"A": "1", "B": "x=y z"})
    assert read_env_file(tmp_path / "env") == {"A": "1", "B": "x=y z"}
    assert read_env_file(tmp_path / "none") == {}


def test_gatehouse_home_overrides_default_directory(monkeypatch, tmp_path):
    monkeypatch.delenv("GATEHOUSE_HOME", raising=False)
    assert get_current_layout().home.name == ".gatehouse"
    monkeypatch.setenv("GATEHOUSE_HOME", str(tmp_path))
    assert get_current_layout().home == tmp_path


# Installation lock


def test_lock_allows_one_launcher_and_is_released(layout):
    assert instance.find_running_launcher(layout) is None
    with instance.lock_installation(layout, 8123):
        assert instance.find_running_launcher(layout) == (os.getpid(), 8123)
        with (
            pytest.raises(StartupError, match="already running from this directory"),
            instance.lock_installation(layout, 8124),
        ):
            pass
    assert instance.find_running_launcher(layout) is None
    assert not instance.stop_launcher(layout)


def test_lock_with_unreadable_content_is_still_held(layout):
    with instance.lock_installation(layout, 8123):
        layout.lock.write_text("no JSON")
        assert instance.find_running_launcher(layout) == (0, 0)
        assert not instance.stop_launcher(layout)


# One-time steps


def test_run_once_repeats_only_when_key_changes(tmp_path):
    done = []
    for key in ("a", "a", "b"):
        preparation.run_once(tmp_path / "stamp", key, lambda: done.append(1))
    assert len(done) == 2


def test_run_once_does_not_record_failed_step(tmp_path):
    def fail():
        raise StartupError("no")

    with pytest.raises(StartupError):
        preparation.run_once(tmp_path / "stamp", "a", fail)
    assert not (tmp_path / "stamp").exists()


def test_digest_changes_with_file(tmp_path):
    file = tmp_path / "file"
    file.write_text("1")
    before = preparation.compute_digest([file])
    file.write_text("12")
    assert preparation.compute_digest([file]) != before


def test_failed_command_error_includes_its_output(manage):
    manage("sys.exit('no such table')")
    with pytest.raises(StartupError, match=r"(?s)manage.py migrate.*no such table"):
        preparation.run_management_command(os.environ, "migrate")


def test_migrations_run_as_owner_role(manage, tmp_path):
    manage(f"open({str(tmp_path / 'role')!r}, 'w').write(os.environ['GATEHOUSE_DB_ROLE'])")
    preparation.run_management_command(os.environ, "migrate", role="owner")
    assert (tmp_path / "role").read_text() == "owner"


def test_demo_output_is_saved(manage, layout):
    manage("print('Sign in as priya')")
    preparation.load_demo(layout, os.environ)
    assert layout.demo_loaded.read_text() == "Sign in as priya\n"


def test_failed_demo_is_not_marked_as_loaded(manage, layout):
    manage("sys.exit(3)")
    with pytest.raises(StartupError, match="demo could not be loaded"):
        preparation.load_demo(layout, os.environ)
    assert not layout.demo_loaded.exists()


def test_demo_token_is_issued_once_and_stored_privately(manage, layout):
    manage("print('gh_first')")
    assert preparation.get_demo_token(layout, os.environ) == "gh_first"
    manage("print('gh_second')")
    assert preparation.get_demo_token(layout, os.environ) == "gh_first"
    assert layout.demo_token.stat().st_mode & 0o777 == 0o600


def test_demo_token_is_none_without_demo_account(manage, layout):
    manage("sys.exit('no such account')")
    assert preparation.get_demo_token(layout, os.environ) is None


def test_load_demo_command_exists():
    assert preparation.has_command("load_demo")
    assert not preparation.has_command("load_nothing")


# Servers and ports


def test_unsupported_platform_error_names_variable_to_set(monkeypatch, tmp_path):
    monkeypatch.setattr(binaries, "_find_package", lambda name: tmp_path)
    with pytest.raises(StartupError, match="set DATABASE_URL"):
        binaries.find_postgres_binary("postgres")
    with pytest.raises(StartupError, match="set REDIS_URL"):
        binaries.find_valkey_binary()


def test_missing_package_error_names_install_command():
    with pytest.raises(StartupError, match="make base"):
        binaries._find_package("no_such_package")


def test_server_start_times_out_with_message(tmp_path):
    server = PostgresServer(data=tmp_path / "data", sockets=tmp_path)
    with pytest.raises(StartupError, match="PostgreSQL did not start within 0 s"):
        server.wait_until_ready(0.05)
    valkey = ValkeyServer(tmp_path, ports.free_port(), "secret")
    with pytest.raises(StartupError, match="Valkey did not start within 0 s"):
        valkey.wait_until_ready(0.05)


def test_initdb_failure_is_reported(tmp_path):
    (tmp_path / "file").touch()
    server = PostgresServer(data=tmp_path / "data", sockets=tmp_path / "run")
    (tmp_path / "data").mkdir()
    (tmp_path / "data.unfinished").touch()
    with pytest.raises(StartupError, match="could not create its data"):
        server.initialize()


def test_valkey_password_is_not_on_command_line(tmp_path):
    server = ValkeyServer(tmp_path, 1, "secret")
    server.configure()
    assert "secret" not in " ".join(server.command())
    assert "appendonly yes" in server.configuration.read_text()
    assert server.configuration.stat().st_mode & 0o777 == 0o600


def test_process_listening_on_port_is_found_when_permitted(monkeypatch):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        assert ports.find_listening_process(port).pid == os.getpid()
        assert not ports.is_free(port)
        assert ports.is_free(ports.next_free_port(port))
    assert ports.find_listening_process(port) is None

    def refuse(kind):
        raise ports.psutil.AccessDenied

    monkeypatch.setattr(ports.psutil, "net_connections", refuse)
    assert ports.find_listening_process(port) is None


# Logs


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def follow(directory: Path, out: io.StringIO, *writes: str) -> None:
    (directory / "web.log").write_text("before\n")
    follower = LogFollower(directory, ["web", "worker"], out)
    for text in writes:
        with (directory / "web.log").open("a") as log:
            log.write(text)
        follower._show_new_lines()


def test_only_new_complete_log_lines_are_shown_with_process_name(tmp_path):
    follow(tmp_path, out := io.StringIO(), "one\ntw", "o\n")
    assert out.getvalue() == "web    | one\nweb    | two\n"


def test_celerys_advice_to_press_ctrl_c_again_is_not_shown(tmp_path):
    advice = "\nworker: Hitting Ctrl+C again will terminate all running tasks!\n"
    follow(tmp_path, out := io.StringIO(), advice, "Task failed\n")
    assert out.getvalue() == "web    | Task failed\n"


def test_truncated_log_is_followed_from_start(tmp_path):
    out = io.StringIO()
    (tmp_path / "web.log").write_text("a long first line\n")
    follower = LogFollower(tmp_path, ["web"], out)
    (tmp_path / "web.log").write_text("new\n")
    follower._show_new_lines()
    assert out.getvalue() == "web | new\n"


def test_process_names_are_colored_on_terminal(tmp_path):
    follow(tmp_path, out := Terminal(), "one\n")
    assert out.getvalue() == "\033[36mweb    |\033[0m one\n"


# MLflow


def test_mlflow_is_started_only_when_installed(layout, tmp_path, monkeypatch):
    monkeypatch.delenv("MLFLOW_PYTHON", raising=False)
    assert mlflow.find_mlflow_python(tmp_path / "nothing") is None
    monkeypatch.setenv("MLFLOW_PYTHON", str(tmp_path / "nothing"))
    without_mlflow = Installation(layout, {}, 8123)
    assert without_mlflow.mlflow is None
    assert "mlflow" not in {
        program.name for program in programs.get_application_programs(without_mlflow)
    }
    monkeypatch.setenv("MLFLOW_PYTHON", sys.executable)
    with_mlflow = Installation(layout, {}, 8123)
    (program,) = [
        program
        for program in programs.get_application_programs(with_mlflow)
        if program.name == "mlflow"
    ]
    assert program.command[:4] == [sys.executable, "-m", "mlflow", "server"]
    assert with_mlflow.variables["MLFLOW_TRACKING_URI"] == with_mlflow.mlflow.url
    external = Installation(layout, {"MLFLOW_TRACKING_URI": "https://mlflow.example"}, 8123)
    assert external.mlflow is None


def test_mlflow_webhook_secret_and_key_persist(layout, monkeypatch):
    monkeypatch.setenv("MLFLOW_PYTHON", sys.executable)
    first = Installation(layout, {}, 8123)
    first.write()
    (secret,) = layout.mlflow_secrets.iterdir()
    text = secret.read_text()
    second = Installation(layout, {}, 8123)
    second.write()
    assert (secret.read_text(), second.mlflow.webhook_key) == (text, first.mlflow.webhook_key)


def test_schema_files_include_migrations_of_every_app():
    migrations = [*ROOT.glob("*/migrations/0*.py"), *ROOT.glob("*/*/migrations/0*.py")]
    assert len(migrations) > 1
    assert set(migrations) <= set(preparation.list_schema_files())


def test_demo_training_script_does_not_shadow_standard_library(layout, tmp_path):
    (tmp_path / "mlflow.py").write_text("import calendar\ncalendar.timegm\nraise SystemExit")
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nPYTHONPATH={tmp_path} exec {sys.executable} "$@"\n')
    python.chmod(0o700)
    layout.mlflow.mkdir()
    server = mlflow.MlflowServer(python, layout.mlflow, 0, "")
    DemoModelSetup(server, layout, {}, print)._train()
