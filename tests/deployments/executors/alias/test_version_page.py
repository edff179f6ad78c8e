"""The status, Deploy buttons and links on a model version's page."""

import re

import pytest

from releases.actions.create_release import create_release
from releases.actions.release_version import release_version
from releases.models import ChangeRequest, Release
from tests import factories
from tests.deployments.executors.gitops.scenario import turn
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility


@pytest.fixture
def url(team, client):
    client.force_login(factories.member("dana", team.scenario.project, "data-scientist"))
    return f"/model-versions/{team.model_project.version(team.name, 2).pk}/"


def get_next_steps(response):
    return re.findall(r'btn-primary"[^>]*>\s*([^<]*?)\s*<', response.text)


def test_data_scientist_promotes_one_release(team, client, url):
    team.scenario.set_executor("alias")
    for name in ("staging", "production"):
        assert get_next_steps(client.get(url)) == [f"Deploy to {name}"]
        first, again = (client.post(f"{url}deploy/", {"environment": name}) for _ in range(2))
        request = ChangeRequest.objects.get(environment__name=name)
        assert first.url == again.url == f"/change-requests/{request.label}/"
        assert get_next_steps(client.get(url)) == [f"View {request.label}"]
        turn(team.scenario.complete_dry_run(request.number))
    assert (Release.objects.get().version, team.champion) == ("credit-risk-2", 2)
    assert "Deploy to" not in client.get(url).text


def test_rejected_deploy_creates_no_release(team, client, url):
    assert client.post(f"{url}deploy/", {"environment": "gone"}).status_code == 422
    client.force_login(factories.person("vera"))
    assert "Deploy to" not in client.get(url).text
    assert client.post(f"{url}deploy/", {"environment": "staging"}).status_code == 403
    assert not Release.objects.exists()


def test_only_a_release_of_the_version_alone_is_reused(team):
    scenario, by = team.scenario, factories.admin()
    own = scenario.create_release(team.version(1))
    bundle = [team.version(2).pk, scenario.version().pk]
    create_release(scenario.project, version="credit-risk-2", artifact_versions=bundle, by=by)
    assert release_version(team.version(1), by=by) == own
    assert release_version(team.version(2), by=by).version == "credit-risk-2_2"


def test_pages_link_to_mlflow(team, client, url, fake_mlflow):
    link = f'href="{fake_mlflow.url}/#/models/credit-risk'
    assert f'{link}/versions/2"' in client.get(url).text
    version = team.model_project.version(team.name, 2)
    run = f'href="{fake_mlflow.url}/#/experiments/{version.experiment_id}/runs/{version.run_id}"'
    assert run in client.get(f"/change-requests/{team.request(2).label}/").text
    assert (
        f'{link}"'
        in client.get(f"/models/{team.model_project.model(team.name).pk}/", follow=True).text
    )


@shows_responsibility("release_version")
def test_creator_of_a_reused_release_cannot_approve_it(team):
    scenario = team.scenario
    dana = factories.member("dana", scenario.project, "data-scientist")
    scenario.policy(
        "peer", approvals=[{"name": "peer", "roles": ["data-scientist"], "required": 1}]
    )
    release = release_version(team.version(1), by=dana)
    assert is_excluded(dana, scenario.submit(release=release, environment=scenario.production))
