"""Webhook bodies against the published CDEvents schema, and the legacy format."""

import hashlib
import json
import re
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator, FormatChecker

from catalog.errors import InvalidInput
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.actions.update_subscription import update_subscription
from integrations.notifications.models import Subscription
from integrations.notifications.registry import get_notification_types
from tests.integrations.notifications.helpers import queue_and_send, send_due

FOLDER = Path(__file__).parents[2] / "vendor" / "cdevents"
SCHEMA = json.loads((FOLDER / "custom.schema.json").read_text())


def add_webhook(world, receiver, **extra):
    fields = {"events": list(get_notification_types()), "project": world.project, **extra}
    return subscribe(
        channel="webhook", address=receiver.url, secret="signing", by=world.oskar, **fields
    )


def test_vendored_schema_is_unchanged():
    for entry in json.loads((FOLDER / "manifest.json").read_text())["files"]:
        assert hashlib.sha256((FOLDER / entry["path"]).read_bytes()).hexdigest() == entry["sha256"]


def test_events_match_the_schema_version_that_they_name(world, secrets, receiver):
    webhook = add_webhook(world, receiver, options={"cdevents": "0.5.0"})
    queue_test_message(webhook.pk, by=world.oskar)
    request = world.request()
    queue_and_send()
    world.deployed(request)
    world.deployed(result="failed")
    world.reject(world.request())
    queue_and_send()
    events = [json.loads(body) for _, body in receiver.received]
    assert len({event["context"]["type"] for event in events}) >= 6
    for event in events:
        Draft202012Validator(SCHEMA, format_checker=FormatChecker()).validate(event)
        assert f"/{event['context']['specversion']}/" in SCHEMA["$id"]


def test_every_verb_fits_the_type_pattern():
    pattern = SCHEMA["properties"]["context"]["properties"]["type"]["pattern"]
    for kind in get_notification_types().values():
        assert re.match(pattern, f"dev.cdeventsx.gatehouse-subject.{kind.verb}.0.1.0")


def test_subscription_without_the_option_keeps_the_released_body(
    world, secrets, receiver, settings
):
    settings.PUBLIC_URL = "https://gatehouse.test"
    webhook = add_webhook(world, receiver)
    delivery = queue_test_message(webhook.pk, by=world.oskar)
    send_due()
    at = delivery.created_at.isoformat().replace("+00:00", "Z")
    root, message_id = "https://gatehouse.test/", delivery.message_id
    assert receiver.received[0][1].decode() == (
        f'{{"context":{{"version":"0.5.0","id":"{message_id}","source":"{root}",'
        f'"type":"dev.cdeventsx.gatehouse-subscription.tested.0.1.0","timestamp":"{at}"}},'
        f'"subject":{{"id":"{message_id}","source":"{root}","type":"gatehouse-subscription",'
        f'"content":{{"url":"{root}"}}}}}}'
    )
    update_subscription(webhook.pk, {"options": {"cdevents": "0.5.0"}}, by=world.oskar)
    queue_test_message(webhook.pk, by=world.oskar)
    send_due()
    Draft202012Validator(SCHEMA).validate(json.loads(receiver.received[1][1]))


@pytest.mark.parametrize(("typed", "stored"), [("", "0.5.0"), ("cdevents = legacy", "legacy")])
def test_form_defaults_to_the_schema(world, secrets, receiver, client, typed, stored):
    client.force_login(world.oskar)
    fields = {"address": receiver.url, "secret": "signing", "project": world.project.pk}
    client.post(
        "/account/notifications/new/webhook/", {**fields, "events": ["deployed"], "options": typed}
    )
    assert Subscription.objects.get(channel="webhook").options == {"cdevents": stored}


def test_unknown_version_is_rejected(world, secrets, receiver):
    with pytest.raises(InvalidInput, match=r"Set cdevents to 0\.5\.0 or legacy"):
        add_webhook(world, receiver, options={"cdevents": "0.4.1"})
