"""Replaying part of the log to a destination that lost it."""

from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.db import connection

from assurance.destinations.actions.replay import replay_destination
from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from audit.streaming.errors import StreamingError, StreamingInvalidState
from audit.streaming.models import DeadLetter, Destination
from tests.audit.streaming.destinations import indexes, lines_of, path_of, records_of, send

pytestmark = pytest.mark.django_db(transaction=True)


def test_replay_resends_same_records_from_index(webhook, receiver, log, admin):
    log.grow(5)
    reached = send(webhook).next_index
    first = {record["leaf_index"]: record["id"] for record in records_of(receiver)}
    receiver.received.clear()
    replay_destination(webhook.pk, from_index=3, by=admin)
    log.seal()
    assert send(webhook).next_index == reached + 1  # includes the replay event
    resent = records_of(receiver)
    assert indexes(resent) == list(range(3, reached + 1))
    assert all(first.get(record["leaf_index"], record["id"]) == record["id"] for record in resent)
    [event] = attach_descriptions(Event.objects.filter(type="audit.stream_replayed"))
    assert event.sentence == (
        f"{admin.display_name} replayed the log to the destination siem from entry 3; its "
        f"previous position was {reached}."
    )


def test_replay_clears_backoff(webhook, receiver, log, admin):
    log.grow(2)
    send(webhook)
    receiver.answers = [(503, {}, b"")]
    log.grow(1)
    assert send(webhook).failures == 1
    replayed = replay_destination(webhook.pk, from_index=0, by=admin)
    assert (replayed.failures, replayed.trouble, replayed.not_before) == (0, "", None)


@pytest.mark.parametrize("index", [-1, "reached", 10**18])
def test_replay_rejects_index_out_of_range(file, log, admin, index):
    log.grow(2)
    reached = send(file).next_index
    with pytest.raises(StreamingError, match=f"from 0 to {reached - 1}") as raised:
        replay_destination(file.pk, from_index=reached if index == "reached" else index, by=admin)
    assert raised.value.field == "from_index"
    assert Destination.objects.get().next_index == reached


def test_replay_fails_before_first_delivery(file, log, admin):
    with pytest.raises(StreamingError, match="nothing has been sent"):
        replay_destination(file.pk, from_index=0, by=admin)


def test_replay_fails_when_destination_is_on_previous_log(file, log, admin):
    log.grow(2)
    send(file)
    Destination.objects.update(origin="former.example/log")
    with pytest.raises(StreamingInvalidState, match="has not started streaming the current log"):
        replay_destination(file.pk, from_index=0, by=admin)


def test_in_flight_batch_does_not_undo_replay(webhook, receiver, log, admin):
    log.grow(3)
    send(webhook)
    log.grow(2)

    def replays(_body):
        receiver.on_request.clear()
        replay_destination(webhook.pk, from_index=1, by=admin)
        connection.close()  # the receiver thread's connection

    receiver.on_request.append(replays)
    receiver.received.clear()
    assert send(webhook).next_index == 1
    in_flight = indexes(records_of(receiver))
    receiver.received.clear()
    send(webhook)
    resent = indexes(records_of(receiver))
    assert resent == list(range(1, resent[-1] + 1))
    assert set(in_flight) <= set(resent)


def test_replay_resolves_undelivered_events(file, log, admin):
    log.grow(4)
    origin = send(file).origin
    for number, log_origin in ((0, origin), (2, origin), (3, "former.example/log")):
        DeadLetter.objects.create(
            destination=file, origin=log_origin, index=number, reason="No.", tries=3
        )
    replay_destination(file.pk, from_index=1, by=admin)
    send(file)
    undelivered = DeadLetter.objects.open().order_by("index")
    assert list(undelivered.values_list("index", flat=True)) == [0, 3]
    assert indexes(lines_of(path_of(file))).count(2) == 2


def test_replay_destination_command(file, log, admin):
    log.grow(2)
    send(file)
    out = StringIO()
    call_command("replay_destination", "siem", "--from=1", "--by=admin", stdout=out)
    assert "Replaying the audit log to destination siem from entry 1." in out.getvalue()
    assert Destination.objects.get().next_index == 1
    event = Event.objects.filter(type="audit.stream_replayed").get()
    assert event.facts["source"]["channel"] == "command"
    for arguments, message in (
        (["siem", "--from=0", "--by=nobody"], "nobody does not exist"),
        (["elsewhere", "--from=0", "--by=admin"], "elsewhere does not exist"),
        (["siem", "--from=99", "--by=admin"], "Enter an index from 0"),
    ):
        with pytest.raises(CommandError, match=message):
            call_command("replay_destination", *arguments)
