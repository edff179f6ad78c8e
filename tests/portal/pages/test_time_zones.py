"""In pages everybody reads and types times in their own zone; the API has UTC."""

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
    """Priya, who works in Berlin."""
    update_user(world.priya, time_zone="Europe/Berlin", by=world.priya)
    client.force_login(factories.person("priya"))
    return client


def test_seven_in_berlin_stays_seven_in_berlin(world, berlin):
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
    asked = ChangeRequest.objects.get()
    assert asked.not_before in {
        datetime(day.year, day.month, day.day, hour, tzinfo=UTC) for hour in (5, 6)
    }
    assert asked.statement.document["not_before"].endswith("+00:00")
    world.signed(asked)
    text = berlin.get(reverse("portal:change-request", args=[asked.number])).content.decode()
    assert f"It begins on {day.day} {day:%b %Y}, 07:00 CE" in text
    assert " UTC." not in text.replace("which is", "")


def test_others_see_the_same_moment_in_theirs(world, berlin, as_):
    request = world.request()
    address = reverse("portal:change-request", args=[request.number])
    assert " CET" in (text := berlin.get(address).content.decode()) or " CEST" in text
    update_user(world.tom, time_zone="Asia/Tokyo", by=world.tom)
    assert " JST" in as_("tom").get(address).content.decode()
    assert " UTC<" in as_("sofia").get(address).content.decode()


def test_the_browsers_zone_is_kept_at_the_first_sign_in_and_can_be_changed(world, client):
    client.cookies["time_zone"] = "America/New_York"
    factories.person("priya")
    client.post("/accounts/login/", {"login": "priya", "password": factories.PASSWORD})
    assert factories.person("priya").time_zone == "America/New_York"
    client.cookies["time_zone"] = "Asia/Tokyo"
    page = client.get(reverse("catalog:time-zone")).content.decode()
    assert "This browser is in Asia/Tokyo; these pages show America/New York." in page
    answer = client.post(reverse("catalog:time-zone"), {"time_zone": "Asia/Tokyo"}, follow=True)
    assert "You read and type times in Asia/Tokyo now." in answer.content.decode()
    assert factories.person("priya").time_zone == "Asia/Tokyo"


@pytest.mark.parametrize("said", ["Europe/Atlantis", "../etc", "", "x" * 5000])
def test_a_browser_that_says_nonsense_reads_utc(said, world, client):
    client.cookies["time_zone"] = said
    client.post("/accounts/login/", {"login": "priya", "password": factories.PASSWORD})
    assert factories.person("priya").time_zone == ""
    world.release()
    assert " UTC</time>" in client.get("/projects/payments/").content.decode()
    with pytest.raises(InvalidInput):
        update_user(world.priya, time_zone=said or "x", by=world.priya)


def test_a_link_to_a_moment_means_the_same_moment_for_everybody(world, berlin):
    world.deployed()
    place = "/projects/payments/environments/staging/at/"
    at = timezone.now().replace(microsecond=0)
    shown = berlin.get(place, {"time": f"{at:%Y-%m-%dT%H:%M:%S}"})  # an old one, which meant UTC
    there = at.astimezone(timezone.zoneinfo.ZoneInfo("Europe/Berlin"))
    assert f'value="{there:%Y-%m-%dT%H:%M}"' in shown.content.decode()
    moved = berlin.get(
        "/audit/at/",
        {
            "environment": world.staging.pk,
            "time": f"{there:%Y-%m-%dT%H:%M}",
            "time_zone": "Europe/Berlin",
        },
    )
    assert moved.url == f"{place}?time={at:%Y-%m-%dT%H:%M}:00Z"


def test_the_api_has_utc_also_for_somebody_who_is_signed_in_elsewhere(world, berlin):
    day = timezone.now().date() + timedelta(days=30)
    answer = berlin.post(
        f"/api/v1/projects/{world.project.slug}/change-requests/",
        {
            "release": world.release().pk,
            "environment": "staging",
            "reason": "At night.",
            "not_before": f"{day}T07:00:00",
        },
        content_type="application/json",
    )
    assert answer.status_code == 201, answer.content
    assert answer.json()["not_before"].startswith(f"{day}T07:00:00")
    assert answer.json()["not_before"].endswith("Z")
    assert answer.json()["understood"] == {"not_before": f"{day}T07:00:00Z"}


@pytest.mark.parametrize(
    ("said", "understood"),
    [
        ("2099-01-10T07:00:00", {"expires_at": "2099-01-10T07:00:00Z"}),
        ("2099-01-10T07:00:00Z", None),
        ("2099-01-10T07:00:00+01:00", None),
        (None, None),
    ],
)
def test_an_answer_says_how_a_time_without_a_zone_was_read(said, understood, world, client):
    factories.person("olga")
    client.force_login(factories.admin())
    answer = client.post(
        f"/api/v1/projects/{world.project.slug}/members/",
        {"user": "olga", "role": "viewer", "expires_at": said},
        content_type="application/json",
    )
    assert answer.status_code == 201, answer.content
    assert answer.json().get("understood") == understood


LINK = re.compile(r'href="(/[^"#]*)"')
LEFT_OUT = ("/static/", "/api/", "/accounts/", "/help/")  # the manual tells of times
EXACT = re.compile(
    r"<(pre|code|script|style|title|select)\b.*?</\1>|<[^>]*>|\d{4}-\d\d-\d\dT[\d:.]+Z", re.DOTALL
)
HEARD = '<span class="visually-hidden">'
"""Where a page names the zone once above, each time has it for those who hear the page."""
A_TIME = re.compile(r"\b\d{1,2}:\d\d(?::\d\d)?\b(?! (?:CES?T|[a-z]))[^<]{0,12}")


@pytest.mark.slow
def test_no_page_shows_a_time_without_its_zone_or_in_another_than_the_readers(world, client):
    """Whatever links lead to, once of each kind; entries and statements are shown as they are."""
    world.deployed(), world.request(not_before=timezone.now() + timedelta(days=2))
    world.signed(world.request(not_before=timezone.now() + timedelta(days=2)))
    world.begun(world.request(environment=world.production)), world.rejected(world.request())
    admin = factories.admin()
    update_user(admin, time_zone="Europe/Berlin", by=admin)
    client.force_login(admin)
    waiting, seen, wrong = ["/"], set(), {}
    while waiting:
        address = waiting.pop()
        page = client.get(address)
        if page.streaming or "text/html" not in page["Content-Type"]:
            for close in page._resource_closers:  # page.close() would end the test's connection too
                close()
            continue
        html = page.content.decode()
        text = EXACT.sub("\n", html.replace(HEARD, ""))
        if found := A_TIME.findall(text) + re.findall(r"[^\n]*\d UTC\b[^\n]*", text):
            wrong[address] = found[:3]
        for link in map(unescape, LINK.findall(html)):
            kind = re.sub(r"\d+|\?.*", "", link)
            if kind not in seen and not link.startswith(LEFT_OUT):
                seen.add(kind)
                waiting.append(link)
    assert wrong == {}
    assert len(seen) > 60
