"""The dashboard page and API, and the health that they share with the other pages."""

import html
import re
from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone
from playwright.sync_api import expect

from catalog.actions.create_environment import create_environment
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.models import Environment, Project, Role
from deployments.findings.transitions import close_finding, open_finding
from deployments.models import Deployment, DeploymentStep
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.models import ReleaseTrain
from models_registry.models import Finding
from portal.dashboard.layout import format_age
from portal.dashboard.views import PAGE_SIZE
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.models import Pin
from tests import factories
from tests.portal.pages.test_query_counts import count_page_queries
from tests.support.api_clients import create_api_client
from tests.support.browser import axe_violations

API = "/api/v1/dashboard/"
STAGING = "/projects/payments/environments/staging/"


def get_grid(user, **params):
    response = create_api_client(user).get(API, params)
    assert response.status_code == 200, response.content
    return response.json()


def get_cells(user):
    [row] = get_grid(user, q="payments")["results"]
    return {cell["name"]: cell for cell in row["environments"]}


def get_slugs(user, **params):
    return {row["project"] for row in get_grid(user, **params)["results"]}


def assert_health(world, expected):
    """The cell, the problems filter and the totals must agree."""
    is_problem = expected == "problem"
    assert get_cells(world.vera)["staging"]["health"] == expected
    grid = get_grid(world.vera, problems="true")
    assert len(grid["results"]) == grid["totals"]["projects_with_problems"] == is_problem


def add_finding(environment, kind="changed_by_hand", severity="high", place="api/app"):
    facts = {"artifact": "payments-api"} if kind == "changed_by_hand" else {}
    sentence = f"Something happened to {place}."
    open_finding(environment, kind, place=place, sentence=sentence, severity=severity, facts=facts)
    return Finding.objects.latest("pk")


def add_projects(count):
    admin = factories.admin()
    projects = Project.objects.bulk_create(
        Project(slug=f"s-{n:03}", name=f"Service {n:03}", risk_tier="low", created_by=admin)
        for n in range(count)
    )
    return Environment.objects.bulk_create(
        Environment(project=project, name="live", tier="production", position=1)
        for project in projects
    )


def test_cell_shows_release_pending_change_and_restrictions(world, as_):
    deployed, pending = world.deployed(), world.request()
    create_calendar_period(
        kind="freeze", name="Sale", reason="Busy.", tiers=["staging"], by=factories.admin()
    )
    lock_environment(world.production, reason="Migration.", by=world.omar)
    staging, production = get_cells(world.vera).values()
    assert staging["release"] == deployed.release.version
    assert staging["deployed_at"].endswith("Z")
    assert [change["number"] for change in staging["pending_changes"]] == [pending.number]
    assert (staging["health"], staging["drift"], staging["frozen"]) == ("unverified", None, True)
    assert (production["health"], production["frozen"]) == ("empty", False)
    assert [restriction["kind"] for restriction in production["restrictions"]] == ["lock"]
    assert get_grid(world.vera)["totals"]["pending_changes"] == 1
    page = as_("vera").get("/dashboard/").content.decode()
    for text in ("Frozen", "Locked", f"{pending.release.version} awaiting approval"):
        assert text in page
    assert "In sync" not in page


def test_failed_deployment_is_a_problem_until_the_next_success(world, as_):
    world.deployed(result="failed")
    world.request(world.release(tested=False))
    assert_health(world, "problem")
    assert "gh-tile gh-tone-bad" in as_("vera").get("/dashboard/").text
    factories.project("accounts")
    page = as_(factories.admin().username).get("/dashboard/").text
    assert page.index("/projects/payments/") < page.index("/projects/accounts/")
    world.deployed()
    assert_health(world, "unverified")


def test_unobserved_release_is_not_called_running_after_a_failure(world, as_):
    release = world.deployed().release
    world.deployed(result="failed")
    text = re.sub(r"<[^>]+>", "", as_("vera").get(STAGING).text)
    assert "Unknown state" in text
    assert f"running {release.version}" not in text


def test_unknown_state_is_a_problem_until_the_artifact_is_deployed_again(world):
    world.deployed()
    failed = Deployment.objects.get(change_request=world.deployed(result="failed"))
    DeploymentStep.objects.create(deployment=failed, position=9, verb="put_back", state="failed")
    assert_health(world, "problem")
    assert get_cells(world.priya)["production"]["promotion"] is None
    world.deployed()
    assert_health(world, "unverified")


