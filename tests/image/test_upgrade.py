"""The upgrade page, followed from the previous release's image and Compose file."""

import re

import pytest

from tests.image.team import Team

PRINT_VERSION = "grep -m 1 '^version = ' pyproject.toml | cut -d '\"' -f 2"
APPLICATION = {"web", "worker", "background", "sequencer", "signer"}


def read_running_version(installation) -> str:
    return installation.run(
        "docker compose exec -T web python manage.py shell -v 0",
        stdin="from django.conf import settings; print(settings.SPECTACULAR_SETTINGS['VERSION'])",
    )


def upgrade(installation) -> None:
    installation.run(installation.read_blocks("backup.md", "Docker Compose")[0])
    installation.run("git checkout current")
    steps = installation.read_page("upgrading.md")
    installation.run(re.search(r"\*\*Docker Compose:\*\* run `(.+?)`", steps)[1])
    installation.wait_until_ready()


@pytest.mark.enable_socket
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("installation", ["previous"], indirect=True)
def test_upgrade_keeps_data_and_a_waiting_pipeline(reader, installation):
    assert read_running_version(installation) == installation.run(PRINT_VERSION)
    team = Team(reader, installation)
    team.request("v1.0.0")
    team.approve("v1.0.0")
    team.connect_mlflow()
    team.request("v1.1.0")
    before = installation.inspect_services()

    upgrade(installation)

    after = installation.inspect_services()
    [image] = {after[name]["Image"] for name in APPLICATION}
    assert image != before["web"]["Image"]
    assert read_running_version(installation) == installation.run(PRINT_VERSION)
    team.check_deployed("v1.0.0")
    team.approve("v1.1.0")
    team.check_health()
    models = "curl --fail localhost:5000/api/2.0/mlflow/registered-models/search"
    assert "churn" in installation.run(models)

    restore_on_same_host = installation.read_blocks("backup.md", "Docker Compose")[3]
    for branch in ("current", "previous"):
        installation.run(f"git checkout {branch}\ndocker compose build")
        installation.run(restore_on_same_host)
        installation.wait_until_ready()
        assert read_running_version(installation) == installation.run(PRINT_VERSION)
        team.check_deployed("v1.0.0")
        installation.run("docker compose exec web python manage.py audit_doctor")
