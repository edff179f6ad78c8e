"""The installation and backup pages, followed with the production image."""

import json
import time
from http.client import HTTPConnection

import pytest

from tests.image.team import Team

KILLED = 137
"""The exit status of a container that did not stop within its grace period."""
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


def check_graceful_stop(installation) -> None:
    installation.run("docker compose stop")
    states = {name: row["State"] for name, row in installation.inspect_services().items()}
    assert not [name for name, state in states.items() if state["ExitCode"] == KILLED]


def restore_on_the_same_host(team, installation) -> None:
    """The backup is older than the audit log."""
    restore = installation.read_blocks("backup.md", "Docker Compose")[3]
    installation.run(restore)
    installation.wait_until_ready()
    team.resume_deployments()
    team.check_deployed("v1.0.0")
    installation.run("docker compose exec web python manage.py audit_doctor")


def restore_on_a_new_host(team, installation) -> None:
    installation.run("docker compose down --volumes\nmv secrets/shared . && rm -r secrets")
    restore = installation.read_blocks("backup.md", "Docker Compose")[2]
    installation.run(f"mkdir secrets && mv shared secrets\n{restore}")
    installation.wait_until_ready()
    team.check_deployed("v1.0.0")
    team.resume_deployments()
    team.request("v1.1.0")
    team.approve("v1.1.0")
    team.check_health()


@pytest.mark.enable_socket
@pytest.mark.timeout(1800)
def test_first_day(reader, installation):
    team = Team(reader, installation)
    team.request("v1.0.0")
    team.approve("v1.0.0")
    team.connect_mlflow()
    check_operation(reader, installation)

    back_up, export_keys = installation.read_blocks("backup.md", "Docker Compose")[:2]
    installation.run(back_up + export_keys)
    team.check_health()
    check_graceful_stop(installation)
    restore_on_the_same_host(team, installation)
    restore_on_a_new_host(team, installation)
