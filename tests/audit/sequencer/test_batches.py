"""The sequencer appends events in order and without gaps, one batch and one leader at a time."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg
import pytest

from audit.models import Event, Leaf, Pending, Tree
from audit.sequencer.batch import NotLeader, SequencerHalted, has_pending_events, sequence_batch
from audit.sequencer.run import Sequencer
from audit.tlog.merkle import EMPTY_ROOT, compute_root
from tests.support.audit_log import BODY, ORIGIN, connected, insert, rows, sequence, url, write
from tests.support.wait import wait_for

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


def indexed():
    """Return the sequenced events in tree order."""
    return list(Event.objects.filter(leaf__isnull=False).order_by("leaf__idx"))


def assert_tree_is_consistent():
    """Assert that leaves are contiguous and match the root, and each event is sequenced or queued."""
    leaves = list(Leaf.objects.order_by("idx"))
    tree = Tree.objects.get()
    assert [leaf.idx for leaf in leaves] == list(range(tree.size))
    assert bytes(tree.root) == compute_root(bytes(leaf.leaf_hash) for leaf in leaves)
    waiting = set(Pending.objects.values_list("event_id", flat=True))
    placed = {leaf.event_id for leaf in leaves}
    assert not waiting & placed
    assert waiting | placed == set(Event.objects.values_list("pk", flat=True))


def assert_streams_in_order():
    last_seq = {}
    for event in indexed():
        assert event.stream_seq == last_seq.get(event.stream, 0) + 1, event
        last_seq[event.stream] = event.stream_seq


def test_tree_starts_empty():
    tree = Tree.objects.get()
    assert (tree.size, tree.incarnation, tree.origin) == (0, 1, "")
    assert bytes(tree.root) == EMPTY_ROOT
    assert sequence() == 0
    assert Tree.objects.get().origin == ORIGIN


def test_existing_events_are_sequenced_by_id():
    write("thing/1", 3)
    write("thing/2", 2)
    write("thing/1", 2)
    assert sequence() == 7
    assert [event.pk for event in indexed()] == sorted(event.pk for event in indexed())
    assert [bytes(e.leaf_hash) for e in indexed()] == [
        bytes(leaf.leaf_hash) for leaf in Leaf.objects.order_by("idx")
    ]
    assert_tree_is_consistent()


def test_backlog_drains_in_bounded_batches():
    write(times=1000)
    with connected("sequencer") as connection:
        assert [sequence_batch(connection, 300) for _ in range(5)] == [300, 300, 300, 100, 0]
    assert_tree_is_consistent()
    assert_streams_in_order()


def test_empty_batch_changes_nothing():
    write()
    sequence()
    before = Tree.objects.values().get()
    with connected("sequencer") as connection:
        assert not has_pending_events(connection)
        assert sequence_batch(connection) == 0
    assert Tree.objects.values().get() == before


def test_row_lock_elects_one_leader():
    write()
    with connected("sequencer") as first, connected("sequencer") as second, first.transaction():
        first.execute("SELECT FROM audit_tree FOR UPDATE")
        with pytest.raises(NotLeader):
            sequence_batch(second)
        assert has_pending_events(second)
    assert sequence() == 1


def test_other_roles_cannot_lock_tree():
    for role in ("app", "signer"):
        with connected(role) as connection, pytest.raises(psycopg.errors.InsufficientPrivilege):
            connection.execute("SELECT FROM audit_tree FOR UPDATE")


def test_late_commit_is_not_skipped():
    with connected("app") as late, late.transaction():
        insert(late, "thing/1")
        write("thing/2")
        assert sequence() == 1
    assert sequence() == 1
    first, second = indexed()
    assert first.pk > second.pk
    assert_tree_is_consistent()


_WAITING = "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"


@contextmanager
def delayed_insert(stream):
    """Block another transaction after it has taken an event ID but before it gets its stream number."""
    statement = (
        "INSERT INTO audit_event (stream, body) VALUES (%s, %s || pg_advisory_lock(7)::text)"
    )

    def write_late():
        with connected("app") as late:
            late.execute(statement, [stream, BODY.format(0)])

    with connected("app") as holder, ThreadPoolExecutor() as pool:
        holder.execute("SELECT pg_advisory_lock(7)")
        future = pool.submit(write_late)
        try:
            wait_for(lambda: rows(_WAITING))
            yield
        finally:
            holder.execute("SELECT pg_advisory_unlock(7)")
            future.result()


def test_concurrent_events_in_stream_are_sequenced_in_stream_order():
    with delayed_insert("thing/1"):
        write("thing/2")
        write("thing/1")
        write("thing/3")
    assert sequence() == 4
    placed = [(event.stream, event.stream_seq) for event in indexed()]
    assert placed == [("thing/2", 1), ("thing/1", 1), ("thing/1", 2), ("thing/3", 1)]
    assert [event.pk for event in indexed()] != sorted(event.pk for event in indexed())
    assert_tree_is_consistent()


def test_event_waits_when_its_predecessor_is_outside_batch():
    with delayed_insert("thing/1"):
        write("thing/2", 3)
        write("thing/1", 2)
        write("thing/3", 3)
    with connected("sequencer") as connection:
        assert (
            sequence_batch(connection, 4) == 3
        )  # only thing/2; the late event waits for its predecessor
        assert sequence_batch(connection, 5) == 5
        assert sequence_batch(connection, 5) == 1
    assert_streams_in_order()
    assert_tree_is_consistent()


def test_halted_log_rejects_sequencing_with_reason():
    write()
    rows_before = Leaf.objects.count()
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_halt (said_by, reason) VALUES ('test', 'It rains.')")
    with pytest.raises(SequencerHalted, match="It rains"):
        sequence()
    assert Leaf.objects.count() == rows_before
    assert Pending.objects.exists()


def test_halted_sequencer_logs_reason_once(caplog, monkeypatch):
    monkeypatch.setattr("audit.sequencer.run.RETRY_DELAY_SECONDS", 0.01)
    write()
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_halt (said_by, reason) VALUES ('test', 'It rains.')")
    sequencer = Sequencer(url("sequencer"), ORIGIN)
    rounds = iter(range(5))
    monkeypatch.setattr(sequencer.stopping, "is_set", lambda: next(rounds, None) is None)
    sequencer.run()
    assert [record.getMessage() for record in caplog.records] == ["It rains."]


def test_corrupt_tree_row_halts_sequencer(run_as_superuser):
    write(times=3)
    sequence()
    run_as_superuser("UPDATE audit_tree SET frontier = '{}'")
    write()
    with pytest.raises(
        SequencerHalted, match="frontier of 0 hashes is invalid for a tree of size 3"
    ):
        sequence()


FORBIDDEN_STATEMENTS = [
    "UPDATE audit_leaf SET leaf_hash = 'x'",
    "DELETE FROM audit_leaf",
    "TRUNCATE audit_leaf",
    "DELETE FROM audit_tree",
    "UPDATE audit_tree SET size = 0",
    "UPDATE audit_tree SET origin = 'other.example'",
    "UPDATE audit_tree SET incarnation = 2",
    "INSERT INTO audit_tree (id, origin, incarnation, size, frontier, root) VALUES (2, '', 1, 0, '{}', '')",
    "INSERT INTO audit_leaf (idx, event_id, leaf_hash) VALUES (0, 1, 'x')",
    "INSERT INTO audit_checkpoint (origin, size, root, note) VALUES ('', 9, 'x', 'x')",
    "DELETE FROM audit_halt",
    "DELETE FROM audit_event",
    "DELETE FROM audit_checkpoint",
    "UPDATE audit_checkpoint SET size = 1",
    "TRUNCATE audit_quorum",
    "INSERT INTO audit_pending VALUES (1)",
]
ALLOWED_BY_ROLE = {
    "app": set(),
    "sequencer": set(),
    "signer": {"INSERT INTO audit_checkpoint"},  # the signer's job
    # The doctor detects these, and recovery needs them.
    "owner": {
        "INSERT INTO audit_checkpoint",
        "INSERT INTO audit_pending",
        "DELETE FROM audit_halt",
    },
}


@pytest.mark.parametrize("role", ALLOWED_BY_ROLE)
def test_no_role_can_modify_tree(role):
    write()
    sequence()
    for statement in FORBIDDEN_STATEMENTS:
        if any(statement.startswith(allowed) for allowed in ALLOWED_BY_ROLE[role]):
            continue
        with connected(role) as connection, pytest.raises(psycopg.Error):
            connection.execute(statement)
    assert_tree_is_consistent()
