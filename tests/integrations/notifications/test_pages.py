"""Notification pages and REST API."""

import pytest
from django.test import Client

from integrations.notifications.models import Delivery, Subscription
from tests.integrations.notifications.helpers import queue_and_send, send_due
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

PAGE = "/account/notifications/"


@pytest.fixture
def tom(world):
    return signed_in(world.tom)


def signed_in(user):
    client = Client()
    client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    return client


def test_page_lists_deliveries_and_saves_preferences(world, tom):
    request = world.request()
    queue_and_send()
    page = tom.get(PAGE).content.decode()
    assert request.label in page and "Sent" in page
    response = tom.post(PAGE, {"events": ["deployed"], "pace": "daily"})
    assert response.status_code == 302
    subscription = Subscription.objects.get(owner=world.tom)
    assert (subscription.events, subscription.pace) == (["deployed"], "daily")


def test_page_creates_tests_and_ends_subscription(world, secrets, receiver):
    oskar = signed_in(world.oskar)
    fields = {
        "secret": "chat",
        "project": world.project.pk,
        "events": ["deployed"],
        "pace": "at_once",
    }
    created = oskar.post(f"{PAGE}new/slack/", fields)
    url = created["Location"]
    oskar.post(f"{url}test/")
    send_due()
    page = oskar.get(url).content.decode()
    assert "Accepted by Slack." in page and receiver.url not in page
    delivery = Delivery.objects.get()
    oskar.post(f"{url}deliveries/{delivery.pk}/again/")
    send_due()
    assert len(receiver.received) == 2
    oskar.post(f"{url}end/")
    assert "Subscription ended" in oskar.get(url).content.decode()


def test_url_as_secret_name_is_a_field_error(world, secrets):
    oskar = signed_in(world.oskar)
    fields = {"secret": "https://hooks.slack.com/services/T/B/x", "project": world.project.pk}
    response = oskar.post(
        f"{PAGE}new/slack/", {**fields, "events": ["deployed"], "pace": "at_once"}
    )
    assert response.status_code == 422
    assert "not its content" in response.content.decode()


def test_other_users_subscription_returns_404(world, tom):
    world.request()
    queue_and_send()
    hers = Subscription.objects.get(owner=world.sofia)
    assert tom.get(f"{PAGE}{hers.pk}/").status_code == 404
    assert create_api_client(world.tom).get(f"/api/v1/subscriptions/{hers.pk}/").status_code == 404


def test_api_manages_subscriptions_and_deliveries(world, secrets, receiver):
    api = create_api_client(world.oskar)
    body = {
        "channel": "webhook", "address": receiver.url, "secret": "signing", "events": ["deployed"],
        "project": "payments", "environment": "staging",
    }  # fmt: skip
    created = api.post("/api/v1/subscriptions/", body)
    assert created.status_code == 201, created.content
    pk = created.json()["id"]
    assert created.json()["place"] == "127.0.0.1"
    test = api.post(f"/api/v1/subscriptions/{pk}/test/")
    assert test.status_code == 202
    send_due()
    deliveries = api.get("/api/v1/deliveries/", {"subscription": pk}).json()["results"]
    assert [delivery["state"] for delivery in deliveries] == ["sent"]
    again = api.post(f"/api/v1/deliveries/{deliveries[0]['id']}/send-again/")
    assert again.status_code == 202
    changed = api.patch(f"/api/v1/subscriptions/{pk}/", {"events": ["failed", "deployed"]})
    assert changed.json()["events"] == ["deployed", "failed"]
    assert api.delete(f"/api/v1/subscriptions/{pk}/").status_code == 204
    assert api.delete(f"/api/v1/subscriptions/{pk}/").status_code == 409


def test_api_rejects_invalid_fields(world, secrets, receiver):
    api = create_api_client(world.oskar)
    valid = {
        "channel": "webhook",
        "address": receiver.url,
        "secret": "signing",
        "events": ["deployed"],
    }
    for field, invalid in (
        ("address", "http://example.com/x"),
        ("address", ""),
        ("secret", "../key"),
        ("events", ["everything"]),
        ("channel", "pigeon"),
        ("environment", "staging"),
    ):
        response = api.post("/api/v1/subscriptions/", {**valid, field: invalid})
        assert response.status_code in {400, 403}, (field, response.content)
        assert response.status_code == 403 or field in str(response.json()["errors"])


def test_page_query_count_is_bounded(world, tom, django_assert_max_num_queries):
    for _ in range(3):
        world.request()
        queue_and_send()
    with django_assert_max_num_queries(14):
        tom.get(PAGE)
