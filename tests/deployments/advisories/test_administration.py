"""The API and the page."""

import pytest

from deployments.advisories.models import DEFAULT_OSV_URL, FeedSettings
from tests import factories
from tests.deployments.advisories.mirror import record, run_pending

API, PAGE, JSON = "/api/v1/advisory-feeds/", "/advisory-feeds/", "application/json"


@pytest.fixture
def fields(cached_world, client, mirror):
    client.force_login(factories.admin())
    return {"enabled": True, "osv_url": mirror.osv_url, "kev_url": mirror.kev_url}


def test_api(client, fields, index):
    index("pkg:npm/a@1.0.0")
    assert client.get(API).json().items() >= {"enabled": False, "synced_at": None}.items()
    assert client.post(f"{API}sync/", {}, JSON).status_code == 409

    assert client.put(API, fields, JSON).json()["syncing"]
    assert client.generic("POST", f"{API}sync/").status_code == 202
    run_pending()

    answer = client.get(API).json()
    assert (bool(answer["synced_at"]), answer["syncing"]) == (True, False)
    assert {feed["name"]: feed["status"] for feed in answer["feeds"]} == {
        "KEV": "current",
        "npm": "current",
    }
    answer = client.put(API, {"enabled": False, "osv_url": ""}, JSON).json()
    assert (answer["osv_url"], answer["kev_url"]) == (DEFAULT_OSV_URL, fields["kev_url"])


@pytest.mark.parametrize(
    "url", ["feeds", "ftp://{}/", "http://user:secret@{}/", "http://{}/?key=a", "http://{}/a\nb"]
)
def test_invalid_address(client, fields, mirror, url):
    response = client.put(
        API, fields | {"osv_url": url.format(f"127.0.0.1:{mirror.server_port}")}, JSON
    )

    assert (response.status_code, FeedSettings.load().enabled) == (400, False)


def test_page(client, fields, index, mirror):
    index("pkg:npm/a@1.0.0")
    mirror.publish(record("A-1", "npm", "a"), record("A-2", "npm", "a"))
    assert "Sync now" not in client.get(PAGE).text
    assert "Syncing" in client.post(f"{PAGE}save/", fields, follow=True).text
    run_pending()

    mirror.records.clear()
    client.post(f"{PAGE}sync/")
    run_pending()
    assert "lacks 2 of 3" in client.get("/system/").text
    assert "accept missing records" in client.get(PAGE).text

    client.post(f"{PAGE}sync/", {"accept_removals": ""})
    run_pending()
    assert "Failed" not in client.get(PAGE).text


def test_only_superusers(client, fields, cached_world):
    client.force_login(cached_world.sofia)
    responses = [
        client.get(API),
        client.put(API, fields, JSON),
        client.post(f"{API}sync/", {}, JSON),
        client.get(PAGE),
        client.post(f"{PAGE}save/", fields),
        client.post(f"{PAGE}sync/"),
    ]

    assert {response.status_code for response in responses} == {403}
    assert not FeedSettings.objects.exists()
