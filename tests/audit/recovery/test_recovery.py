"""After a restore, lost entries are imported again, or a new log continues from the last checkpoint."""

import json
import shutil
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.db import connection

from audit.doctor.contents import check_entries, check_queue, check_streams
from audit.doctor.protections import check_triggers
from audit.doctor.tree import check_sealing, check_tree
from audit.models import Checkpoint as Kept
from audit.models import Event, Halt, Leaf, Tree
from audit.signer.database import connect, halt_sequencing
from audit.signer.errors import LogMismatch
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.merkle import check_inclusion, leaf_hash
from audit.tlog.notes import Note, open_checkpoint
from tests.audit.sequencer.test_batches import assert_streams_in_order, assert_tree_is_consistent
from tests.audit.signer.test_signing import assert_published
from tests.support.audit_log import ORIGIN, sequence, url, write

CHECKS = (
    check_streams, check_queue, check_entries, check_triggers, check_tree, check_sealing,
)  # fmt: skip


INSERT_WITH_UID = """
INSERT INTO audit_event
    (uid, xid, recorded_at, db_user, stream, stream_seq, type, actor, facts, entry, leaf_hash)
SELECT '{}', xid, recorded_at, db_user, 'x/1', 1, type, actor, facts, entry, leaf_hash
FROM audit_event LIMIT 1
"""


@pytest.fixture
def recover(signed, monkeypatch):
    """Return a function that runs recover_log with the signer's environment and the owner role."""
    for name, value in signed.environment.items():
        monkeypatch.setenv(name, value)

    def run(*arguments, role="owner"):
        original = connection.settings_dict["USER"]
        connection.close()
        connection.settings_dict["USER"] = f"gatehouse_{role}"
        out = StringIO()
        try:
            call_command("recover_log", *arguments, stdout=out)
        finally:
            connection.close()
            connection.settings_dict["USER"] = original
        return out.getvalue()

    return run


def halt_on_mismatch(signed):
    """Make the signer detect the mismatch and halt sequencing."""
    with pytest.raises(LogMismatch) as raised:
        signed.sign()
    with connect(url("signer")) as connection_:
        halt_sequencing(connection_, str(raised.value))


def all_entries():
    """Return all entries in tree order."""
    return [bytes(event.entry) for event in Event.objects.order_by("leaf__idx")]


def assert_healthy():
    assert_tree_is_consistent()
    assert [check().sentence for check in CHECKS if not check().ok] == []
    assert not Halt.objects.exists()


@pytest.mark.parametrize("size", [0, 1, 13, 19])
def test_lost_entries_are_imported_from_published_files(signed, restored, recover, size):
    before = all_entries()
    restored(size)
    halt_on_mismatch(signed)
    assert "restored from an older backup" in recover()
    output = recover("--reimport")
    assert f"{size} leaves matched the signed log, {20 - size} entries were imported" in output
    sequence()
    assert all_entries()[:20] == before
    newest = Event.objects.order_by("-leaf__idx").values_list("type", flat=True)[:2]
    assert list(newest) == ["audit.alarm_raised", "audit.log_recovered"]
    assert_healthy()
    assert_streams_in_order()
    # Recording resumes, and stream numbers continue.
    write(times=2)
    sequence()
    signed.sign()
    assert_published(signed, 24)


def test_events_recorded_after_restore_are_requeued(signed, restored, recover):
    before = all_entries()
    restored(15)
    write("thing/2", 9)
    sequence()
    write("thing/3", 2)
    halt_on_mismatch(signed)
    assert "15 leaves matched the signed log, 5 entries were imported and 9 were queued" in recover(
        "--reimport"
    )
    sequence()
    assert all_entries()[:20] == before
    assert_healthy()
    assert_streams_in_order()
    signed.sign()
    assert_published(signed, 33)


def test_reimport_fails_when_stream_number_was_reused(signed, restored, recover):
    restored(15)
    write("thing/1")
    halt_on_mismatch(signed)
    before = Tree.objects.values().get(), Event.objects.count()
    with pytest.raises(
        CommandError, match="event 16 of the stream thing/1 because its number was reused"
    ):
        recover("--reimport")
    assert (Tree.objects.values().get(), Event.objects.count()) == before
    assert Halt.objects.exists()


