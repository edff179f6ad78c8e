"""What people see of it, and the same over REST."""

import pytest
from django.test import Client

from integrations.notifications.models import Delivery, Subscription
from tests.integrations.notifications.helpers import read_and_send, send
from tests.support.api_clients import client_of

MINE = "/account/notifications/"


@pytest.fixture
def tom(world):
    return signed_in(world.tom)


def signed_in(person):
    client = Client()
    client.force_login(person, backend="django.contrib.auth.backends.ModelBackend")
    return client


def test_the_page_shows_what_was_sent_and_keeps_what_one_chooses(world, tom):
    request = world.request()
    read_and_send()
    page = tom.get(MINE).content.decode()
    assert request.label in page and "Sent" in page
    answer = tom.post(MINE, {"events": ["deployed"], "pace": "daily"})
    assert answer.status_code == 302
    kept = Subscription.objects.get(owner=world.tom)
    assert (kept.events, kept.pace) == (["deployed"], "daily")


def test_a_channel_is_set_up_tested_and_ended_on_its_page(world, secrets, receiver):
    oskar = signed_in(world.oskar)
    fields = {
        "secret": "chat",
        "project": world.project.pk,
        "events": ["deployed"],
        "pace": "at_once",
    }
    made = oskar.post(f"{MINE}new/slack/", fields)
    there = made["Location"]
    oskar.post(f"{there}test/")
    send()
    page = oskar.get(there).content.decode()
    assert "Slack took it." in page and receiver.url not in page
    delivery = Delivery.objects.get()
    oskar.post(f"{there}deliveries/{delivery.pk}/again/")
    send()
    assert len(receiver.received) == 2
    oskar.post(f"{there}end/")
    assert "It has ended" in oskar.get(there).content.decode()


def test_what_cannot_be_is_said_at_its_field(world, secrets):
    oskar = signed_in(world.oskar)
    fields = {"secret": "https://hooks.slack.com/services/T/B/x", "project": world.project.pk}
    answer = oskar.post(f"{MINE}new/slack/", {**fields, "events": ["deployed"], "pace": "at_once"})
    assert answer.status_code == 422
    assert "not its content" in answer.content.decode()


def test_another_persons_subscription_is_not_there(world, tom):
    world.request()
    read_and_send()
    hers = Subscription.objects.get(owner=world.sofia)
    assert tom.get(f"{MINE}{hers.pk}/").status_code == 404
    assert client_of(world.tom).get(f"/api/v1/subscriptions/{hers.pk}/").status_code == 404


def test_over_rest(world, secrets, receiver):
    api = client_of(world.oskar)
    body = {
        "channel": "webhook", "address": receiver.url, "secret": "signing", "events": ["deployed"],
        "project": "payments", "environment": "staging",
    }  # fmt: skip
    made = api.post("/api/v1/subscriptions/", body)
    assert made.status_code == 201, made.content
    pk = made.json()["id"]
    assert made.json()["place"] == "127.0.0.1"
    test = api.post(f"/api/v1/subscriptions/{pk}/test/")
    assert test.status_code == 202
    send()
    listed = api.get("/api/v1/deliveries/", {"subscription": pk}).json()["results"]
    assert [each["state"] for each in listed] == ["sent"]
    again = api.post(f"/api/v1/deliveries/{listed[0]['id']}/send-again/")
    assert again.status_code == 202
    changed = api.patch(f"/api/v1/subscriptions/{pk}/", {"events": ["failed", "deployed"]})
    assert changed.json()["events"] == ["deployed", "failed"]
    assert api.delete(f"/api/v1/subscriptions/{pk}/").status_code == 204
    assert api.delete(f"/api/v1/subscriptions/{pk}/").status_code == 409


def test_what_makes_no_sense_is_refused_with_the_field(world, secrets, receiver):
    api = client_of(world.oskar)
    good = {
        "channel": "webhook",
        "address": receiver.url,
        "secret": "signing",
        "events": ["deployed"],
    }
    for field, wrong in (
        ("address", "http://example.com/x"),
        ("address", ""),
        ("secret", "../key"),
        ("events", ["everything"]),
        ("channel", "pigeon"),
        ("environment", "staging"),
    ):
        answer = api.post("/api/v1/subscriptions/", {**good, field: wrong})
        assert answer.status_code in {400, 403}, (field, answer.content)
        assert answer.status_code == 403 or field in str(answer.json()["errors"])


def test_the_page_costs_the_same_however_much_was_sent(world, tom, django_assert_max_num_queries):
    for _ in range(3):
        world.request()
        read_and_send()
    with django_assert_max_num_queries(14):
        tom.get(MINE)
