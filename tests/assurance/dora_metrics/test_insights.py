"""Failures, trends, wait times, drill-down and export on the Insights page and in the API."""

import csv
import io
import re
from datetime import datetime, time, timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone
from playwright.sync_api import expect

from assurance.dora_metrics.presentation import format_duration, format_percent
from assurance.dora_metrics.scope import ReportScope
from assurance.dora_metrics.waiting import compute_approval_waits, find_blocking_gates
from audit.recording.record import record
from catalog.actions.update_environment import update_environment
from deployments.audit_events import DeploymentEvent
from deployments.models import Deployment
from releases.actions.reevaluate import reevaluate
from releases.models import Approval, ChangeRequest
from tests import factories
from tests.portal.pages.sample_project import FAILED, World
from tests.support.api_clients import create_api_client
from tests.support.browser import axe_violations

API = "/api/v1/delivery/"
HOUR = 3600
URLS = (
    "/delivery/",
    "/delivery/export.csv",
    "/delivery/deployments/",
    "/delivery/deployments/export.csv",
)


@pytest.fixture
def world(cached_world, client):
    client.force_login(cached_world.tom)
    return cached_world


def add_history(world, *changes, days_ago=3, environment=None):
    """Add finished deployments an hour apart. A change is ``"kind state artifact incident"``."""
    start = timezone.make_aware(datetime.combine(timezone.localdate(), time(8)))
    environment = environment or world.production
    requests = []
    for position, change in enumerate(changes):
        kind, state, artifact, incident = [*change.split(), "", ""][:4]
        at = start + timedelta(days=-days_ago, hours=position)
        request = ChangeRequest.objects.create(
            project=world.project,
            environment=environment,
            release=world.release(world.version(artifact or "api"), tested=False),
            kind=kind,
            incident=incident,
            requested_by=world.priya,
            state=state,
            deployed_at=None if state == "failed" else at,
            state_since=at + timedelta(hours=state == "rolled_back"),
        )
        deployment = Deployment.objects.create(
            change_request=request,
            environment=environment,
            state="failed" if state == "failed" else "succeeded",
            finished_at=at,
            give_up_at=at,
            lease_until=at,
        )
        record(DeploymentEvent.STARTED, subject=deployment, by=world.priya, worker="one")
        requests.append(request)
    return requests


def read_csv(client, path, **params):
    return list(csv.DictReader(io.StringIO(client.get(path, params).content.decode("utf-8-sig"))))


def test_change_keeps_its_tier_when_the_environment_gets_another(world):
    def read(tier):
        body = create_api_client(world.tom).get(API, {"tier": tier}).json()
        scope = ReportScope([world.project.pk], start, timezone.now(), tier)
        return body["all"]["deployments"], compute_approval_waits(scope), find_blocking_gates(scope)

    start = timezone.now()
    world.deployed()
    before = read("staging")
    assert before[0] == 1
    assert before[1]
    update_environment(world.staging, tier="production", by=factories.admin())
    assert (read("staging"), read("production")) == (before, (0, [], []))
    world.staging.refresh_from_db()
    world.deployed()
    assert (read("staging")[0], read("production")[0]) == (1, 1)


def test_emergency_change_is_a_failure_of_the_deployment_it_fixed(world, client):
    broken = world.deployed()
    fix = world.deployed(world.request(kind="emergency", incident="=INC-42"))
    broken.deployments.update(finished_at=fix.deployments.get().finished_at - timedelta(hours=2))
    totals = create_api_client(world.tom).get(API).json()["all"]
    assert (totals["deployments"], totals["failures"], totals["failure_rate"]) == (2, 1, 0.5)
    assert totals["restore_seconds"] == 2 * HOUR
    [row] = read_csv(client, URLS[3], tier="staging", show="failures")
    assert (row["change_request"], row["fixed_by"]) == (str(broken.number), str(fix.number))
    assert (row["outcome"], row["incident"]) == ("emergency_fix", "'=INC-42")


OK, FIX, ROLLBACK = "promotion deployed", "emergency deployed api INC-1", "rollback deployed"


