"""Outgoing notification channels: payloads, retries and failures."""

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
from tests.integrations.notifications.helpers import (
    advance_time,
    queue_all,
    queue_and_send,
    send_due,
)
from tests.support.closed_port import CLOSED_URL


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


def chat(world, channel, **extra):
    fields = {"events": ["signature_missing"], "project": world.project, **extra}
    return subscribe(channel=channel, secret="chat", by=world.oskar, **fields)


def test_webhook_is_signed_and_contains_cloud_event(world, webhook, receiver):
    request = world.request()
    queue_and_send()
    ((headers, body),) = receiver.received
    secret = base64.b64decode("Z2F0ZWhvdXNlLXRlc3QtdmVjdG9yLTI0Yg==")
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    fields = base64.b64encode(hmac.digest(secret, signed, "sha256")).decode()
    assert headers["webhook-signature"] == f"v1,{fields}"
    event = json.loads(body)
    assert headers["ce-id"] == headers["webhook-id"] == event["context"]["id"]
    assert headers["ce-type"] == event["context"]["type"]
    assert (
        event["context"]["type"] == "dev.cdeventsx.gatehouse-changerequest.signaturemissing.0.1.0"
    )
    assert event["subject"]["content"]["changeRequest"] == request.label


def test_webhook_contains_no_user_names(world, webhook, receiver):
    world.request()
    queue_and_send()
    body = receiver.received[0][1].decode()
    assert "priya" not in body.lower() and "raman" not in body.lower()


def test_failed_delivery_is_retried_with_same_id(world, webhook, receiver):
    receiver.answers = [(503, {}, b"later"), (200, {}, b"")]
    world.request()
    queue_and_send()
    assert len(receiver.received) == 1
    webhook.refresh_from_db()
    assert webhook.trouble == "The server returned HTTP 503: later"
    send_due()
    assert len(receiver.received) == 1  # still backing off
    advance_time(minutes=1)
    send_due()
    first, second = receiver.received
    assert first[0]["webhook-id"] == second[0]["webhook-id"]
    assert Delivery.objects.get(subscription=webhook).state == "sent"


def test_delivery_respects_retry_after(world, webhook, receiver):
    receiver.answers = [(429, {"retry-after": "600"}, b""), (200, {}, b"")]
    world.request()
    queue_and_send()
    advance_time(minutes=9)
    send_due()
    assert len(receiver.received) == 1
    advance_time(minutes=2)
    send_due()
    assert len(receiver.received) == 2


def test_http_410_ends_subscription_and_records_event(world, webhook, receiver):
    receiver.answers = [(410, {}, b"")]
    world.request()
    queue_and_send()
    webhook.refresh_from_db()
    assert webhook.ended_at and "410" in webhook.ended_because
    assert Event.objects.filter(type="notifications.ended").count() == 1
    world.deployed()
    queue_and_send()
    assert len(receiver.received) == 1


def test_redirect_is_not_followed(world, webhook, receiver):
    receiver.answers = [(302, {"location": f"{CLOSED_URL}/"}, b"")]
    world.request()
    queue_and_send()
    webhook.refresh_from_db()
    assert "does not follow redirects" in webhook.trouble