def test_new_log_starts_with_last_checkpoint_of_old_log(signed, restored, recover):
    old = {path: path.read_bytes() for path in signed.root.rglob("*") if path.is_file()}
    note = signed.files.checkpoint()
    proof = signed.files.inclusion_path(17, 20)
    lost = all_entries()[17]
    restored(15)
    write("thing/1", 3)
    halt_on_mismatch(signed)
    assert f"Opened {ORIGIN}/2." in recover("--open-new")
    assert Tree.objects.get().incarnation == 2
    first = Event.objects.get(leaf__idx=0)
    assert (first.type, first.stream, first.stream_seq) == ("audit.log_reopened", "audit-log/2", 1)
    assert first.facts["data"]["checkpoint"].encode() == note
    sequence()
    assert_healthy()
    assert_streams_in_order()
    assert Leaf.objects.count() == 20
    signed.sign()
    new = signed.root / "2"
    key = signed.key.with_name(f"{ORIGIN}/2")
    checkpoint, _, _ = open_checkpoint((new / "checkpoint").read_bytes(), [key.verifier])
    assert checkpoint == Checkpoint(f"{ORIGIN}/2", 20, bytes(Tree.objects.get().root))
    assert (new / "log.vkey").read_text() == f"{key.verifier}\n"
    # The old log's files are unchanged, and its proofs still verify.
    assert all(path.read_bytes() == data for path, data in old.items())
    ended, _, _ = open_checkpoint(note, [signed.key.verifier])
    check_inclusion(17, 20, leaf_hash(lost), proof, ended.root)
    assert json.loads((signed.home / "state.json.1").read_bytes())["size"] == 20
    # A third log can succeed the second.
    restored(15)
    with pytest.raises(LogMismatch, match="/2, but 20 are signed"):
        signed.sign()
    assert f"Opened {ORIGIN}/3." in recover("--open-new")
    sequence()
    signed.sign()
    assert Note.parse((signed.root / "3" / "checkpoint").read_bytes()).text.startswith(
        f"{ORIGIN}/3\n16\n"
    )


def test_interrupted_open_new_can_be_completed(signed, restored, recover):
    restored(15)
    state = signed.state_file.read_bytes()
    recover("--open-new")
    signed.state_file.write_bytes(state)
    halt_on_mismatch(signed)
    events = Event.objects.count()
    assert f"Opened {ORIGIN}/2." in recover("--open-new")
    assert Event.objects.count() == events
    Halt.objects.exists()


def test_damaged_published_files_are_not_imported(signed, restored, recover):
    restored(15)
    good = signed.home / "good"
    shutil.copytree(signed.root, good)
    cases = {
        "tile/0/000.p/20": (lambda data: data[:-32], "is truncated"),
        "tile/entries/000.p/20": (lambda data: data[:-3], "Cannot read the published file"),
        "tile/0/000.p/": (lambda data: bytes(len(data)), "do not match the root hash"),
    }
    for path, (damage, message) in cases.items():
        file = signed.root / (path + "20" if path.endswith("/") else path)
        file.write_bytes(damage(file.read_bytes()))
        with pytest.raises(CommandError, match=message):
            recover("--reimport")
        shutil.rmtree(signed.root)
        shutil.copytree(good, signed.root)
    assert Tree.objects.get().size == 15
    recover("--reimport")
    assert Tree.objects.get().size == 20


def test_reimport_fails_when_different_event_has_same_id(
    signed, restored, recover, run_as_superuser
):
    lost = Event.objects.get(leaf__idx=17).uid
    restored(15)
    run_as_superuser(INSERT_WITH_UID.format(lost))
    with pytest.raises(CommandError, match=f"Event {lost} in the database differs"):
        recover("--reimport")
    assert Tree.objects.get().size == 15


def test_checkpoint_older_than_signer_state_is_not_stored(signed, restored, recover):
    before = signed.files.checkpoint()
    write()
    sequence()
    signed.sign()
    (signed.root / "checkpoint").write_bytes(before)
    restored(15)
    recover("--reimport")
    assert not Kept.objects.exists()


def test_recovery_requires_owner_role(signed, restored, recover):
    restored(15)
    for option in ("--reimport", "--open-new"):
        with pytest.raises(CommandError, match="GATEHOUSE_DB_ROLE=owner"):
            recover(option, role="app")


def test_recovery_fails_without_signer_state_file(signed, recover):
    signed.state_file.unlink()
    with pytest.raises(CommandError, match=r"state file .* does not exist"):
        recover("--reimport")


def test_healthy_log_needs_no_recovery(signed, recover):
    assert "at least as many entries as were signed" in recover()
    with pytest.raises(CommandError, match="User nobody does not exist"):
        recover("--reimport", "--by", "nobody")