@pytest.mark.parametrize(
    ("changes", "failures"),
    [
        pytest.param([FIX], {}, id="nothing to fix"),
        pytest.param([OK, OK, FIX, OK], {1: 1}, id="only the latest deployment"),
        pytest.param([OK, FIX, FIX], {0: 2}, id="two fixes for one incident"),
        pytest.param([OK, FIX, "emergency deployed api INC-2"], {0: 1, 1: 1}, id="two incidents"),
        pytest.param([OK, "promotion failed", FIX], {1: 1}, id="already failed"),
        pytest.param([OK, "promotion failed", ROLLBACK], {1: 1}, id="failed and rolled back"),
        pytest.param([OK, "promotion failed", OK], {1: None}, id="failed without a fix"),
        pytest.param(
            [OK, "promotion rolled_back", ROLLBACK, FIX], {1: 1}, id="already rolled back"
        ),
        pytest.param([OK, "emergency failed", FIX], {0: 2, 1: None}, id="first fix failed"),
        pytest.param([OK, "promotion deployed web", FIX], {0: 2}, id="same artifact"),
        pytest.param([OK, "emergency deployed config"], {0: 1}, id="no shared artifact"),
    ],
)
def test_each_failure_counts_once(world, client, changes, failures):
    """``failures`` maps a change's position to its recovery time in hours."""
    numbers = [str(request.number) for request in add_history(world, *changes)]
    rows = read_csv(client, URLS[3], show="failures")
    assert {
        numbers.index(row["change_request"]): float(row["restore_seconds"] or 0) / HOUR or None
        for row in rows
    } == failures
    assert create_api_client(world.tom).get(API).json()["all"]["failures"] == len(failures)


def test_figures_and_buckets_link_to_their_deployments(world, client):
    add_history(world, OK, days_ago=10)
    add_history(world, OK, "promotion failed", days_ago=5)
    add_history(world, OK, days_ago=2, environment=world.staging)
    add_history(world, OK, FIX, days_ago=2)
    frequency, _, failure_rate, recovery = client.get(URLS[0], {"days": 7}).context["cards"]
    assert (frequency["value"], frequency["previous"]) == ("3.0 per week", "1.0 per week")
    assert (frequency["comparison"].label, frequency["comparison"].tone) == ("Up 200%", "good")
    assert (failure_rate["value"], failure_rate["comparison"].label) == ("50%", "Up 50 points")
    assert (recovery["value"], recovery["comparison"]) == ("1 h", None)

    def count(url):
        return len(client.get(url).context["rows"])

    assert [count(card["url"]) for card in (frequency, failure_rate, recovery)] == [3, 2, 1]
    assert count(frequency["previous_url"]) == 1
    points = [point for point in frequency["chart"].points if point.value]
    assert [(point.value, count(point.url)) for point in points] == [(1, 1), (2, 2)]
    assert (
        client.get(URLS[0], {"days": 7, "tier": ""}).context["cards"][0]["value"] == "4.0 per week"
    )
    exported = [
        (row["group"], row["deployments"])
        for row in read_csv(client, URLS[1], days=7)
        if row["name"] in {"all", "payments"} and row["attempts"] != "0"
    ]
    assert exported == [
        ("period", "3"), ("previous_period", "1"), ("trend", "1"), ("trend", "2"), ("project", "3"),
    ]  # fmt: skip
    body = create_api_client(world.tom).get(API).json()
    assert sum(bucket["deployments"] for bucket in body["trend"]) == body["all"]["deployments"] == 5
    assert body["previous"]["ends"] == body["begins"]


def test_wait_times_include_gates_that_passed_later(world, client):
    fixed, broken = world.version(), world.version()
    for version in (fixed, broken):
        world.evidence(version, FAILED)
    requests = [world.request(world.release(version, tested=False)) for version in (fixed, broken)]
    world.evidence(fixed)
    reevaluate(requests[0].number, by=world.priya)
    world.approve(requests[0])
    for approval, hours in zip(Approval.objects.order_by("pk"), (1, 3), strict=True):
        Approval.objects.filter(pk=approval.pk).update(
            given_at=approval.given_at + timedelta(hours=hours)
        )
    params = {"to": (timezone.now() + timedelta(days=1)).isoformat()}
    body = create_api_client(world.tom).get(API, params).json()
    waits = [(row["role"], round(row["median_seconds"] / HOUR)) for row in body["approval_waits"]]
    assert waits == [("security", 3), ("developer", 1)]
    [gate] = body["blocking_gates"]
    assert (gate["gate"], gate["change_requests"], gate["still_blocked"]) == ("tests", 2, 1)
    page = client.get(URLS[0], {"tier": "", "to": params["to"][:10]}).content.decode()
    assert f"CR-{requests[0].number}<" in page
    assert '<th scope="row">Security</th>' in page
    for user, filters in ((factories.person("olga"), {}), (world.tom, {"tier": "production"})):
        body = create_api_client(user).get(API, params | filters).json()
        assert body["approval_waits"] == body["blocking_gates"] == []


