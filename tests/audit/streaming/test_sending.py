"""Every sealed entry is delivered at least once, in log order, with its leaf index."""

import base64
import hashlib
import hmac
import json
from datetime import timedelta

import orjson
import pytest
from django.utils import timezone

from audit.models import Checkpoint, Event, Leaf
from audit.streaming import sending
from audit.streaming.batches import get_signed_log
from audit.streaming.lag import get_streaming_lags
from audit.streaming.models import Destination
from audit.streaming.sending import deliver_pending, get_backoff_seconds
from audit.streaming.transports.webhook import WebhookTransport
from audit.tlog.notes import open_checkpoint
from tests.audit.sealed_log import tamper
from tests.audit.streaming.destinations import (
    indexes,
    make_destination,
    messages_of,
    records_of,
    send,
    skip_backoff,
)
from tests.deployments.webhook_receiver import Receiver
from tests.support.audit_log import sequence, write

pytestmark = pytest.mark.django_db(transaction=True)


def all_indexes() -> list[int]:
    """Return the indexes of all sealed entries."""
    return list(range(Leaf.objects.count()))


# Payloads


def test_record_has_leaf_index_leaf_hash_and_checkpoint_size(webhook, receiver, log):
    log.grow(3)
    first = Checkpoint.objects.get().size
    log.grow(2)
    second = Checkpoint.objects.order_by("-size").first().size
    send(webhook)
    records = records_of(receiver)
    leaves = {leaf.idx: bytes(leaf.leaf_hash).hex() for leaf in Leaf.objects.all()}
    assert indexes(records) == sorted(leaves)
    for record in records:
        index = record["leaf_index"]
        assert record["leaf_hash"] == leaves[index]
        assert record["checkpoint_size"] == (first if index < first else second)


def test_entry_bytes_are_sent_unchanged(webhook, receiver, log):
    log.grow(3)
    send(webhook)
    body = receiver.received[0][1]
    raw = body.partition(b'"records":[')[2]
    for record in records_of(receiver):
        event = Event.objects.get(leaf__idx=record["leaf_index"])
        assert bytes(event.entry) in raw
        assert hashlib.sha256(b"\x00" + bytes(event.entry)).hexdigest() == record["leaf_hash"]


def test_message_signature_covers_id_timestamp_and_body(webhook, receiver, log):
    log.grow(2)
    send(webhook)
    headers, body = receiver.received[0]
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    digest = hmac.new(b"secret-of-the-siem", signed, hashlib.sha256).digest()
    assert headers["webhook-signature"] == f"v1,{base64.b64encode(digest).decode()}"
    assert "authorization" not in headers


def test_message_includes_latest_checkpoint(webhook, receiver, log):
    log.grow(2)
    log.grow(2)
    send(webhook)
    [message] = messages_of(receiver)
    checkpoint, _, _ = open_checkpoint(message["log_checkpoint"].encode(), [log.key.verifier])
    assert checkpoint.size == Leaf.objects.count()


def test_unsigned_entries_are_not_sent(webhook, receiver, log):
    log.grow(2)
    write("thing/1", 3)
    send(webhook)
    sent = len(records_of(receiver))
    sequence()  # sequenced but not signed
    send(webhook)
    assert len(records_of(receiver)) == sent
    log.seal()
    send(webhook)
    assert indexes(records_of(receiver)) == list(range(sent + 3))


def test_names_and_free_text_are_not_sent(webhook, receiver, log, admin):
    send(webhook)
    log.seal()
    send(webhook)
    created = [
        r for r in records_of(receiver) if r["entry"]["body"]["type"] == "audit.stream_created"
    ]
    assert created
    assert created[0]["entry"]["body"]["actor"]["id"] == admin.pseudonym
    assert admin.display_name.encode() not in receiver.received[-1][1]


def test_ocsf_records_include_log_position(log, admin, secrets, receiver):
    destination = make_destination(
        admin, kind="webhook", url=receiver.url, signing_secret="siem", format="ocsf"
    )
    log.grow(2)
    send(destination)
    records = records_of(receiver)
    leaves = {leaf.idx: bytes(leaf.leaf_hash).hex() for leaf in Leaf.objects.all()}
    assert [r["unmapped"]["leaf_index"] for r in records] == sorted(leaves)
    for record in records:
        position = record["unmapped"]
        assert position["leaf_hash"] == leaves[position["leaf_index"]]
        assert position["checkpoint_size"] == len(leaves)
        assert record["type_uid"] == record["class_uid"] * 100 + record["activity_id"]


def test_ndjson_layout_ends_with_checkpoint(log, admin, secrets, receiver):
    (secrets / "hec").write_text("Splunk 1234-abcd\n")
    destination = make_destination(
        admin, kind="webhook", url=receiver.url, signing_secret="siem", layout="lines",
        authorization_secret="hec",
    )  # fmt: skip
    log.grow(2)
    send(destination)
    headers, body = receiver.received[0]
    *records, checkpoint = [json.loads(line) for line in body.splitlines()]
    assert indexes(records) == list(range(len(records)))
    assert open_checkpoint(checkpoint["checkpoint"].encode(), [log.key.verifier])
    assert headers["content-type"] == "application/x-ndjson"
    assert headers["authorization"] == "Splunk 1234-abcd"


