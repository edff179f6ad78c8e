"""The installation and backup pages, followed with the production image."""

import json
import re
import time
from http.client import HTTPConnection

import pytest

from tests.image.installation import read_blocks
from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS, accept_invitation, set_up_project
from tests.support.wait import wait_for

RENDER = """
import io, os, tarfile
from deployments.rendering import render_chart
archive = io.BytesIO()
with tarfile.open(fileobj=archive, mode="w:gz") as chart:
    for name, text in {
        "Chart.yaml": b"{apiVersion: v2, name: app, version: 1.0.0}",
        "templates/a.yaml": b"{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Release.Name }} }}",
    }.items():
        member = tarfile.TarInfo(f"app/{name}")
        member.size = len(text)
        chart.addfile(member, io.BytesIO(text))
[rendered] = render_chart(archive.getvalue(), {}, release_name="shop", namespace="shop")
print(os.getuid(), os.access("/var/lib/gatehouse", os.W_OK), rendered["metadata"]["name"])
"""
REGISTER_MODEL = """
import mlflow
mlflow.set_tracking_uri("http://localhost:5000")
with mlflow.start_run() as run:
    mlflow.log_text("flavors: {}", "model/MLmodel")
client = mlflow.MlflowClient()
client.create_registered_model("churn")
client.create_model_version("churn", f"{run.info.artifact_uri}/model", run.info.run_id)
"""


def release(reader, installation) -> None:
    """Alice invites Bob by email, and he approves her first release."""
    repository = Repository(reader, "orders", author="alice")
    repository.commit("alice", "Add up an order", {"orders.py": ORDERS, "test_orders.py": TESTS})
    set_up_project(reader, copies_links=False)
    invitation = wait_for(lambda: installation.find_mail("bob", "nvit"), 120, every=2)
    link = re.search(r"https://\S+", invitation["text"])[0]
    assert link.startswith(installation.url)
    accept_invitation(reader, "bob", link)

    reader.run("git tag v1.0.0\nsh ~/release.sh &\n")
    wait_for(lambda: installation.find_mail("bob", "v1.0.0"), 120, every=2)
    reader.follow("""
        Select **Inbox**, select **Orders v1.0.0 → production**, and select **Approve**.
        The page shows **v1.0.0 is deployed to production**.

        ```sh
        wait $!
        ```
    """)
    assert repository.read_deployments() == ["Add up an order"]


def connect_mlflow(reader, installation) -> None:
    installation.run(
        "curl --silent --retry 60 --retry-delay 3 --retry-all-errors localhost:5000/health"
    )
    installation.run("docker compose exec -T mlflow python -", stdin=REGISTER_MODEL)
    reader.follow("""
        Open <http://localhost:8123/projects/orders/new-model-registry/>, and sign in as `alice`.
        Enter `bundled` in **Name**, enter `http://mlflow:5000` in **URL**,
        enter `*` in **Model name patterns**, and select **Add registry**.
    """)
    reader.open(f"{installation.url}/projects/orders/models/")
    wait_for(
        lambda: reader.page.reload() and "churn" in reader.page.inner_text("main"), 120, every=2
    )


def check_operation(reader, installation) -> None:
    page = json.loads(
        reader.page.request.get(f"{installation.url}/api/v1/change-requests/?page_size=1").text()
    )
    assert page["next"].startswith(f"{installation.url}/api/v1/")

    worker = "docker compose exec -T worker python manage.py"
    assert installation.run(f"{worker} shell -v 0", stdin=RENDER) == "10001 False shop\n"
    assert "Cannot write pack.zip" in installation.run(
        f"! {worker} build_pack --output pack.zip 2>&1"
    )
    assert not [line for line in installation.read_log("worker") if "succeeded in" in line]

    connection = HTTPConnection("127.0.0.1", 8000)
    for idle_seconds in (0, 4):  # gunicorn's default keep-alive is 2 seconds
        time.sleep(idle_seconds)
        connection.request("GET", "/livez")
        assert connection.getresponse().read()
    connection.close()


def restore_on_a_new_host(reader, installation) -> None:
    back_up, export_keys, restore = read_blocks("backup.md", "Docker Compose")
    installation.run(back_up + export_keys)
    reader.follow("Open <http://localhost:8123/system/>. It shows **All components are healthy**.")
    installation.run("docker compose down --volumes\nmv secrets/shared . && rm -r secrets")
    installation.run(f"mkdir secrets && mv shared secrets\n{restore}")
    wait_for(lambda: reader.page.request.get(f"{installation.url}/readyz").ok, 180, every=2)
    reader.follow("""
        Open <http://localhost:8123/change-requests/CR-2/>, and sign in as `bob`.
        It shows **v1.0.0 is deployed to production**.
    """)
    installation.run("docker compose exec -T web python manage.py audit_doctor")


@pytest.mark.enable_socket
def test_first_day(reader, installation):
    wait_for(lambda: reader.page.request.get(f"{installation.url}/readyz").ok, 180, every=2)
    reader.follow("Open <http://localhost:8123/>, and sign in as `alice`.")
    release(reader, installation)
    connect_mlflow(reader, installation)
    check_operation(reader, installation)
    restore_on_a_new_host(reader, installation)
