"""Entries that a destination permanently rejects are stored as undelivered while streaming continues."""

import json

import pytest
from django.db import IntegrityError, connection

from assurance.destinations.actions.dismiss import dismiss_dead_letters
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.resume import resume_destination
from assurance.destinations.actions.retry import retry_dead_letters
from audit.models import Event, Leaf
from audit.reading.descriptions import attach_descriptions
from audit.streaming import sending
from audit.streaming.errors import StreamingError, StreamingInvalidState
from audit.streaming.lag import get_streaming_lags
from audit.streaming.models import DeadLetter
from audit.streaming.sending import MAX_ATTEMPTS, MAX_CONSECUTIVE_REJECTIONS
from tests.audit.streaming.destinations import indexes, records_of, send, skip_backoff

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def rejecting_receiver(receiver):
    """A receiver that rejects batches with an index in `.refused` and records the rest in `.taken`."""
    receiver.refused, receiver.taken = set(), []

    def respond(body):
        message = json.loads(body)
        batch = indexes(message["records"])
        if receiver.refused & set(batch):
            receiver.answers = [(422, {}, b"I do not take this")]
        else:
            receiver.taken += batch
            receiver.answers = [(200, {}, b"")]

    receiver.on_request.append(respond)
    return receiver


def drain(destination):
    """Deliver until nothing is left to try, skipping the backoff."""
    before = None
    while before != (destination.next_index, destination.tries, destination.is_paused):
        before = (destination.next_index, destination.tries, destination.is_paused)
        send(skip_backoff(destination))
    return destination


def test_rejected_record_is_set_aside_and_others_are_delivered(webhook, rejecting_receiver, log):
    log.grow(9)
    rejecting_receiver.refused = {4}
    drain(webhook)
    assert sorted(rejecting_receiver.taken) == [n for n in range(Leaf.objects.count()) if n != 4]
    assert rejecting_receiver.taken == sorted(rejecting_receiver.taken)  # still in log order
    undelivered = DeadLetter.objects.get()
    assert (undelivered.index, undelivered.tries) == (4, MAX_ATTEMPTS)
    assert undelivered.reason == "The destination returned HTTP 422: I do not take this"
    alone = [m for m in rejecting_receiver.received if indexes(json.loads(m[1])["records"]) == [4]]
    assert len(alone) == MAX_ATTEMPTS
    event = Event.objects.get(type="audit.stream_record_refused")
    assert (event.facts["data"]["index"], event.facts["outcome"]) == (4, "failure")


def test_rejected_rejection_event_records_no_further_event(webhook, rejecting_receiver, log):
    log.grow(2)
    rejecting_receiver.refused = {1}
    drain(webhook)
    log.seal()  # seals the event about entry 1, which is rejected too
    rejecting_receiver.refused.add(Leaf.objects.count() - 1)
    drain(webhook)
    assert DeadLetter.objects.count() == 2
    assert Event.objects.filter(type="audit.stream_record_refused").count() == 1


def test_destination_is_paused_after_consecutive_rejections(
    webhook, rejecting_receiver, log, monkeypatch
):
    monkeypatch.setattr(sending, "MAX_CONSECUTIVE_REJECTIONS", 4)
    log.grow(12)
    rejecting_receiver.refused = set(range(100))
    drain(webhook)
    assert webhook.is_paused
    assert webhook.paused_because.startswith("the destination rejected 4 entries in a row")
    assert (DeadLetter.objects.count(), webhook.next_index) == (4, 4)
    assert MAX_CONSECUTIVE_REJECTIONS == 20
    paused = Event.objects.get(type="audit.stream_paused")
    assert paused.facts["outcome"] == "error"
    rejecting_receiver.refused = set()
    resume_destination(webhook.pk, by=webhook.created_by)
    drain(webhook)
    assert rejecting_receiver.taken == list(range(4, Leaf.objects.count()))


def test_undelivered_event_is_resent_on_retry(webhook, rejecting_receiver, log):
    log.grow(4)
    rejecting_receiver.refused = {2}
    drain(webhook)
    with pytest.raises(StreamingInvalidState, match="nothing to retry"):
        retry_dead_letters(webhook.pk, indexes=[3], by=webhook.created_by)
    retry_dead_letters(webhook.pk, indexes=[2], by=webhook.created_by)
    drain(webhook)  # rejected again
    undelivered = DeadLetter.objects.get()
    assert (undelivered.again_at, undelivered.delivered_at, undelivered.tries) == (
        None,
        None,
        MAX_ATTEMPTS + 1,
    )
    rejecting_receiver.refused = set()
    assert retry_dead_letters(webhook.pk, by=webhook.created_by) == 1
    drain(webhook)
    undelivered.refresh_from_db()
    assert undelivered.delivered_at is not None
    assert 2 in rejecting_receiver.taken
    attempts = [record for record in records_of(rejecting_receiver) if record["leaf_index"] == 2]
    assert (
        len({json.dumps(record) for record in attempts}) == 1
    )  # every attempt sends the same record and ID


