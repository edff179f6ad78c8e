"""Fixtures for the MLflow server under test: a real one in `make test-mlflow`, otherwise a fake."""

import os
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

from devkit.launcher.mlflow import MlflowServer, generate_webhook_key
from devkit.launcher.ports import free_port
from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter

PYTHON = os.environ.get("MLFLOW_PYTHON", "")
START_SECONDS = 180


@pytest.fixture(scope="session")
def real_mlflow(tmp_path_factory):
    """Start a real MLflow server on loopback with a SQLite store."""
    if not PYTHON:
        pytest.skip("Needs a real MLflow server:  make test-mlflow")
    with serve_mlflow(tmp_path_factory.mktemp("mlflow")) as server:
        yield server


@contextmanager
def serve_mlflow(home, *options, **variables):
    """Run a server with further command-line options and environment variables."""
    server = MlflowServer(Path(PYTHON), home, free_port(), generate_webhook_key())
    with (home / "log").open("wb") as log:
        process = subprocess.Popen(
            [*server.command(), *options],
            env={**server.build_client_environment(os.environ), **variables},
            stdout=log,
            stderr=log,
            cwd=home,
        )
    try:
        deadline = time.monotonic() + START_SECONDS
        while not server.is_ready():
            assert process.poll() is None, (home / "log").read_text()
            assert time.monotonic() < deadline, "MLflow did not start in time."
            time.sleep(0.2)
        yield server
    finally:
        process.terminate()
        process.wait(30)


@pytest.fixture(scope="session")
def tracking_url(request):
    """Return the URL of the server under test."""
    if PYTHON:
        yield request.getfixturevalue("real_mlflow").url
        return
    fake_mlflow = FakeMlflow()
    yield fake_mlflow.url
    fake_mlflow.stop()


@pytest.fixture
def anna(tracking_url):
    writer = MlflowWriter(tracking_url)
    yield writer
    writer.close()


@pytest.fixture
def registry(tracking_url, settings):
    """Return Gatehouse's MLflow client for the server under test."""
    from models_registry.clients.registries.mlflow.client import connect  # noqa: PLC0415 -- needs Django

    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    return connect(tracking_url, "")
