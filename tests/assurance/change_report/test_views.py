"""The change report's page, CSV file and API."""

from datetime import date

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from assurance.change_report.pages import PAGE_SIZE, get_periods
from assurance.change_report.rows import BATCH_SIZE
from assurance.csv_text import format_csv_row
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.erase_user import erase_user
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_global_permissions import set_global_permissions
from deployments.models import Deployment
from models_registry.models import Finding
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from tests import factories
from tests.assurance.change_report.report import API, PAGE, api_client, read_csv
from tests.releases.team import Team
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    team = Team(roles=[("aud", "auditor")])
    team.ship(team.request(team.build("ben")))
    return team


def add_drift(project, count=1):
    production = project.environments.get(name="production")
    Finding.objects.bulk_create(
        Finding(
            project=project, environment=production, kind="changed_by_hand", place=f"web-{index}"
        )
        for index in range(count)
    )


def test_page_opens_on_last_months_production_changes(team):
    browser = team.browser(team.aud)
    assert f'href="{PAGE}"' in browser.get("/audit/").text
    assert "No changes recorded" in browser.get(PAGE).text

    last_day = get_periods(timezone.localdate())["Last month"]["until"]
    Deployment.objects.update(started_at=f"{last_day}T23:59:59Z")

    page = browser.get(PAGE)
    assert team.ben.display_name in page.text
    assert len(read_csv(browser.get(page.context["export_url"]))) == 1


def test_periods_at_the_start_of_a_year():
    periods = get_periods(date(2027, 1, 31))
    assert periods["Last month"] == {"since": "2026-12-01", "until": "2026-12-31"}
    assert periods["Last quarter"] == {"since": "2026-10-01", "until": "2026-12-31"}


def test_report_is_limited_to_audited_projects(team):
    add_drift(factories.project("billing"))
    auditor, admin = api_client(team.aud), api_client(team.admin)

    assert "billing" not in auditor.get(API).text
    assert b"billing" not in auditor.get(f"{API}csv/").getvalue()
    assert "billing" not in team.browser(team.aud).get(f"{PAGE}?tier=").text
    assert auditor.get(f"{API}?project=orders,billing").status_code == 404
    assert api_client(factories.person("zoe")).get(API).status_code == 403
    for query, count in [
        ("", 2),
        ("billing", 1),
        ("orders,billing", 2),
        ("orders&project=billing", 2),
    ]:
        assert len(admin.get(f"{API}?project={query}").json()["results"]) == count
    for query in ("tier=prod", "since=June", "since=2027-01-02&until=2027-01-01", "project=%00"):
        assert auditor.get(f"{API}?{query}").status_code == 400
        assert team.browser(team.aud).get(f"{PAGE}?{query}").status_code == 422


def test_pages_and_batches_lose_no_row_with_the_same_time(team):
    add_drift(team.project, BATCH_SIZE + 5)
    Finding.objects.update(found_at=Deployment.objects.get().started_at)
    client, browser = api_client(team.aud), team.browser(team.aud)

    first = client.get(f"{API}?page_size=200").json()
    second = client.get(first["next"]).json()
    findings = [str(row["finding"] or "") for row in first["results"] + second["results"]]

    assert len(set(findings)) == BATCH_SIZE + 6
    assert client.get(second["previous"]).json()["results"] == first["results"]
    lines = read_csv(client.get(f"{API}csv/?tier=production", headers={"Accept": "text/csv"}))
    assert [line["finding"] for line in lines[:-1]] == findings
    assert lines[-1]["kind"] == "not_watched"
    page = browser.get(f"{PAGE}?tier=").context
    older = browser.get(page["older_url"]).context
    assert str(older["rows"][0].finding or "") == findings[PAGE_SIZE]
    assert browser.get(older["newer_url"]).context["rows"] == page["rows"]


def test_user_text_stays_text_and_queries_are_constant(team):
    browser = team.browser(team.aud)
    browser.get(f"{PAGE}?tier=")
    with CaptureQueriesContext(connection) as queries:
        browser.get(f"{PAGE}?tier=")
    count = len(queries)
    ids = [team.build("ben").pk]
    release = create_release(team.project, version="1.10", artifact_versions=ids, by=team.ci)
    team.ship(submit(release, team.production, reason='=1+1,"<b>"', ticket="@A1", by=team.ci))

    with CaptureQueriesContext(connection) as queries:
        assert "&lt;b&gt;" in browser.get(f"{PAGE}?tier=").text
    assert len(queries) == count <= 8
    line = read_csv(browser.get(f"{PAGE}export.csv?tier="))[0]
    assert (line["reason"], line["tickets"], line["version"]) == ('\'=1+1,"<b>"', "'@A1", "'1.10")
    assert format_csv_row(["a;=1", "b\t=1"]) == '"a;=1","b\t=1"\r\n'


def test_erased_person_appears_under_a_pseudonym():
    team = Team(protected=False, roles=[("tom", "developer")])
    team.ship(team.request(team.build("tom"), reason="Written by Becker.", by=team.tom))
    request = team.request(team.build("ben"))
    team.approve(request, team.tom)
    team.ship(request)
    client = api_client(team.admin)
    assert client.get(API).text.count("Becker") == 4
    officer = set_global_permissions(team.cai, permissions=["manage_privacy"], by=team.admin)

    erasure = request_erasure(team.tom, basis="not_needed", by=officer)
    confirm_erasure(erasure.pk, by=team.admin)
    erase_user(erasure.pk)

    response = client.get(API)
    assert "Becker" not in response.text
    assert team.tom.pseudonym in response.text
    assert [row["independent"] for row in response.json()["results"]] == ["yes", "yes"]
