"""What leaves for systems and channels, and what becomes of it when they do not take it."""

import base64
import hmac
import json

import pytest
from django.core import mail

from audit.models import Event
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.resend_delivery import resend_delivery
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery
from tests import factories
from tests.integrations.notifications.helpers import later, read, read_and_send, send


@pytest.fixture
def webhook(world, secrets, receiver):
    return subscribe(
        channel="webhook",
        address=receiver.url,
        secret="signing",
        events=["signature_missing", "deployed"],
        project=world.project,
        by=world.oskar,
    )


def chat(world, channel, **more):
    wanted = {"events": ["signature_missing"], "project": world.project, **more}
    return subscribe(channel=channel, secret="chat", by=world.oskar, **wanted)


def test_a_webhook_is_signed_and_carries_a_cloud_event(world, webhook, receiver):
    request = world.request()
    read_and_send()
    ((headers, body),) = receiver.received
    secret = base64.b64decode("Z2F0ZWhvdXNlLXRlc3QtdmVjdG9yLTI0Yg==")
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    wanted = base64.b64encode(hmac.digest(secret, signed, "sha256")).decode()
    assert headers["webhook-signature"] == f"v1,{wanted}"
    event = json.loads(body)
    assert headers["ce-id"] == headers["webhook-id"] == event["context"]["id"]
    assert headers["ce-type"] == event["context"]["type"]
    assert (
        event["context"]["type"] == "dev.cdeventsx.gatehouse-changerequest.signaturemissing.0.1.0"
    )
    assert event["subject"]["content"]["changeRequest"] == request.label


def test_a_webhook_names_no_people(world, webhook, receiver):
    world.request()
    read_and_send()
    said = receiver.received[0][1].decode()
    assert "priya" not in said.lower() and "raman" not in said.lower()


def test_an_event_fits_the_published_schema_of_custom_events(world, webhook, receiver):
    import jsonschema  # noqa: PLC0415 -- only here

    world.request()
    read_and_send()
    jsonschema.validate(json.loads(receiver.received[0][1]), CUSTOM_EVENT)


def test_what_is_not_taken_comes_again_under_the_same_id(world, webhook, receiver):
    receiver.answers = [(503, {}, b"later"), (200, {}, b"")]
    world.request()
    read_and_send()
    assert len(receiver.received) == 1
    webhook.refresh_from_db()
    assert webhook.trouble == "It answered 503: later"
    send()
    assert len(receiver.received) == 1  # it is left alone for a moment
    later(minutes=1)
    send()
    first, second = receiver.received
    assert first[0]["webhook-id"] == second[0]["webhook-id"]
    assert Delivery.objects.get(subscription=webhook).state == "sent"


def test_who_asks_for_time_gets_it(world, webhook, receiver):
    receiver.answers = [(429, {"retry-after": "600"}, b""), (200, {}, b"")]
    world.request()
    read_and_send()
    later(minutes=9)
    send()
    assert len(receiver.received) == 1
    later(minutes=2)
    send()
    assert len(receiver.received) == 2


def test_gone_ends_a_subscription_and_leaves_its_event(world, webhook, receiver):
    receiver.answers = [(410, {}, b"")]
    world.request()
    read_and_send()
    webhook.refresh_from_db()
    assert webhook.ended_at and "410" in webhook.ended_because
    assert Event.objects.filter(type="notifications.ended").count() == 1
    world.deployed()
    read_and_send()
    assert len(receiver.received) == 1


def test_a_redirect_is_not_followed(world, webhook, receiver):
    receiver.answers = [(302, {"location": "https://elsewhere.example.com/"}, b"")]
    world.request()
    read_and_send()
    webhook.refresh_from_db()
    assert "points elsewhere" in webhook.trouble


def test_a_receiver_that_stays_away_is_given_up_after_days_and_can_be_sent_to_again(
    world, webhook, receiver
):
    receiver.answers = [(500, {}, b"")]
    world.request()
    read_and_send()
    for _ in range(10):
        later(days=1)
        send()
    lost = Delivery.objects.get(subscription=webhook)
    assert lost.state == "given_up"
    receiver.answers = [(200, {}, b"")]
    resend_delivery(lost.pk, by=world.oskar)
    send()
    lost.refresh_from_db()
    assert lost.state == "sent"
    assert len({headers["webhook-id"] for headers, _ in receiver.received}) == 1


def test_a_dead_receiver_delays_nobody_else(world, webhook, receiver):
    receiver.answers = [(500, {}, b"")]
    world.request()
    assert set(read_and_send()) == {"tom", "sofia"}


def test_a_secret_that_is_not_there_is_said_and_nothing_is_lost(world, webhook, secrets, receiver):
    text = (secrets / "signing").read_text()
    (secrets / "signing").unlink()
    world.request()
    read_and_send()
    webhook.refresh_from_db()
    assert "NOTIFICATION_SECRETS_DIR" in webhook.trouble
    (secrets / "signing").write_text(text)
    later(minutes=1)
    send()
    assert len(receiver.received) == 1


