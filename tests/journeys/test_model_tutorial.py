"""The manual's model tutorial, with a real MLflow server and scikit-learn."""

import re

import httpx
import pytest

from tests.journeys.model_tutorial import PYTHON, create_users, read_tutorial, run_mlflow
from tests.support.wait import wait_for

pytestmark = pytest.mark.skipif(
    not PYTHON, reason="Needs a real MLflow server:  make test-journeys"
)
MAX_PAGE_HEIGHT = 1800
TRUE_EXCEPTIONS = {"models-monitored", "policies-activated-by-others"}
"""The tutorial adds no monitoring, and Alice activates the policies that she wrote."""


@pytest.fixture
def mlflow(tmp_path):
    with run_mlflow(tmp_path) as url:
        yield url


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
    create_users(reader, mlflow)
    reader.follow(read_tutorial(mlflow, "Set up the project", "Approve"))
    shown = reader.page.get_by_role("row", name="accuracy_score").first.inner_text()
    wait_for_status(mlflow, 1, "blocked (staging)")
    wait_for_status(mlflow, 2, "awaiting approval (production); deployed (staging)")
    reader.follow(read_tutorial(mlflow, "Approve", "Deploy to Kubernetes"))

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