def test_retry_stays_queued_during_transient_failure(webhook, rejecting_receiver, log):
    log.grow(3)
    rejecting_receiver.refused = {1}
    drain(webhook)
    rejecting_receiver.on_request.clear()
    rejecting_receiver.answers = [(503, {"Retry-After": "60"}, b"")]
    retry_dead_letters(webhook.pk, by=webhook.created_by)
    send(webhook)
    assert DeadLetter.objects.get().again_at is not None
    assert webhook.failures == 1


# Dismissing


@pytest.fixture
def rejecting_destination(webhook, rejecting_receiver, log):
    """The webhook destination, after it rejected entries 1 and 2."""
    log.grow(4)
    rejecting_receiver.refused = {1, 2}
    return drain(webhook)


def test_dismissal_requires_reason_and_is_audited(rejecting_destination, admin):
    with pytest.raises(StreamingError, match="Enter a reason"):
        dismiss_dead_letters(rejecting_destination.pk, why="  ", by=admin)
    assert (
        dismiss_dead_letters(
            rejecting_destination.pk, indexes=[1], why="Twice the size it takes.", by=admin
        )
        == 1
    )
    assert [item.index for item in DeadLetter.objects.open()] == [2]
    assert get_streaming_lags([rejecting_destination])[rejecting_destination.pk].dead_letters == 1
    [event] = attach_descriptions(Event.objects.filter(type="audit.stream_dismissed"))
    assert event.sentence == (
        f"{admin.display_name} dismissed entry 1, which the destination siem had rejected: "
        "Twice the size it takes."
    )
    assert event.facts["data"]["indexes"] == [1]
    assert b"size" not in bytes(Event.objects.get(pk=event.pk).entry)


def test_only_open_undelivered_events_can_be_dismissed(rejecting_destination, admin):
    retry_dead_letters(rejecting_destination.pk, indexes=[2], by=admin)
    for invalid in ([0], [1, 3], [2], []):
        with pytest.raises(StreamingInvalidState, match="no longer undelivered"):
            dismiss_dead_letters(rejecting_destination.pk, indexes=invalid, why="Enough.", by=admin)
    assert dismiss_dead_letters(rejecting_destination.pk, why="Enough.", by=admin) == 1
    with pytest.raises(StreamingInvalidState, match="nothing to retry"):
        retry_dead_letters(rejecting_destination.pk, indexes=[1], by=admin)
    assert not DeadLetter.objects.filter(index=2).exclude(dismissed_at=None).exists()


def test_replay_resends_dismissed_events_and_reopens_rejected_ones(
    rejecting_destination, rejecting_receiver, admin
):
    dismiss_dead_letters(rejecting_destination.pk, why="Enough.", by=admin)
    rejecting_receiver.refused = {2}
    replay_destination(rejecting_destination.pk, from_index=0, by=admin)
    rejecting_destination.refresh_from_db()
    drain(rejecting_destination)
    assert [item.index for item in DeadLetter.objects.open()] == [2]
    assert DeadLetter.objects.get(index=1).delivered_at is not None


def test_database_rejects_dismissal_or_deletion_without_event(rejecting_destination):
    for statement in (
        "UPDATE audit_deadletter SET dismissed_at = now() WHERE index = 1",
        "DELETE FROM audit_deadletter WHERE index = 1",
    ):
        with (
            pytest.raises(IntegrityError, match=f"log-destination/{rejecting_destination.pk}"),
            connection.cursor() as cursor,
        ):
            cursor.execute(statement)
    assert DeadLetter.objects.open().count() == 2


def test_falsely_marked_delivery_leaves_gap_at_destination(
    rejecting_destination, rejecting_receiver
):
    """Gatehouse cannot detect this, because the application role records deliveries."""
    [undelivered, *_] = DeadLetter.objects.open()
    with connection.cursor() as cursor:
        cursor.execute(
            "UPDATE audit_deadletter SET delivered_at = now() WHERE id = %s", [undelivered.pk]
        )
    assert undelivered not in DeadLetter.objects.open()
    drain(rejecting_destination)
    assert undelivered.index not in rejecting_receiver.taken
    assert max(rejecting_receiver.taken) > undelivered.index


def test_skipped_entries_leave_gap_at_destination(webhook, rejecting_receiver, log):
    """The application role can move the cursor, but the destination sees the gap in the indexes."""
    log.grow(6)
    with connection.cursor() as cursor:
        cursor.execute("UPDATE audit_destination SET next_index = 3")
    webhook.refresh_from_db()
    drain(webhook)
    log.grow(1)
    drain(webhook)
    assert rejecting_receiver.taken[0] == 3
    assert set(range(max(rejecting_receiver.taken))) - set(rejecting_receiver.taken) == {0, 1, 2}
