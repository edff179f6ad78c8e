"""The manual's model tutorial, with a real MLflow server and scikit-learn."""

import os
import re
import socket
import subprocess
import time
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from tests.journeys.team import sign_in_first
from tests.support.manual_reader import DOCS
from tests.support.wait import wait_for

PYTHON = os.environ.get("MLFLOW_PYTHON", "")
pytestmark = pytest.mark.skipif(
    not PYTHON, reason="Needs a real MLflow server:  make test-journeys"
)
MAX_PAGE_HEIGHT = 1800
TRUE_EXCEPTIONS = {"models-monitored", "policies-activated-by-others"}
"""The tutorial adds no monitoring, and Alice activates the policies that she wrote."""


@pytest.fixture
def mlflow(tmp_path):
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

    with subprocess.Popen(command, cwd=tmp_path, env=variables) as server:
        try:
            wait_for(is_ready, seconds=180, every=0.5)
            yield url
        finally:
            server.terminate()


def wait_for_status(mlflow, number, status):
    def get_tags():
        response = httpx.get(
            f"{mlflow}/api/2.0/mlflow/model-versions/get",
            params={"name": "Credit Risk", "version": number},
            trust_env=False,
        ).json()
        return {tag["key"]: tag["value"] for tag in response["model_version"].get("tags", [])}

    wait_for(lambda: get_tags().get("gatehouse") == status, seconds=90, every=0.5)
    return get_tags()["gatehouse.url"]


def test_weak_model_is_blocked_and_good_model_reaches_production(mlflow, reader):
    reader.environment["PATH"] = f"{Path(PYTHON).parent}:{os.environ['PATH']}"
    reader.environment["MLFLOW_DISABLE_TELEMETRY"] = "true"
    text = (DOCS / "guides/model-tutorial.md").read_text().replace("http://127.0.0.1:5000", mlflow)
    text = text.replace("2030-12-31", f"{time.gmtime().tm_year + 1}-12-31")
    users, request, approval = re.split(r"## (?:Set up the project|Approve)\n", text)

    reader.follow(users)
    for name in ("dana", "viktor"):
        sign_in_first(reader, name)
    reader.follow(request)
    shown = reader.page.get_by_role("row", name="accuracy_score").first.inner_text()
    wait_for_status(mlflow, 1, "blocked (staging)")
    wait_for_status(mlflow, 2, "awaiting approval (production); deployed (staging)")
    reader.follow(approval)

    accuracy = re.search(r"Accuracy: (\S+)", reader.output)[1]
    assert accuracy in shown.split()
    for number, status in ((1, "blocked (staging)"), (2, "deployed (production, staging)")):
        reader.open(wait_for_status(mlflow, number, status))
        reader.expect_text(f"Credit Risk {number}")
        assert reader.page.get_by_role("rowheader", name="roc_auc").count() == 1
        assert reader.page.evaluate("document.documentElement.scrollHeight") <= MAX_PAGE_HEIGHT

    reader.sign_in("alice")
    report = reader.page.request.get(
        f"http://localhost:{reader.port}/api/v1/audit/controls/"
    ).json()
    [controls] = [row["controls"] for row in report if row["framework"] == "sr-26-2"]
    checks = {check["name"]: check for control in controls for check in control["checks"]}
    exceptions = {name: check["shown"] for name, check in checks.items() if check["exceptions"]}
    assert set(exceptions) == TRUE_EXCEPTIONS, exceptions
    assert checks["models-measured"]["standing"] == checks["models-validated"]["standing"] == "met"
