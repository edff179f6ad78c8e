"""The manual's model tutorial, with a real MLflow server and scikit-learn."""

import re

import httpx
import pytest

from tests.journeys.model_tutorial import (
    PYTHON,
    finish_wizard,
    read_tutorial,
    run_mlflow,
    use_mlflow_python,
)
from tests.journeys.team import accept_invitation
from tests.support.wait import wait_for

pytestmark = pytest.mark.skipif(
    not PYTHON, reason="Needs a real MLflow server:  make test-journeys"
)
MAX_PAGE_HEIGHT = 1800


@pytest.fixture
def mlflow(tmp_path):
    with run_mlflow(tmp_path) as url:
        yield url


def wait_for_status(mlflow, number, status):
    def get_tags():
        response = httpx.get(
            f"{mlflow}/api/2.0/mlflow/model-versions/get",
            params={"name": "Digits", "version": number},
            trust_env=False,
        ).json()
        return {tag["key"]: tag["value"] for tag in response["model_version"].get("tags", [])}

    wait_for(lambda: get_tags().get("gatehouse") == status, seconds=180, every=0.5)
    return get_tags()["gatehouse.url"]


def test_weak_model_is_blocked_and_good_model_reaches_production(mlflow, reader):
    use_mlflow_python(reader)
    reader.follow(read_tutorial(mlflow, "Train a model", "Add the policy and the team"))
    links = finish_wizard(reader, mlflow)
    training_line = reader.page.get_by_role("region", name="model step's code").inner_text()
    for name, link in links.items():
        accept_invitation(reader, name, link)
    wait_for_status(mlflow, 1, "awaiting approval (production)")
    reader.follow(read_tutorial(mlflow, "Approve", "Vouch for new versions"))
    accuracy = re.search(r"Accuracy: (\S+)", reader.output)[1]
    assert accuracy in reader.page.inner_text("main").split()

    reader.follow(read_tutorial(mlflow, "Vouch for new versions", "Review a failed gate"))
    assert training_line in (reader.directory / "train.py").read_text()
    wait_for_status(mlflow, 3, "blocked (production)")
    reader.follow(read_tutorial(mlflow, "Review a failed gate", "Next steps"))
    reader.expect_text("postcodes-production v3 is now active")
    for number, status in ((2, "deployed (production)"), (3, "blocked (production)")):
        reader.open(wait_for_status(mlflow, number, status))
        reader.expect_text(f"Digits {number}")
        assert reader.page.get_by_role("rowheader", name="accuracy").count() == 1
        assert reader.page.evaluate("document.documentElement.scrollHeight") <= MAX_PAGE_HEIGHT

    reader.sign_in("alice")
    report = reader.page.request.get(
        f"http://localhost:{reader.port}/api/v1/audit/controls/"
    ).json()
    [controls] = [row["controls"] for row in report if row["framework"] == "sr-26-2"]
    checks = {check["name"]: check for control in controls for check in control["checks"]}
    assert checks["models-measured"]["standing"] == "met"
