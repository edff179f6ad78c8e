"""The four DORA metrics and wait times, computed from deployments and the audit log."""

from datetime import timedelta

import pytest
from django.test import Client
from django.utils import timezone

from assurance.dora_metrics import pages
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.models import ArtifactVersion, Role
from deployments.live_state.rollback import roll_back
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client

PATH = "/api/v1/delivery/"


@pytest.fixture
def delivered(payments, api):
    """Deploy two changes and roll back the second."""
    for _ in range(2):
        assert run(payments.request()).state == "succeeded"
    rollback = roll_back(payments.staging, reason="It fails.", by=factories.person("priya"))
    assert run(payments.complete_dry_run(rollback.number)).state == "succeeded"
    ArtifactVersion.objects.update(registered_at=timezone.now() - timedelta(hours=5))
    return payments


def test_dora_metrics_are_computed(delivered):
    vera = create_api_client(factories.person("vera"))
    body = vera.get(PATH, {"project": "payments"}).json()
    assert body["all"] == body["software"]
    assert body["models"]["deployments"] == 0
    totals = body["all"]
    assert (totals["deployments"], totals["failure_rate"]) == (2, 0.5)
    assert totals["lead_seconds"] == pytest.approx(5 * 3600, abs=60)
    assert 0 <= totals["restore_seconds"] < 120
    assert totals["waited"]["machines"] > 0
    assert vera.get(PATH, {"tier": "production"}).json()["all"]["deployments"] == 0
    browser = Client()
    browser.force_login(factories.person("vera"))
    assert ">50%<" in browser.get("/delivery/?tier=").content.decode()
    metrics = Client().get("/metrics").content.decode()
    assert 'gatehouse_deployments{state="succeeded"} 3' in metrics


def test_team_filter_selects_projects_where_team_has_a_role(delivered, client):
    admin, role = factories.admin(), Role.objects.get(slug="developer")
    client.force_login(admin)
    for project, deployments in ((delivered.project, 2), (factories.project("ledger"), 0)):
        team = create_team(slug=project.slug, name=project.name, by=admin)
        grant_membership(project, role=role, team=team, by=admin)
        params = {"team": team.slug}
        assert (
            create_api_client(admin).get(PATH, params).json()["all"]["deployments"] == deployments
        )
        rows = client.get("/delivery/", {**params, "tier": ""}).context["of_projects"]
        assert [cells[2][0] for _, cells in rows] == (["50%"] if deployments else [])
    assert create_api_client(admin).get(PATH, {"team": "nobody"}).status_code == 404


def test_project_table_is_sorted_by_the_selected_column(delivered, client):
    client.force_login(factories.admin())
    headers = client.get("/delivery/", {"tier": ""}).context["project_headers"]
    for header in headers:
        context = client.get(header.url.partition("#")[0]).context
        assert [each.label for each in context["project_headers"] if each.direction] == [
            header.label
        ]
        assert len(context["of_projects"]) == 1


def test_inaccessible_projects_are_not_counted(delivered):
    olga = create_api_client(factories.person("olga"))
    assert olga.get(PATH).json()["all"]["deployments"] == 0
    assert olga.get(PATH, {"project": "payments"}).status_code == 404


@pytest.mark.parametrize(
    "params",
    [
        {"from": "yesterday"},
        {"tier": "moon"},
        {"from": "2030-01-01", "to": "2029-01-01"},
        {"to": "0001-01-02"},
    ],
)
def test_invalid_filter_is_rejected(db, params):
    assert create_api_client(factories.admin()).get(PATH, params).status_code == 400


def test_project_table_has_pages(delivered, client, monkeypatch):
    monkeypatch.setattr(pages, "PAGE_SIZE", 1)
    first_request = ChangeRequest.objects.earliest("pk")
    ledger = factories.project("ledger")
    environment = ledger.environments.earliest("position")
    ChangeRequest.objects.filter(pk=first_request.pk).update(
        project=ledger, environment=environment
    )
    first_request.deployments.update(environment=environment)
    client.force_login(factories.admin())
    first = client.get("/delivery/", {"tier": ""}).context
    second = client.get(first["next_projects_url"].partition("#")[0]).context
    assert len({name for page in (first, second) for name, _ in page["of_projects"]}) == 2
    assert not second["next_projects_url"]
    assert all("page=" not in header.url for header in second["project_headers"])