@pytest.mark.parametrize("subject", ["release", "version"])
def test_quarantine_is_a_problem_while_the_content_is_deployed(world, subject):
    release = world.deployed().release
    content = release if subject == "release" else release.artifact_versions.get()
    add_quarantine(content, reason="Leaks data.", by=world.sofia)
    assert_health(world, "problem")
    assert get_cells(world.priya)["production"]["promotion"] is None
    world.deployed()
    assert_health(world, "unverified")


def test_only_open_severe_findings_are_problems(world):
    world.deployed()
    alert = add_finding(world.staging, "alert", "medium")
    assert_health(world, "warning")
    close_finding(alert, "Resolved.")
    drift = add_finding(world.staging)
    assert_health(world, "problem")
    Finding.objects.filter(pk=drift.pk).update(state="accepted", settled_at=timezone.now())
    assert_health(world, "warning")
    assert get_cells(world.vera)["staging"]["drift"] is True
    close_finding(drift, "Resolved.")
    assert_health(world, "unverified")


def test_environment_page_starts_with_the_same_health_as_the_other_pages(world, as_):
    world.deployed()
    drift = add_finding(world.staging)
    for number in range(4):
        add_finding(world.staging, "alert", "low", place=f"latency-{number}")
    client = as_("priya")
    for url in ("/dashboard/", "/projects/payments/", STAGING):
        page = client.get(url).content.decode()
        assert "Drift detected" in page, url
        assert f'href="/findings/{drift.pk}/"' in page, url
    header, _, body = page.partition('class="gh-columns"')
    assert "Drift detected" in header
    assert body.index("Review drift") < body.index("2 more issues") < body.index("gh-card")


def test_promotion_needs_permission_and_a_newer_unrequested_release(world, as_):
    assert get_cells(world.priya)["production"]["promotion"] is None
    release = world.deployed().release
    assert get_cells(world.vera)["production"]["promotion"] is None
    assert get_cells(world.priya)["production"]["promotion"]["release"] == release.version
    client = as_("priya")
    page = client.get("/dashboard/").content.decode()
    [url] = re.findall(r'class="gh-tile-promote"\s+href="([^"]+)"', page)
    form = client.get(html.unescape(url)).context["form"]
    assert [int(form[name].value()) for name in ("release", "environment")] == [
        release.pk,
        world.production.pk,
    ]
    request = world.request(release, world.production)
    assert get_cells(world.priya)["production"]["promotion"] is None
    world.deployed(request)
    assert get_cells(world.priya)["production"]["promotion"] is None
    world.deployed()
    assert get_cells(world.priya)["production"]["promotion"] is not None
    Pin.objects.create(environment=world.production, change_request=request)
    assert get_cells(world.priya)["production"]["promotion"] is None


def test_promotion_reaches_every_region_but_does_not_skip_a_tier(world):
    admin = factories.admin()
    create_environment(world.project, name="us-east", tier="production", by=admin)
    world.deployed()
    assert get_cells(world.priya)["us-east"]["promotion"]["source_environment"] == "staging"
    create_environment(world.project, name="qa", tier="testing", position=9, by=admin)
    assert get_cells(world.priya)["qa"]["promotion"] is None


def test_active_trains_are_listed_and_mark_their_members(world, as_):
    release = world.release()
    requests = [world.request(release, target) for target in (world.staging, world.production)]
    stages = [StageSpec(change_requests=[request.number]) for request in requests]
    train = create_train(name="Spring", stages=stages, by=world.priya)
    assert get_grid(world.vera)["trains"] == [
        {"id": train.pk, "name": "Spring", "state": "running", "stages": 2, "passed_stages": 0}
    ]
    assert get_cells(world.vera)["staging"]["pending_changes"][0]["train"] == train.pk
    page = as_("vera").get("/dashboard/").content.decode()
    assert page.count(f'href="{train.get_absolute_url()}"') == 3
    assert get_grid(factories.person("olga"))["trains"] == []
    ReleaseTrain.objects.update(state="canceled")
    assert get_grid(world.vera)["trains"] == []


