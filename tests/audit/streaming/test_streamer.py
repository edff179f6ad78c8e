"""The streamer process: isolation of hung destinations, crash recovery and test events."""

import multiprocessing
import os
import random
import socket
import threading
import time
from datetime import timedelta
from itertools import pairwise
from types import SimpleNamespace

import pytest
from django.core.management import call_command
from django.db import connection
from django.utils import timezone

from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.request_test import request_test_event
from audit.models import Leaf
from audit.streaming import streamer as streamer_module
from audit.streaming.models import Destination
from audit.streaming.streamer import Streamer
from audit.streaming.transports.file import JsonLinesTransport
from tests.audit.streaming.destinations import (
    indexes,
    lines_of,
    make_destination,
    messages_of,
    path_of,
    send,
    skip_backoff,
)
from tests.support.audit_log import connected, rows, write
from tests.support.wait import wait_for

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]

KILLS = int(os.environ.get("GATEHOUSE_TORTURE", "6"))


@pytest.fixture
def running(monkeypatch):
    """A streamer that runs in a thread until the test ends."""
    monkeypatch.setattr(streamer_module, "POLL_INTERVAL_SECONDS", 0.02)
    streamer = Streamer()

    def run():
        streamer.run()
        connection.close()

    thread = threading.Thread(target=run)
    thread.start()
    yield streamer
    streamer.stopping.set()
    thread.join()


@pytest.fixture
def hung():
    """A server that accepts connections and never responds."""
    listening = socket.create_server(("127.0.0.1", 0))
    taken = []

    def serve():
        while True:
            try:
                taken.append(listening.accept()[0])
            except OSError:
                return

    threading.Thread(target=serve, daemon=True).start()
    port = listening.getsockname()[1]
    yield SimpleNamespace(url=f"http://127.0.0.1:{port}/", taken=taken)
    for accepted in taken:
        accepted.close()
    listening.close()


def transactions():
    """Return the process ID and start time of each open transaction."""
    return set(
        rows(
            "SELECT pid, xact_start FROM pg_stat_activity WHERE xact_start IS NOT NULL"
            " AND datname = current_database() AND pid <> pg_backend_pid()"
        )
    )


def test_hung_destination_blocks_no_transaction_lock_or_other_destination(
    log, admin, secrets, hung, monkeypatch, request
):
    stuck = make_destination(
        admin, name="stuck", kind="webhook", url=hung.url, signing_secret="siem"
    )
    file = make_destination(admin, name="file", kind="file", file_name="audit.jsonl")
    log.grow(2)
    request.getfixturevalue("running")
    wait_for(lambda: hung.taken)
    wait_for(lambda: Destination.objects.get(pk=file.pk).next_index == Leaf.objects.count())
    # While the destination hangs, no transaction stays open, so an exclusive lock on the audit
    # tables succeeds.
    open_now = transactions()
    wait_for(lambda: not open_now & transactions())
    with connected("postgres") as superuser, superuser.transaction():
        superuser.execute("SET LOCAL lock_timeout = '5s'")
        superuser.execute("LOCK TABLE audit_event, audit_leaf, audit_pending, audit_stream")
    assert Destination.objects.get(pk=stuck.pk).is_busy
    write("thing/1", 3)
    log.seal()
    wait_for(lambda: Destination.objects.get(pk=file.pk).next_index == Leaf.objects.count())
    stuck.refresh_from_db()
    assert (stuck.next_index, stuck.is_busy) == (0, True)
    for accepted in hung.taken:
        accepted.close()  # otherwise the thread would wait for its timeout


def test_event_is_sent_while_paused(webhook, receiver, log):
    log.grow(1)
    pause_destination(webhook.pk, why="maintenance", by=webhook.created_by)
    request_test_event(webhook.pk, by=webhook.created_by)
    send(webhook)
    [message] = messages_of(receiver)
    [record] = message["records"]
    assert (record["test"], record["leaf_index"]) == (True, None)
    assert (webhook.test_succeeded, webhook.test_asked_at) == (True, None)
    assert webhook.next_index == 0
    receiver.answers = [(401, {}, b"who are you")]
    request_test_event(webhook.pk, by=webhook.created_by)
    send(webhook)
    assert not webhook.test_succeeded
    assert webhook.test_result == "The destination returned HTTP 401: who are you"


def test_event_skips_backoff(webhook, receiver, log):
    receiver.answers = [(503, {"Retry-After": "900"}, b""), (200, {}, b"")]
    log.grow(1)
    send(webhook)
    request_test_event(webhook.pk, by=webhook.created_by)
    send(webhook)
    assert webhook.test_succeeded
    # Delivery resumes because the destination works again.
    assert webhook.next_index == Leaf.objects.count()


def test_streamer_once_sends_pending_entries_and_exits(file, log):
    log.grow(3)
    call_command("streamer", "--once")
    assert indexes(lines_of(path_of(file))) == list(range(Leaf.objects.count()))


def fork_streamer():
    """Fork a streamer with this process's settings and its own database connections."""
    connection.close()
    process = multiprocessing.get_context("fork").Process(target=lambda: Streamer().run())
    process.start()
    return process


@pytest.mark.slow
@pytest.mark.drill
@pytest.mark.timeout(300 + 20 * KILLS)
def test_no_entry_is_lost_or_reordered_when_streamer_is_killed(file, log, monkeypatch):
    monkeypatch.setattr(JsonLinesTransport, "max_records", 20)
    write("thing/1", 2000)
    log.seal()
    path, chance = path_of(file), random.Random(12)
    for _ in range(KILLS):
        process = fork_streamer()
        time.sleep(chance.uniform(0.05, 0.4))
        process.kill()
        process.join()
        if path.exists() and chance.random() < 0.5:
            with path.open("ab") as torn:  # simulate a power failure
                torn.write(b'{"torn":')
        past = timezone.now() - timedelta(seconds=1)
        Destination.objects.exclude(lease_until=None).update(lease_until=past)
    send(skip_backoff(file))
    received = indexes(lines_of(path))
    assert file.next_index == Leaf.objects.count()
    assert sorted(set(received)) == list(range(Leaf.objects.count()))
    # Unacknowledged entries may be repeated, but none is skipped.
    assert all(later - earlier <= 1 for earlier, later in pairwise(received))
