"""A PostgreSQL superuser can change anything, and log verification reports the change."""

# ruff: noqa: S608 -- the statements are this file's own

import hashlib

import pytest

from tests.audit.sealed_log import tamper
from tests.audit.tampering.forgery import (
    AT_7,
    ENTRY,
    FACTS,
    REHASH,
    RELEAF,
    forge_the_whole_tree,
    truncate_log,
)
from tests.support.audit_log import connected, rows, write

pytestmark = pytest.mark.django_db(transaction=True)

ATTACKS = {
    "changes an entry": ([ENTRY], "The entry for leaf 7 was modified"),
    "changes an entry and its columns": ([ENTRY, FACTS], "The entry for leaf 7 was modified"),
    "changes an entry and its hash": ([ENTRY, REHASH, FACTS], "The entry for leaf 7 was modified"),
    "changes an entry, its hash and its leaf": (
        [ENTRY, REHASH, FACTS, RELEAF],
        "do not match the signed root hash",
    ),
    "makes an entry unreadable": (
        [f"UPDATE audit_event SET entry = '\\xff' WHERE id = {AT_7}"],
        "The entry for leaf 7 was modified",
    ),
    "changes what the pages show": (
        [f'UPDATE audit_event SET facts = facts || \'{{"outcome": "x"}}\' WHERE id = {AT_7}'],
        "The event columns for leaf 7 do not match",
    ),
    "changes the actor": (
        [f"UPDATE audit_event SET actor = 'usr_2' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "changes the type": (
        [f"UPDATE audit_event SET type = 'other' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "changes the project": (
        [f"UPDATE audit_event SET project = 'other' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "changes the time": (
        [f"UPDATE audit_event SET recorded_at = recorded_at - interval '1 day' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "changes the database user": (
        [f"UPDATE audit_event SET db_user = 'somebody' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "moves an event to another stream": (
        [f"UPDATE audit_event SET stream = 'thing/3' WHERE id = {AT_7}"],
        "The event columns for leaf 7 do not match",
    ),
    "deletes an event": (
        [f"DELETE FROM audit_event WHERE id = {AT_7}"],
        "The event for leaf 7 is missing",
    ),
    "deletes an event and its leaf": (
        [
            f"DELETE FROM audit_event WHERE id = {AT_7}",
            "DELETE FROM audit_leaf WHERE idx = 7",
        ],
        "Leaves 7 to 7 are missing",
    ),
    "swaps two leaves": (
        [
            "UPDATE audit_leaf SET idx = idx + 100 WHERE idx IN (7, 8)",
            "UPDATE audit_leaf SET idx = 115 - idx WHERE idx IN (107, 108)",
        ],
        "do not match the signed root hash",
    ),
    "adds an event without queueing it": (
        [
            (
                "INSERT INTO audit_event (uid, xid, recorded_at, db_user, stream, stream_seq, type, actor,"
                " facts, entry, leaf_hash) SELECT gen_random_uuid(), xid, recorded_at, db_user, 'x/1', 1,"
                f" type, actor, facts, entry, leaf_hash FROM audit_event WHERE id = {AT_7}"
            )
        ],
        "1 events are neither sealed nor queued",
    ),
    "queues a nonexistent event": (
        ["INSERT INTO audit_pending VALUES (999999)"],
        "1 queue items refer to missing",
    ),
    "sets a stream's counter": (
        ["UPDATE audit_stream SET last_seq = 99 WHERE stream = 'thing/1'"],
        "its counter is 99",
    ),
    "sets the tree's size": (["UPDATE audit_tree SET size = 19"], "The stored tree size is 19"),
    "sets the tree's root": (
        ["UPDATE audit_tree SET root = sha256('x')"],
        "do not match the stored root hash",
    ),
    "sets the tree's frontier": (
        ["UPDATE audit_tree SET frontier[1] = sha256('x')"],
        "do not match the stored tree frontier",
    ),
    "changes a checkpoint": (
        ["UPDATE audit_checkpoint SET note = replace(note, '20', '21')"],
        "The checkpoint at size 20 is invalid:",
    ),
    "changes a checkpoint's row": (
        ["UPDATE audit_checkpoint SET root = sha256('x')"],
        "does not match its database row",
    ),
    "forges a cosignature": (
        [
            (
                "INSERT INTO audit_cosignature (checkpoint_id, name, key_id, line, stated_at)"
                " SELECT id, 'w', 'x', 'no line', now() FROM audit_checkpoint"
            )
        ],
        "The cosignature of w at size",
    ),
}


@pytest.mark.parametrize("attack", ATTACKS)
def test_superuser_tampering_is_detected(log, findings, attack):
    assert findings() == ""
    statements, message = ATTACKS[attack]
    tamper(*statements)
    assert message in findings()


def test_rewritten_tree_contradicts_checkpoints(log, findings):
    forge_the_whole_tree()
    assert "do not match the signed root hash" in findings()


def test_rewritten_tree_without_checkpoints_contradicts_published_files(log, findings):
    forge_the_whole_tree()
    tamper("DELETE FROM audit_checkpoint")
    message = findings()
    assert "do not match the published root hash" in message
    assert "The published tile/0/000.p/20 differs from the database at leaf 7" in message
    assert "differs from the database at entry 7" in message


def test_truncated_log_contradicts_published_files(log, findings):
    truncate_log(12)
    assert findings() == (
        "20 entries are published, but the tree has only 12. The database was restored from an older backup."
    )


def test_event_removed_from_queue_is_detected(log, findings):
    write("thing/1", 1)
    with connected("postgres") as superuser:
        superuser.execute("DELETE FROM audit_pending")
    assert "1 events are neither sealed nor queued" in findings()


def test_stored_leaf_hashes_follow_rfc_6962(log):
    for entry, leaf in rows("SELECT entry, leaf_hash FROM audit_event"):
        assert hashlib.sha256(b"\x00" + bytes(entry)).digest() == bytes(leaf)


def test_clock_set_back_is_detected(log, findings):
    tamper(
        "UPDATE audit_event SET recorded_at = recorded_at - interval '1 day' WHERE stream_seq = 8"
    )
    assert "thing/1 #8 has an earlier timestamp than the previous event" in findings()


def test_unsealed_event_deletion_is_detected_by_gap(log, findings):
    write("thing/1", 1)
    tamper(
        "DELETE FROM audit_event WHERE id IN (SELECT event_id FROM audit_pending)",
        "DELETE FROM audit_pending",
    )
    assert "its counter is 13" in findings()


def test_unsealed_event_deletion_with_counter_reset_is_not_detected(log, findings):
    """In the second before sealing, only the related row in the application tables can reveal this."""
    write("thing/1", 1)
    tamper(
        "DELETE FROM audit_event WHERE id IN (SELECT event_id FROM audit_pending)",
        "DELETE FROM audit_pending",
        "UPDATE audit_stream SET last_seq = 12 WHERE stream = 'thing/1'",
    )
    assert findings() == ""
