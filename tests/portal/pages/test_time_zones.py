"""Pages display and accept times in the user's time zone. The API uses UTC."""

import re
from datetime import UTC, datetime, timedelta
from html import unescape

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.update_user import update_user
from catalog.errors import InvalidInput
from releases.models import ChangeRequest
from tests import factories


@pytest.fixture
def berlin(client, world):
    """Return a client signed in as Priya, whose time zone is Europe/Berlin."""
    update_user(world.priya, time_zone="Europe/Berlin", by=world.priya)
    client.force_login(factories.person("priya"))
    return client


def test_start_time_is_entered_and_shown_in_the_users_zone(world, berlin):
    release = world.release()
    page = reverse("releases:new-change-request", args=[world.project.slug])
    form = berlin.get(page).content.decode()
    assert 'name="not_before_zone" value="Europe/Berlin"' in form
    day = timezone.now().date() + timedelta(days=30)
    berlin.post(
        page,
        {
            "release": release.pk,
            "environment": world.staging.pk,
            "kind": "promotion",
            "reason": "Before the shops open.",
            "not_before": f"{day}T07:00",
            "not_before_zone": "Europe/Berlin",
        },
    )
    request = ChangeRequest.objects.get()
    assert request.not_before in {
        datetime(day.year, day.month, day.day, hour, tzinfo=UTC) for hour in (5, 6)
    }
    assert request.statement.document["not_before"].endswith("+00:00")
    world.approve(request)
    text = berlin.get(reverse("portal:change-request", args=[request.number])).content.decode()
    assert f"Deployment starts on {day.day} {day:%b %Y}, 07:00 CE" in text
    assert " UTC." not in text


def test_each_user_sees_times_in_their_own_zone(world, berlin, as_):
    request = world.request()
    url = reverse("portal:change-request", args=[request.number])
    assert " CET" in (text := berlin.get(url).content.decode()) or " CEST" in text
    update_user(world.tom, time_zone="Asia/Tokyo", by=world.tom)
    assert " JST" in as_("tom").get(url).content.decode()
    assert " UTC<" in as_("sofia").get(url).content.decode()


def test_browser_zone_is_saved_at_first_sign_in_and_can_be_changed(world, client):
    client.cookies["time_zone"] = "America/New_York"
    factories.person("priya")
    client.post("/accounts/login/", {"login": "priya", "password": factories.PASSWORD})
    assert factories.person("priya").time_zone == "America/New_York"
    client.cookies["time_zone"] = "Asia/Tokyo"
    page = client.get(reverse("catalog:time-zone")).content.decode()
    assert "time zone is Asia/Tokyo, but times are displayed in America/New York." in page
    response = client.post(reverse("catalog:time-zone"), {"time_zone": "Asia/Tokyo"}, follow=True)
    assert "Time zone changed to Asia/Tokyo." in response.content.decode()
    assert factories.person("priya").time_zone == "Asia/Tokyo"


@pytest.mark.parametrize("value", ["Europe/Atlantis", "../etc", "", "x" * 5000])
def test_invalid_browser_zone_falls_back_to_utc(value, world, client):
    client.cookies["time_zone"] = value
    client.post("/accounts/login/", {"login": "priya", "password": factories.PASSWORD})
    assert factories.person("priya").time_zone == ""
    world.release()
    assert " UTC</time>" in client.get("/projects/payments/").content.decode()
    with pytest.raises(InvalidInput):
        update_user(world.priya, time_zone=value or "x", by=world.priya)


def test_point_in_time_links_use_utc(world, berlin):
    world.deployed()
    url = "/projects/payments/environments/staging/at/"
    at = timezone.now().replace(microsecond=0)
    response = berlin.get(
        url, {"time": f"{at:%Y-%m-%dT%H:%M:%S}"}
    )  # older links have no zone and mean UTC
    local = at.astimezone(timezone.zoneinfo.ZoneInfo("Europe/Berlin"))
    assert f'value="{local:%Y-%m-%dT%H:%M}"' in response.content.decode()
    redirect = berlin.get(
        "/audit/at/",
        {
            "environment": world.staging.pk,
            "time": f"{local:%Y-%m-%dT%H:%M}",
            "time_zone": "Europe/Berlin",
        },
    )
    assert redirect.url == f"{url}?time={at:%Y-%m-%dT%H:%M}:00Z"


