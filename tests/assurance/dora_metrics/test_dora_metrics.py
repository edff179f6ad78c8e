"""The four measures of delivery, and where the time went, as the deployments and the log have it."""

from datetime import timedelta

import pytest
from django.test import Client
from django.utils import timezone

from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.models import ArtifactVersion, Role
from deployments.live_state.rollback import roll_back
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import client_of

PATH = "/api/v1/delivery/"


@pytest.fixture
def delivered(payments, api):
    """Two changes arrived, the second was rolled back, a third failed."""
    for _ in range(2):
        assert run(payments.request()).state == "succeeded"
    opened = roll_back(payments.staging, reason="It fails.", by=factories.person("priya"))
    assert run(payments.looked_at(opened.number)).state == "succeeded"
    ArtifactVersion.objects.update(registered_at=timezone.now() - timedelta(hours=5))
    return payments


def test_the_four_measures_are_counted(delivered):
    vera = client_of(factories.person("vera"))
    said = vera.get(PATH, {"project": "payments"}).json()
    assert said["all"] == said["software"]
    assert said["models"]["deployments"] == 0
    measures = said["all"]
    assert (measures["deployments"], measures["failure_rate"]) == (2, 0.5)
    assert measures["lead_seconds"] == pytest.approx(5 * 3600, abs=60)
    assert 0 <= measures["restore_seconds"] < 120
    assert measures["waited"]["machines"] > 0
    assert vera.get(PATH, {"tier": "production"}).json()["all"]["deployments"] == 0
    browser = Client()
    browser.force_login(factories.person("vera"))
    assert "50 %" in browser.get("/delivery/").content.decode()
    metrics = Client().get("/metrics").content.decode()
    assert 'gatehouse_deployments{state="succeeded"} 3' in metrics


def test_a_team_is_measured_by_the_projects_in_which_it_has_a_role(delivered, client):
    admin, role = factories.admin(), Role.objects.get(slug="developer")
    client.force_login(admin)
    for project, arrived in ((delivered.project, 2), (factories.project("ledger"), 0)):
        team = create_team(slug=project.slug, name=project.name, by=admin)
        grant_membership(project, role=role, team=team, by=admin)
        asked = {"team": team.slug}
        assert client_of(admin).get(PATH, asked).json()["all"]["deployments"] == arrived
        rows = client.get("/delivery/", asked).context["of_projects"]
        assert [row["failures"] for _, row in rows] == (["50 %"] if arrived else [])
    assert client_of(admin).get(PATH, {"team": "nobody"}).status_code == 404


def test_others_projects_are_not_counted(delivered):
    olga = client_of(factories.person("olga"))
    assert olga.get(PATH).json()["all"]["deployments"] == 0
    assert olga.get(PATH, {"project": "payments"}).status_code == 404


@pytest.mark.parametrize(
    "asked", [{"from": "yesterday"}, {"tier": "moon"}, {"from": "2030-01-01", "to": "2029-01-01"}]
)
def test_a_time_that_is_none_is_refused(db, asked):
    assert client_of(factories.admin()).get(PATH, asked).status_code == 400