def test_modified_entry_is_not_sent(webhook, receiver, log):
    log.grow(3)
    tamper(
        "UPDATE audit_event SET entry = 'forged'"
        " WHERE id = (SELECT event_id FROM audit_leaf WHERE idx = 1)"
    )
    send(webhook)
    webhook.refresh_from_db()
    assert receiver.received == []
    assert "Entry 1 was modified" in webhook.trouble


def test_missing_entry_is_sent_as_placeholder(webhook, receiver, log):
    log.grow(3)
    tamper("DELETE FROM audit_event WHERE id = (SELECT event_id FROM audit_leaf WHERE idx = 1)")
    send(webhook)
    records = records_of(receiver)
    assert indexes(records) == list(range(len(records)))
    assert records[1]["entry"] is None
    assert records[1]["leaf_hash"] == bytes(Leaf.objects.get(idx=1).leaf_hash).hex()


# Cursor


def test_cursor_advances_only_after_acknowledgment(webhook, receiver, log):
    receiver.answers = [(500, {}, b"out of order"), (200, {}, b"")]
    log.grow(2)
    send(webhook)
    assert (webhook.next_index, webhook.failures) == (0, 1)
    assert webhook.trouble == "The destination returned HTTP 500: out of order"
    send(skip_backoff(webhook))
    assert (webhook.next_index, webhook.failures, webhook.trouble) == (len(all_indexes()), 0, "")


def test_retried_batch_keeps_its_ids_when_log_grows(webhook, receiver, log):
    receiver.answers = [(503, {}, b""), (200, {}, b"")]
    log.grow(2)
    send(webhook)
    log.grow(5)
    send(skip_backoff(webhook))
    first, retried, rest = receiver.received
    assert first[0]["webhook-id"] == retried[0]["webhook-id"] != rest[0]["webhook-id"]
    one, two = (json.loads(body)["records"] for _, body in (first, retried))
    assert one == two
    ids = [record["id"] for record in records_of(receiver)[len(one) :]]
    assert len(ids) == len(set(ids)) == Leaf.objects.count()


def test_batches_are_limited_by_count_and_size(webhook, receiver, log, monkeypatch):
    monkeypatch.setattr(WebhookTransport, "max_records", 4)
    log.grow(9)
    send(webhook)
    sizes = [len(m["records"]) for m in messages_of(receiver)]
    assert (sum(sizes), max(sizes)) == (len(all_indexes()), 4)
    monkeypatch.setattr(WebhookTransport, "max_bytes", 700)
    log.grow(5)
    send(webhook)
    for message in messages_of(receiver)[len(sizes) :]:
        size = sum(len(orjson.dumps(item["entry"])) for item in message["records"])
        assert len(message["records"]) == 1 or size <= 700


def test_destination_can_start_at_current_position(log, admin, secrets, receiver):
    log.grow(5)
    destination = make_destination(
        admin, kind="webhook", url=receiver.url, signing_secret="siem", from_now=True
    )
    before = destination.next_index
    assert before == Leaf.objects.count()
    log.grow(1)
    send(destination)
    assert indexes(records_of(receiver)) == [
        before,
        before + 1,
    ]  # the first one is the destination's creation event


def test_reopened_log_is_sent_from_first_entry(webhook, receiver, log):
    log.grow(2)
    send(webhook)
    Destination.objects.filter(pk=webhook.pk).update(origin="another.example/log")
    send(webhook)
    records = records_of(receiver)
    assert indexes(records) == 2 * all_indexes()


# Backpressure


def test_delivery_respects_retry_after(webhook, receiver, log):
    log.grow(1)
    for status, header, seconds in ((429, "17", 17), (503, "120", 120), (503, "9" * 12, 3600)):
        receiver.answers = [(status, {"Retry-After": header}, b"")]
        before = len(receiver.received)
        send(skip_backoff(webhook))
        wait = (webhook.not_before - timezone.now()).total_seconds()
        assert seconds - 10 < wait <= seconds
        send(webhook)
        assert len(receiver.received) == before + 1


def test_retry_after_in_past_allows_immediate_retry(webhook, receiver, log):
    past = {"Retry-After": "Fri, 31 Dec 1999 23:59:59 GMT"}
    receiver.answers = [(429, past, b""), (200, {}, b"")]
    log.grow(1)
    send(send(webhook))
    assert (webhook.next_index, len(receiver.received)) == (len(all_indexes()), 2)


def test_backoff_doubles_up_to_maximum_with_jitter():
    for failures, maximum in ((1, 2), (2, 4), (5, 32), (9, 300), (5000, 300)):
        delays = {get_backoff_seconds(failures) for _ in range(50)}
        assert all(maximum / 2 <= item <= maximum for item in delays)
        assert len(delays) > 1