def test_filters_and_grouping(world, as_):
    admin, viewer = factories.admin(), Role.objects.get(slug="viewer")
    fraud, _ = factories.project("fraud"), factories.project("website")
    factories.version(fraud, "scorer", kind="model", by=admin)
    world.version()
    for slug, projects in {"security": [fraud, world.project], "risk": [fraud]}.items():
        team = create_team(slug=slug, name=slug.title(), by=admin)
        for project in projects:
            grant_membership(project, role=viewer, team=team, by=admin)
    assert get_slugs(admin, team="security") == {"fraud", "payments"}
    assert get_slugs(admin, kind="model") == get_slugs(admin, q="FRA") == {"fraud"}
    assert get_slugs(admin, kind="software") == get_slugs(world.vera) == {"payments"}
    assert get_slugs(admin, q="%") == get_slugs(world.vera, team="risk") == set()
    groups = as_("admin").get("/dashboard/", {"group": "team"}).context["groups"]
    assert [(group["title"], [row["slug"] for row in group["rows"]]) for group in groups] == [
        ("Risk", ["fraud"]),
        ("Security", ["payments"]),
        ("No team", ["website"]),
    ]
    assert "Risk" not in as_("vera").get("/dashboard/").content.decode()


def test_totals_and_problems_cover_all_pages_with_constant_queries(world, as_):
    client, admin = as_("admin"), factories.admin()
    few = count_page_queries(client, "/dashboard/")
    add_finding(add_projects(PAGE_SIZE + 1)[-1])
    assert count_page_queries(client, "/dashboard/") == few
    first = client.get("/dashboard/").context
    assert (first["totals"].projects, first["totals"].projects_with_problems) == (52, 1)
    assert [row["slug"] for row in first["groups"][0]["rows"][:2]] == ["s-050", "payments"]
    assert client.get(first["next_url"]).context["shown"] == 2
    assert client.get("/dashboard/?page=99").context["shown"] == 2
    assert client.get(first["problems_url"]).context["groups"][0]["rows"][0]["slug"] == "s-050"
    api, grid = create_api_client(admin), get_grid(admin)
    second = api.get(grid["next"]).json()
    assert [row["project"] for row in second["results"]] == ["s-000", "payments"]
    assert api.get(second["previous"]).json()["results"] == grid["results"]
    totals = get_grid(world.vera)["totals"]
    assert (totals["projects"], totals["projects_with_problems"]) == (1, 0)


def test_polling_keeps_the_filter_and_returns_only_changes(world, as_):
    client = as_("vera")
    url = client.get("/dashboard/?problems=on").context["live_url"]
    assert client.get(url).status_code == 204
    add_finding(world.staging)
    assert "Drift detected" in client.get(url).content.decode()


def test_invalid_filters_are_reported(world, as_):
    api, client = create_api_client(world.vera), as_("vera")
    for params in ({"q": "a\0"}, {"q": "a" * 101}, {"team": "a b"}, {"kind": "other"}):
        response = api.get(API, params)
        assert response.status_code == 400
        assert next(iter(params)) in response.content.decode()
        assert "was ignored" in client.get("/dashboard/", params).content.decode()
    assert "Page was ignored" in client.get("/dashboard/", {"page": "9" * 30}).content.decode()


@pytest.mark.parametrize(("hours", "expected"), [(5, "5h"), (75, "3d"), (9000, "1y"), (-1, "now")])
def test_age_uses_the_largest_unit(hours, expected):
    assert format_age(timezone.now() - timedelta(hours=hours)) == expected


@pytest.mark.browser
@pytest.mark.slow
def test_grid_filters_updates_and_promotes_in_the_browser(shared_world, as_, page, live_server):
    release = shared_world.deployed().release
    cookie = as_("priya").cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.goto("/dashboard/")
    page.get_by_label("Only problems").check()
    expect(page.get_by_text("No matching projects")).to_be_visible(timeout=60_000)
    assert "problems=on" in page.url
    with transaction.atomic():
        add_finding(shared_world.staging)
    expect(page.get_by_role("link", name="Drift detected", exact=True)).to_be_visible(
        timeout=60_000
    )
    assert axe_violations(page) == []
    page.get_by_role("link", name=f"Promote {release.version}").click()
    page.wait_for_url(f"**/new/?release={release.pk}&environment={shared_world.production.pk}")