def test_hidden_projects_are_not_listed_or_exported(world, client):
    add_history(world, OK)
    assert all(b"payments" in client.get(url).content for url in URLS)
    client.force_login(factories.person("olga"))
    for url in URLS:
        assert b"payments" not in client.get(url).content.lower()
    assert client.get(URLS[3], {"project": "payments"}).status_code == 400


def test_query_counts_are_constant(world, client):
    def count(url):
        client.get(url)
        with CaptureQueriesContext(connection) as queries:
            assert client.get(url).status_code == 200
        return len(queries)

    add_history(world, OK)
    before = [count(url) for url in (*URLS, API)]
    add_history(world, OK, FIX, "promotion failed", "promotion deployed web", days_ago=2)
    assert [count(url) for url in (*URLS, API)] == before


@pytest.mark.parametrize(
    "params",
    [
        {"from": "0001-01-01"},
        {"to": "9999-12-31"},
        {"from": "2026-02-02", "to": "2026-02-01"},
        {"days": "9" * 30},
        {"project": "\0"},
    ],
)
def test_invalid_filter_is_reported(world, client, params):
    assert re.search(r'<li id="id_\w+_error">', client.get(URLS[0], params).text)
    assert client.get(URLS[1], params).status_code == 400


@pytest.mark.parametrize("params", [{"page": "0"}, {"page": "9" * 30}, {"show": "x"}])
def test_unknown_list_page_is_not_found(world, client, params):
    assert client.get(URLS[2], params).status_code == 404


def test_future_days_do_not_lower_the_frequency(world, client):
    add_history(world, OK)
    today = timezone.localdate()
    period = {"from": today - timedelta(days=6), "to": today + timedelta(days=21)}
    assert "1.0 per week" in client.get(URLS[0], period).text
    now = timezone.now()
    period = {"from": now - timedelta(days=7), "to": now + timedelta(days=21)}
    body = create_api_client(world.tom).get(API, period).json()
    assert body["all"]["per_day"] == pytest.approx(1 / 7, rel=0.01)
    assert len(body["trend"]) <= 8


def test_longest_period_has_a_bounded_trend(world):
    params = {"from": "0001-01-05T00:00:00Z", "to": "9999-12-30T00:00:00Z"}
    assert len(create_api_client(world.tom).get(API, params).json()["trend"]) == 60


def test_number_formats():
    assert [format_percent(share) for share in (0, 0.001, 0.114)] == ["0%", "<1%", "11%"]
    assert [format_duration(seconds) for seconds in (40, 26 * HOUR + 300, 60 * HOUR, None)] == [
        "40 s", "26 h 5 min", "2.5 days", "No data",
    ]  # fmt: skip


@pytest.mark.slow
def test_chart_resizes_and_opens_the_deployments_of_a_bucket(page, live_server, client):
    world = World.make()
    request = world.deployed(world.request(environment=world.production))
    client.force_login(world.tom)
    session = {"name": "sessionid", "value": client.cookies["sessionid"].value}
    page.context.add_cookies([{**session, "url": live_server.url}])
    today = timezone.localdate(request.deployments.get().finished_at)
    page.context.add_cookies([{"name": "time_zone", "value": "UTC", "url": live_server.url}])
    page.goto(f"/delivery/?from={today}&to={today}")
    expect(page.locator(".gh-chart canvas")).to_have_count(4, timeout=30_000)
    assert axe_violations(page) == []
    page.set_viewport_size({"width": 390, "height": 800})
    page.wait_for_function("() => document.querySelector('.uplot canvas').clientWidth < 390")
    page.locator(".u-over").first.click()
    page.get_by_role("link", name=request.label).wait_for()