def test_transient_errors_drop_no_records(webhook, receiver, log):
    statuses = [301, 401, 403, 404, 405, 408, 409, 410, 500, 502]
    receiver.answers = [(status, {}, b"no") for status in statuses]
    log.grow(1)
    for status in statuses:
        send(skip_backoff(webhook))
        assert webhook.trouble == f"The destination returned HTTP {status}: no"
    assert (webhook.next_index, webhook.failures) == (0, len(statuses))
    assert not webhook.dead_letters.exists()


# Outgoing request guard and secrets


def test_private_address_requires_allowed_hosts_entry(webhook, receiver, log, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    log.grow(1)
    send(webhook)
    assert receiver.received == []
    assert "OUTGOING_ALLOWED_HOSTS" in webhook.trouble


def test_nothing_is_sent_without_signing_secret(webhook, receiver, log, secrets):
    log.grow(1)
    for content in ("", "whsec_!!", "whsec_", "\n", None):
        (secrets / "siem").unlink()
        if content is not None:
            (secrets / "siem").write_text(content)
        send(skip_backoff(webhook))
        assert "STREAMING_SECRETS_DIR" in webhook.trouble
        (secrets / "siem").touch()
    assert receiver.received == []


def test_secret_echoed_by_receiver_is_redacted(log, admin, secrets, receiver, caplog):
    (secrets / "door").write_text("Bearer open-sesame-42")
    destination = make_destination(
        admin, kind="webhook", url=receiver.url, signing_secret="siem", authorization_secret="door"
    )
    receiver.answers = [(403, {}, b"Bearer open-sesame-42 is not welcome; open-sesame-42!")]
    log.grow(1)
    send(destination)
    assert destination.trouble.startswith(
        "The destination returned HTTP 403: [removed] is not welcome"
    )
    assert "open-sesame" not in destination.trouble + caplog.text


def test_invalid_authorization_header_is_not_sent(log, admin, secrets, receiver):
    (secrets / "door").write_text("Bearer open\r\nx-evil: 1")
    destination = make_destination(
        admin, kind="webhook", url=receiver.url, signing_secret="siem", authorization_secret="door"
    )
    log.grow(1)
    send(destination)
    assert receiver.received == []
    assert "one line of ASCII" in destination.trouble
    assert "evil" not in destination.trouble


# Lease


def test_lease_prevents_concurrent_delivery(webhook, receiver, log):
    log.grow(2)
    results = []

    def another(_body):
        from django.db import connection  # noqa: PLC0415 -- the receiver's thread has its own

        results.append(deliver_pending(webhook.pk, worker="two"))
        connection.close()

    receiver.on_request.append(another)
    send(webhook)
    assert results == [False]
    assert indexes(records_of(receiver)) == all_indexes()


def test_worker_that_lost_lease_does_not_advance_cursor(webhook, receiver, log):
    log.grow(2)

    def taken(_body):
        from django.db import connection  # noqa: PLC0415 -- the receiver's thread has its own

        Destination.objects.filter(pk=webhook.pk).update(lease_holder="two")
        connection.close()

    receiver.on_request.append(taken)
    send(webhook)
    assert (webhook.next_index, webhook.lease_holder) == (0, "two")


def test_expired_lease_is_taken_over_and_same_batch_is_sent(webhook, receiver, log):
    log.grow(2)
    claimed = sending.claim_destination(webhook.pk, worker="dead")
    sending.DeliverySession(claimed)._write(sending_until=2, origin=get_signed_log()[0])
    log.grow(3)
    assert not deliver_pending(webhook.pk, worker="two")
    Destination.objects.filter(pk=webhook.pk).update(lease_until=timezone.now() - timedelta(1))
    send(webhook, worker="two")
    first, second = (indexes(message["records"]) for message in messages_of(receiver))
    assert (first, first + second) == ([0, 1], all_indexes())


# Lag


def test_lag_reports_entry_count_and_age(webhook, receiver, log, django_assert_num_queries):
    log.grow(4)
    others = [
        make_destination(webhook.created_by, name=f"other-{n}", kind="file", file_name=f"{n}.jsonl")
        for n in range(3)
    ]
    with django_assert_num_queries(4):
        lags = get_streaming_lags([webhook, *others])
    assert {lag.entries for lag in lags.values()} == {len(all_indexes())}
    assert all(lag.seconds > 0 for lag in lags.values())
    send(webhook)
    assert get_streaming_lags([webhook])[webhook.pk].entries == 0
    assert get_streaming_lags([webhook])[webhook.pk].seconds == 0


def test_metrics_report_destination_lag(webhook, log, client):
    log.grow(4)
    text = client.get("/metrics").content.decode()
    assert f'audit_stream_behind_entries{{destination="siem"}} {len(all_indexes())}.0\n' in text
    for name in ("behind_seconds", "dead_letters", "failures", "paused"):
        assert f'audit_stream_{name}{{destination="siem"}}' in text


def test_connection_error_is_recorded_as_failure(log, admin, secrets):
    receiver = Receiver()
    url = receiver.url
    receiver.stop()  # the port is now closed
    destination = make_destination(admin, kind="webhook", url=url, signing_secret="siem")
    log.grow(1)
    send(destination)
    assert "did not respond" in destination.trouble
    assert destination.failures == 1
