"""The model tutorial's text, and the MLflow server and Python environment that it requires."""

import os
import socket
import subprocess
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx

from tests.journeys.team import sign_in_first
from tests.support.manual_reader import DOCS
from tests.support.wait import wait_for

PYTHON = os.environ.get("MLFLOW_PYTHON", "")


@contextmanager
def run_mlflow(directory: Path):
    """Start a server with the default stores, as the tutorial does, and return its URL."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    url = f"http://127.0.0.1:{port}"
    command = [PYTHON, "-m", "mlflow", "server", "--port", str(port), "--workers", "1"]
    variables = {
        "PATH": os.environ["PATH"],
        "MLFLOW_DISABLE_TELEMETRY": "true",
        "MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false",
    }

    def is_ready():
        with suppress(httpx.TransportError):
            return httpx.get(f"{url}/health", trust_env=False).is_success
        return False

    with subprocess.Popen(command, cwd=directory, env=variables) as server:
        try:
            wait_for(is_ready, seconds=180, every=0.5)
            yield url
        finally:
            server.terminate()


def read_tutorial(mlflow: str, start: str, end: str) -> str:
    """Return the text between two headings, for the MLflow server at this URL."""
    text = (DOCS / "guides/model-tutorial.md").read_text().replace("http://127.0.0.1:5000", mlflow)
    text = text.replace("2030-12-31", f"{time.gmtime().tm_year + 1}-12-31")
    return text[text.index(f"## {start}\n") : text.index(f"## {end}\n")]


def create_users(reader, mlflow: str) -> None:
    """Open the terminal in MLflow's Python environment, and create Alice, Dana and Viktor."""
    reader.environment["PATH"] = f"{Path(PYTHON).parent}:{reader.environment['PATH']}"
    reader.environment["MLFLOW_DISABLE_TELEMETRY"] = "true"
    reader.follow(read_tutorial(mlflow, "Create the users", "Set up the project"))
    for name in ("dana", "viktor"):
        sign_in_first(reader, name)