def test_delivery_is_abandoned_after_days_and_can_be_resent(world, webhook, receiver):
    receiver.answers = [(500, {}, b"")]
    world.request()
    queue_and_send()
    for _ in range(10):
        advance_time(days=1)
        send_due()
    delivery = Delivery.objects.get(subscription=webhook)
    assert delivery.state == "given_up"
    receiver.answers = [(200, {}, b"")]
    resend_delivery(delivery.pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    assert delivery.state == "sent"
    assert len({headers["webhook-id"] for headers, _ in receiver.received}) == 1


def test_failing_receiver_does_not_delay_others(world, webhook, receiver):
    receiver.answers = [(500, {}, b"")]
    world.request()
    assert set(queue_and_send()) == {"tom", "sofia"}


def test_missing_secret_is_reported_and_delivery_is_retried(world, webhook, secrets, receiver):
    text = (secrets / "signing").read_text()
    (secrets / "signing").unlink()
    world.request()
    queue_and_send()
    webhook.refresh_from_db()
    assert "NOTIFICATION_SECRETS_DIR" in webhook.trouble
    (secrets / "signing").write_text(text)
    advance_time(minutes=1)
    send_due()
    assert len(receiver.received) == 1


def test_slack_message_escapes_mentions_and_links(world, secrets, receiver):
    chat(world, "slack")
    request = world.request(reason="<!channel> please *approve* <https://evil.example.com|this>")
    queue_and_send()
    body = receiver.received[0][1].decode()
    assert "<!channel>" not in body and "&lt;!channel&gt;" in body
    assert "<https://evil" not in body
    sent = json.loads(body)
    assert sent["text"].startswith(f"[payments] {request.label} needs approval for staging <http")
    assert {block["type"] for block in sent["blocks"]} == {"section"}  # a button needs an app
    assert sent["blocks"][-1]["text"]["text"].endswith("/|Review change request>")


@pytest.mark.parametrize("count", [1, 6])
def test_slack_text_has_links_for_mattermost(world, secrets, receiver, count):
    # Mattermost ignores blocks: github.com/mattermost/mattermost/issues/14973.
    chat(world, "slack")
    requests = [world.request() for _ in range(count)]
    queue_and_send()
    ((_, body),) = receiver.received
    for request in requests:
        assert f"/{request.label}/|Review change request>" in json.loads(body)["text"]


def test_teams_card_renders_user_text_literally(world, secrets, receiver):
    chat(world, "teams")
    request = world.request(reason="[click](https://evil.example.com) **now**")
    queue_and_send()
    card = json.loads(receiver.received[0][1])["attachments"][0]["content"]
    assert {block["type"] for block in card["body"]} == {
        "RichTextBlock"
    }  # does not render Markdown
    assert card["actions"][0]["url"].endswith(f"/change-requests/{request.label}/")


def test_archived_slack_channel_ends_subscription(world, secrets, receiver):
    slack = chat(world, "slack")
    receiver.answers = [(404, {}, b"no_service")]
    world.request()
    queue_and_send()
    slack.refresh_from_db()
    assert slack.ended_at
    assert receiver.url not in slack.ended_because


def test_environment_subscription_ignores_other_environments(world, secrets, receiver):
    chat(world, "slack", environment=world.production)
    release = world.release()
    world.request(release)
    queue_and_send()
    assert receiver.received == []


def test_email_escapes_html_and_line_breaks(world):
    world.request(reason="<b>now</b>\r\nBcc: everybody@example.com")
    queue_and_send()
    message = mail.outbox[0]
    page = message.alternatives[0].content
    assert "<b>now" not in page and "&lt;b&gt;now" in page
    assert "Bcc" not in message.message()


def test_burst_of_messages_is_sent_as_one_digest(world):
    for _ in range(8):
        world.request()
    subjects = queue_and_send()
    assert subjects["tom"] == ["[payments] 8 requests need your approval"]
    assert mail.outbox[0].body.count("needs approval for staging") == 8


def test_message_after_burst_is_delayed_ten_minutes(world):
    for _ in range(5):
        world.request()
        queue_and_send()
    world.request()
    assert queue_and_send() == {}
    advance_time(minutes=11)
    assert len(queue_and_send()["tom"]) == 1


def test_message_records_response(world, webhook, receiver):
    delivery = queue_test_message(webhook.pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    assert (delivery.state, delivery.answer) == ("sent", "Accepted with HTTP 202.")


def test_queuing_many_events_has_bounded_query_count(world, webhook, django_assert_max_num_queries):
    for _ in range(4):
        world.request()
    queue_all()  # creates the personal subscriptions
    Delivery.objects.all().delete()
    with django_assert_max_num_queries(16):
        queue_all()


def test_subscribing_a_channel_requires_admin_permission(world, secrets, receiver):
    from catalog.errors import NotPermitted  # noqa: PLC0415 -- only here

    for by, project in ((world.tom, world.project), (world.oskar, None)):
        with pytest.raises(NotPermitted):
            subscribe(channel="slack", secret="chat", events=["deployed"], project=project, by=by)
    subscribe(channel="slack", secret="chat", events=["deployed"], by=factories.admin())