def test_slack_rings_nobody_with_what_somebody_typed(world, secrets, receiver):
    chat(world, "slack")
    request = world.request(reason="<!channel> please *approve* <https://evil.example.com|this>")
    read_and_send()
    said = receiver.received[0][1].decode()
    assert "<!channel>" not in said and "&lt;!channel&gt;" in said
    assert "<https://evil" not in said
    sent = json.loads(said)
    assert sent["text"] == f"[payments] {request.label} needs a signature for staging"


def test_teams_gets_a_card_whose_text_is_text(world, secrets, receiver):
    chat(world, "teams")
    request = world.request(reason="[click](https://evil.example.com) **now**")
    read_and_send()
    card = json.loads(receiver.received[0][1])["attachments"][0]["content"]
    assert {block["type"] for block in card["body"]} == {"RichTextBlock"}  # reads no Markdown
    assert card["actions"][0]["url"].endswith(f"/change-requests/{request.label}/")


def test_a_channel_that_slack_has_archived_ends_the_subscription(world, secrets, receiver):
    slack = chat(world, "slack")
    receiver.answers = [(404, {}, b"no_service")]
    world.request()
    read_and_send()
    slack.refresh_from_db()
    assert slack.ended_at
    assert receiver.url not in slack.ended_because


def test_a_message_to_one_environment_only_tells_of_that_one(world, secrets, receiver):
    chat(world, "slack", environment=world.production)
    release = world.release()
    world.request(release)
    read_and_send()
    assert receiver.received == []


def test_html_and_line_ends_in_a_mail_are_text(world):
    world.request(reason="<b>now</b>\r\nBcc: everybody@example.com")
    read_and_send()
    letter = mail.outbox[0]
    page = letter.alternatives[0].content
    assert "<b>now" not in page and "&lt;b&gt;now" in page
    assert "Bcc" not in letter.message()


def test_a_flood_comes_as_one_list(world):
    for _ in range(8):
        world.request()
    got = read_and_send()
    assert got["tom"] == ["[payments] 8 messages from Gatehouse"]
    assert mail.outbox[0].body.count("needs a signature") == 8


def test_what_follows_a_flood_waits_for_ten_minutes(world):
    for _ in range(5):
        world.request()
        read_and_send()
    world.request()
    assert read_and_send() == {}
    later(minutes=11)
    assert len(read_and_send()["tom"]) == 1


def test_a_test_message_says_whether_it_arrived(world, webhook, receiver):
    asked = queue_test_message(webhook.pk, by=world.oskar)
    send()
    asked.refresh_from_db()
    assert (asked.state, asked.answer) == ("sent", "It answered 202.")


def test_a_storm_costs_few_queries(world, webhook, django_assert_max_num_queries):
    for _ in range(4):
        world.request()
    read()  # the personal subscriptions are there
    Delivery.objects.all().delete()
    with django_assert_max_num_queries(16):
        read()


def test_who_may_not_manage_the_project_sends_nothing_of_it_elsewhere(world, secrets, receiver):
    from catalog.errors import NotPermitted  # noqa: PLC0415 -- only here

    for by, project in ((world.tom, world.project), (world.oskar, None)):
        with pytest.raises(NotPermitted):
            subscribe(channel="slack", secret="chat", events=["deployed"], project=project, by=by)
    subscribe(channel="slack", secret="chat", events=["deployed"], by=factories.admin())


CUSTOM_EVENT = {
    # What github.com/cdevents/spec demands in custom/schema.json.
    "type": "object",
    "required": ["context", "subject"],
    "additionalProperties": False,
    "properties": {
        "context": {
            "type": "object",
            "required": ["version", "id", "source", "type", "timestamp"],
            "additionalProperties": False,
            "properties": {
                "version": {"type": "string", "minLength": 1},
                "id": {"type": "string", "minLength": 1},
                "source": {"type": "string", "minLength": 1},
                "type": {
                    "type": "string",
                    "pattern": r"^dev\.cdeventsx\.[a-zA-Z0-9]+-[a-zA-Z]+\.[a-zA-Z]+\.[0-9]\.[0-9]\.[0-9]$",
                },
                "timestamp": {"type": "string"},
            },
        },
        "subject": {
            "type": "object",
            "required": ["id", "type", "content"],
            "additionalProperties": False,
            "properties": {
                "id": {"type": "string", "minLength": 1},
                "source": {"type": "string", "minLength": 1},
                "type": {"type": "string", "pattern": "^[a-zA-Z0-9]+-[a-zA-Z]+$"},
                "content": {"type": "object"},
            },
        },
    },
}