def test_api_uses_utc_regardless_of_the_users_zone(world, berlin):
    day = timezone.now().date() + timedelta(days=30)
    response = berlin.post(
        f"/api/v1/projects/{world.project.slug}/change-requests/",
        {
            "release": world.release().pk,
            "environment": "staging",
            "reason": "At night.",
            "not_before": f"{day}T07:00:00",
        },
        content_type="application/json",
    )
    assert response.status_code == 201, response.content
    assert response.json()["not_before"].startswith(f"{day}T07:00:00")
    assert response.json()["not_before"].endswith("Z")
    assert response.json()["understood"] == {"not_before": f"{day}T07:00:00Z"}


@pytest.mark.parametrize(
    ("value", "understood"),
    [
        ("2099-01-10T07:00:00", {"expires_at": "2099-01-10T07:00:00Z"}),
        ("2099-01-10T07:00:00Z", None),
        ("2099-01-10T07:00:00+01:00", None),
        (None, None),
    ],
)
def test_api_response_reports_how_a_naive_time_was_interpreted(value, understood, world, client):
    factories.person("olga")
    client.force_login(factories.admin())
    response = client.post(
        f"/api/v1/projects/{world.project.slug}/members/",
        {"user": "olga", "role": "viewer", "expires_at": value},
        content_type="application/json",
    )
    assert response.status_code == 201, response.content
    assert response.json().get("understood") == understood


LINK = re.compile(r'href="(/[^"#]*)"')
EXCLUDED_PATHS = ("/static/", "/api/", "/accounts/", "/help/")  # the manual contains example times
VERBATIM = re.compile(
    r"<(pre|code|script|style|title|select)\b.*?</\1>|<[^>]*>|\d{4}-\d\d-\d\dT[\d:.]+Z", re.DOTALL
)
SCREEN_READER_ONLY = '<span class="visually-hidden">'
"""On pages that show the zone once at the top, each time repeats it for screen readers."""
TIME_WITHOUT_ZONE = re.compile(r"\b\d{1,2}:\d\d(?::\d\d)?\b(?! (?:CES?T|[a-z]))[^<]{0,12}")


@pytest.mark.slow
def test_every_page_shows_times_in_the_users_zone(world, client):
    """Crawl one page of each kind. Raw log entries and statements are exempt."""
    world.deployed(), world.request(not_before=timezone.now() + timedelta(days=2))
    world.approve(world.request(not_before=timezone.now() + timedelta(days=2)))
    (
        world.start_deployment(world.request(environment=world.production)),
        world.reject(world.request()),
    )
    admin = factories.admin()
    update_user(admin, time_zone="Europe/Berlin", by=admin)
    client.force_login(admin)
    queue, visited, violations = ["/"], set(), {}
    while queue:
        url = queue.pop()
        page = client.get(url)
        if page.streaming or "text/html" not in page["Content-Type"]:
            for close in page._resource_closers:  # page.close() would end the test's connection too
                close()
            continue
        html = page.content.decode()
        text = VERBATIM.sub("\n", html.replace(SCREEN_READER_ONLY, ""))
        if matches := TIME_WITHOUT_ZONE.findall(text) + re.findall(r"[^\n]*\d UTC\b[^\n]*", text):
            violations[url] = matches[:3]
        for link in map(unescape, LINK.findall(html)):
            kind = re.sub(r"\d+|\?.*", "", link)
            if kind not in visited and not link.startswith(EXCLUDED_PATHS):
                visited.add(kind)
                queue.append(link)
    assert violations == {}
    assert len(visited) > 60
