"""The model tutorial's text, and the MLflow server and Python environment that it requires."""

import os
import socket
import subprocess
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx

from tests.journeys.team import copy_links, create_first_account, sign_in_first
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
    return text[text.index(f"## {start}\n") : text.index(f"## {end}\n")]


def use_mlflow_python(reader) -> None:
    """Open the next terminal in MLflow's Python environment, under Dana's system username."""
    # The terminal's `gatehouse` is a shell function, which a training script cannot call.
    command = reader.directory / "bin/gatehouse"
    command.parent.mkdir(exist_ok=True)
    command.write_text(f'#!/bin/sh\n{reader.command} "$@"\n')
    command.chmod(0o755)
    folders = (Path(PYTHON).parent, command.parent, reader.environment["PATH"])
    reader.environment["PATH"] = ":".join(map(str, folders))
    reader.environment |= {"MLFLOW_DISABLE_TELEMETRY": "true", "LOGNAME": "dkim"}


def finish_wizard(reader, mlflow: str) -> dict[str, str]:
    """Follow the steps after the destination, and return the invitation links."""
    reader.follow(read_tutorial(mlflow, "Add the policy and the team", "Describe the model"))
    links = copy_links(reader, "dana", "rita")
    reader.follow(read_tutorial(mlflow, "Describe the model", "Approve"))
    return links


def create_users(reader) -> None:
    """Create Alice, Viktor, and Dana with her MLflow username."""
    use_mlflow_python(reader)
    create_first_account(reader)
    for name in ("viktor", "dana"):
        reader.follow(f"""
            Open <http://localhost:8123/people/>, and select **New user**. Enter `{name}` in **Username**,
            enter `{name.title()}` in **Full name**, enter `{name}@example.com` in **Email**,
            enter `only for the first sign-in` in **Initial password**, and select **Create user**.
        """)
    reader.follow("""
        Choose `Model registry username` in **Identity type**,
        enter `dana` in **Email address or username**, and select **Add identity**.
    """)
    for name in ("dana", "viktor"):
        sign_in_first(reader, name)
