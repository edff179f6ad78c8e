"""Compliance pages and API endpoints: permissions, filters and links."""

import pytest
from django.test import Client
from django.urls import reverse

from releases.models import GateResult
from tests import factories
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.django_db

URL = "/api/v1/audit/controls/"


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world


def client_for(username):
    client = Client()
    client.force_login(factories.admin() if username == "admin" else factories.person(username))
    return client


PAGES = [reverse("audit:compliance"), reverse("audit:control", args=["soc2", "CC8.1"])]


@pytest.mark.parametrize("page", PAGES, ids=["all", "one"])
@pytest.mark.parametrize("username", ["tom", "olga"])
def test_pages_return_404_without_audit_permission(world, page, username):
    assert client_for(username).get(page).status_code == 404


@pytest.mark.parametrize("page", PAGES, ids=["all", "one"])
def test_pages_require_sign_in(world, page):
    assert Client().get(page).status_code == 302


@pytest.mark.parametrize("username", ["audrey", "admin"])
def test_auditor_sees_controls_of_each_framework(world, username):
    world.deployed()
    html = (
        client_for(username)
        .get(reverse("audit:compliance"), {"framework": "iso27001"})
        .content.decode()
    )
    assert "A.8.32" in html
    assert "Change management" in html
    assert "Not covered" in client_for(username).get(reverse("audit:compliance")).content.decode()


def test_exception_links_to_its_record(world):
    change = world.deployed()
    GateResult.objects.filter(change_request=change).update(outcome="fail")
    html = client_for("audrey").get(PAGES[1]).content.decode()
    assert reverse("portal:change-request", args=[change.number]) in html
    assert "A gate did not pass: " in html


def test_control_page_links_to_prefilled_pack_form(world):
    params = {"project": "payments", "since": "2026-01-01"}
    html = client_for("audrey").get(PAGES[1], params).content.decode()
    link = (
        f"{reverse('audit:packs')}?control=soc2%2FCC8.1&amp;project=payments&amp;since=2026-01-01"
    )
    assert link in html
    form = client_for("audrey").get(link.replace("&amp;", "&")).content.decode()
    assert 'value="soc2/CC8.1" selected' in form


@pytest.mark.parametrize(
    ("params", "message"),
    [
        ({"project": "lending"}, "Select a valid choice"),
        ({"environment": "staging"}, "Select a project to filter by environment"),
        (
            {"project": "payments", "since": "2026-02-02", "until": "2026-01-01"},
            "must be after its start",
        ),
        ({"since": "tomorrow"}, "Enter a valid date"),
        ({"until": "9999-12-31"}, "This date is out of range"),
    ],
    ids=["foreign", "bare", "backwards", "words", "last"],
)
@pytest.mark.parametrize("page", PAGES, ids=["all", "one"])
def test_invalid_filter_shows_error(world, page, params, message):
    response = client_for("audrey").get(page, params)
    assert response.status_code == 422
    assert message in response.content.decode()


@pytest.mark.parametrize("name", ["soc2/CC99", "nowhere/CC8.1"])
def test_unknown_control_returns_404(world, name):
    assert client_for("audrey").get(f"{reverse('audit:compliance')}{name}/").status_code == 404
    assert create_api_client(world.audrey).get(f"{URL}{name}/").status_code == 404


@pytest.mark.slow
def test_query_count_does_not_grow_with_changes(world, django_assert_max_num_queries):
    client = client_for("audrey")
    client.get(PAGES[0])
    for _ in range(2):
        world.deployed()
        with django_assert_max_num_queries(15):
            client.get(PAGES[0])


# API


def test_api_returns_control_results(world):
    world.deployed()
    response = create_api_client(world.audrey).get(URL, {"project": "payments"})
    assert response.status_code == 200
    by_name = {
        item["name"]: item for framework in response.json() for item in framework["controls"]
    }
    assert by_name["soc2/CC6.4"]["standing"] == "not_covered"
    checks = {item["name"]: item for item in by_name["soc2/CC8.1"]["checks"]}
    assert checks["approved-before-deployment"]["cases"] == 1
    detail = (
        create_api_client(world.audrey).get(f"{URL}soc2/CC8.1/", {"project": "payments"}).json()
    )
    assert [item["name"] for item in detail["checks"]] == list(checks)


def test_api_returns_403_without_audit_permission(world):
    for url in (URL, f"{URL}soc2/CC8.1/"):
        response = create_api_client(world.tom).get(url)
        assert response.status_code == 403
        assert "You do not have permission to read the audit log" in response.json()["detail"]


@pytest.mark.parametrize(
    "params",
    [{"project": "lending"}, {"environment": "staging"}, {"since": "x"}],
    ids=["foreign", "bare", "words"],
)
def test_api_rejects_invalid_filter(world, params):
    assert create_api_client(world.audrey).get(URL, params).status_code == 400
