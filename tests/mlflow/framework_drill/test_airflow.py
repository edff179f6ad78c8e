"""Real Airflow 3 runs a retraining that Gatehouse triggers, and the new version completes the request."""

import json
import os
import secrets
import shutil
import signal
import subprocess
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest
import requests

from catalog.secrets.actions import set_secret
from devkit.launcher.ports import free_port
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from tests import factories
from tests.mlflow.framework_drill.conftest import PROGRAMS, find_python
from tests.models_registry.retraining_scenario import RetrainingScenario, reload_request
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.support.suites import DRILL_ONLY
from tests.support.wait import wait_for

pytestmark = [*DRILL_ONLY, pytest.mark.slow, pytest.mark.timeout(900)]

NAME = "digits-retrained"
PASSWORD = secrets.token_hex()


@contextmanager
def run_service(command, environment, log):
    with log.open("wb") as output:
        process = subprocess.Popen(
            command, env=environment, stdout=output, stderr=output, start_new_session=True
        )
    try:
        yield
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def is_healthy(url):
    with suppress(requests.RequestException):
        health = requests.get(f"{url}/api/v2/monitor/health", timeout=5).json()
        return health["scheduler"]["status"] == "healthy"
    return False


@pytest.fixture
def airflow(request, tmp_path):
    """Start an API server and a scheduler on loopback, and return the server's URL."""
    program = Path(find_python("AIRFLOW_PYTHON", "apache-airflow 3")).with_name("airflow")
    mlflow, port = request.getfixturevalue("real_mlflow"), free_port()
    url, passwords = f"http://127.0.0.1:{port}", tmp_path / "passwords.json"
    passwords.write_text(json.dumps({"gatehouse": PASSWORD}))
    (tmp_path / "dags").mkdir()
    shutil.copy(PROGRAMS / "dag.py", tmp_path / "dags")
    environment = mlflow.build_client_environment(os.environ) | {
        "TRAIN_PYTHON": str(mlflow.python),
        "TRAIN_SCRIPT": str(PROGRAMS / "retrain.py"),
        "AIRFLOW_HOME": str(tmp_path),
        "AIRFLOW__API__BASE_URL": url,
        "AIRFLOW__API_AUTH__JWT_SECRET": secrets.token_hex(),
        "AIRFLOW__CORE__LOAD_EXAMPLES": "false",
        "AIRFLOW__CORE__PARALLELISM": "1",
        "AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_USERS": "gatehouse:user",
        "AIRFLOW__CORE__SIMPLE_AUTH_MANAGER_PASSWORDS_FILE": str(passwords),
        "SCARF_ANALYTICS": "false",
    }
    for command in (["db", "migrate"], ["dags", "reserialize"]):
        subprocess.run([program, *command], env=environment, cwd=tmp_path, check=True)
    services = (
        ["api-server", "--host", "127.0.0.1", "--port", str(port), "--workers", "1"],
        ["scheduler", "--skip-serve-logs"],
    )
    with ExitStack() as stack:
        for command in services:
            log = tmp_path / f"{command[0]}.log"
            stack.enter_context(run_service([program, *command], environment, log))
        wait_for(lambda: is_healthy(url), 240, every=1)
        yield url


def test_retraining_runs_to_its_end(db, airflow, anna):
    anna.model(NAME)
    register_trained_version(anna, NAME)
    mlflow, admin = RegistryScenario.make(anna.url, name_pattern=NAME), factories.admin()
    mlflow.sync()
    login = f"gatehouse:{PASSWORD}"
    set_secret(mlflow.project, name="airflow", value=login, hosts=["127.0.0.1"], by=admin)
    spec = TriggerSpec(
        kind="airflow", address=f"{airflow}/api/v2/dags/train_credit", secret="airflow"
    )
    model = mlflow.model(NAME)
    retraining = RetrainingScenario(
        model, None, create_trigger(mlflow.project, model, spec, by=admin)
    )

    request = retraining.start_run()
    assert request.state == "triggered", request.sentence

    def has_succeeded():
        current = retraining.process(request)
        assert current.state != "failed", current.sentence
        return "succeeded in Airflow" in current.sentence

    wait_for(has_succeeded, 300, every=2)
    mlflow.sync()
    request = reload_request(request)
    assert (request.state, request.version) == ("returned", mlflow.version(NAME, 2))
    assert request.version.artifact_version_id
    assert mlflow.findings == []
