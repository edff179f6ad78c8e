"""The model tutorial from an empty installation, with its registry on each simulated service."""

import pytest

from tests.journeys.model_tutorial import read_tutorial, run_mlflow, use_mlflow_python
from tests.journeys.team import accept_invitation, copy_links
from tests.managed_mlflow.clients import read_with_makers_client
from tests.support.managed_mlflow import SERVICES, simulate
from tests.support.wait import wait_for

MODEL = "prod.postcodes.digits"
CONNECT = "Select **Set up a model from MLflow**"


@pytest.fixture(params=SERVICES)
def connection(request, tmp_path):
    with run_mlflow(tmp_path) as url, simulate(request.param, url) as connection:
        yield connection


def test_weak_model_is_blocked_and_good_model_reaches_production(connection, reader, tmp_path):
    """The training script writes to the MLflow server behind the simulation."""
    upstream = connection.server.upstream.http
    url = str(upstream.base_url)

    def read(start, end):
        return read_tutorial(url, start, end).replace("Digits", MODEL)

    def wait_for_status(number, status):
        def has_status():
            params = {"name": MODEL, "version": number}
            row = upstream.get("/api/2.0/mlflow/model-versions/get", params=params).json()
            return {"key": "gatehouse", "value": status} in row["model_version"].get("tags", [])

        wait_for(has_status, seconds=180, every=0.5)

    use_mlflow_python(reader)
    reader.follow(read("Train a model", "Choose the destination").partition(f"3. {CONNECT}")[0])
    reader.follow(f"{CONNECT}, and enter `{connection.tracking_url}` in **URL**.")
    reader.page.keyboard.press("Tab")
    reader.page.get_by_label("Custom endpoint").fill(connection.server.url)
    reader.page.locator("[name=credentials_value]").fill(connection.secret)
    reader.follow("Select **Test connection**. The page shows **The account has every privilege**.")
    reader.follow("Select **Connect MLflow**.")
    reader.follow(read("Choose the destination", "Describe the model"))
    links = copy_links(reader, "dana", "rita")
    reader.follow(read("Describe the model", "Approve"))
    for name, link in links.items():
        accept_invitation(reader, name, link)
    wait_for_status(1, "awaiting approval (production)")
    reader.follow(read("Approve", "Review a failed gate"))
    wait_for_status(3, "blocked (production)")
    wait_for_status(2, "deployed (production)")
    seen = read_with_makers_client(connection, MODEL, tmp_path / "client")
    assert seen["aliases"] == {"champion": 2}
