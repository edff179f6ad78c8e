"""The signer refuses to sign a tree that is inconsistent with its state file."""

import json
import shutil

import pytest

from audit.models import Halt
from audit.sequencer.batch import SequencerHalted
from audit.sequencer.run import Sequencer
from audit.signer.errors import CheckpointSigningError, LogMismatch
from audit.signer.run import SignerService
from audit.tlog.tiles import iter_tiles
from tests.support.audit_log import ORIGIN, SignerFixture, sequence, url, write

RENAMED = "UPDATE audit_tree SET origin = 'log.example/gatehouse/2', incarnation = 2"


def snapshot(signing):
    return (signing.files.checkpoint(), signing.state_file.read_bytes())


def assert_refused(signing, message, error=LogMismatch):
    original = snapshot(signing)
    signing.again()
    with pytest.raises(error, match=message):
        signing.sign()
    assert snapshot(signing) == original


def test_restored_database_is_detected_by_size(signed, restored):
    restored(15)
    assert_refused(signed, f"has 15 entries of {ORIGIN}, but 20 are signed. It was restored")


def test_restored_database_of_same_size_is_detected_by_root(signed, restored):
    restored(15)
    write("thing/2", 5)
    sequence()
    assert_refused(signed, "differs from the signed tree")


def test_restored_database_of_larger_size_is_detected_by_entries(signed, restored):
    restored(15)
    write("thing/2", 9)
    sequence()
    assert_refused(signed, "entries 0 to 19 .* differs from the signed entry")


def test_emptied_database_is_detected(signed, restored, run_as_superuser):
    restored(0)
    assert_refused(signed, "has 0 entries")
    run_as_superuser("UPDATE audit_tree SET origin = ''")
    assert_refused(signed, "has 0 entries")


def test_different_database_is_detected_by_origin(signed, run_as_superuser):
    run_as_superuser(RENAMED)
    assert_refused(
        signed, "the log log.example/gatehouse/2, but the signed log is log.example/gatehouse"
    )


TAMPERINGS = {
    "an unsigned entry": "UPDATE audit_event SET entry = entry || ' ' WHERE id = "
    "(SELECT event_id FROM audit_leaf WHERE idx = 22)",
    "an entry and its hash": "UPDATE audit_event SET entry = 'x', leaf_hash = sha256('\\x0078'::bytea)"
    " WHERE id = (SELECT event_id FROM audit_leaf WHERE idx = 22)",
    "a leaf": "UPDATE audit_leaf SET leaf_hash = sha256('x') WHERE idx = 21;"
    "UPDATE audit_tree SET root = sha256('x')",
    "a signed entry of the last bundle": "UPDATE audit_event SET entry = 'x' WHERE id = "
    "(SELECT event_id FROM audit_leaf WHERE idx = 3)",
    "a deleted event": "DELETE FROM audit_event WHERE id = "
    "(SELECT event_id FROM audit_leaf WHERE idx = 22)",
    "a deleted leaf": "DELETE FROM audit_leaf WHERE idx = 21",
    "two swapped leaves": "UPDATE audit_leaf SET event_id = -event_id WHERE idx IN (21, 22);"
    "UPDATE audit_leaf l SET event_id = -o.event_id FROM audit_leaf o WHERE l.idx IN (21, 22) AND "
    "o.idx = 43 - l.idx",
    "the root": "UPDATE audit_tree SET root = sha256('x')",
    "the size": "UPDATE audit_tree SET size = 24",
}


@pytest.mark.parametrize("deed", TAMPERINGS.values(), ids=TAMPERINGS)
def test_tree_tampered_before_signing_is_not_signed(signed, run_as_superuser, deed):
    write("thing/2", 5)
    sequence()
    run_as_superuser(*deed.split(";"))
    assert_refused(signed, "differs from the signed|do not match the stored root|is missing")


def test_mismatch_halts_sequencers_with_reason(signed, restored):
    restored(15)
    service = SignerService(url("signer"), signed.again())

    def log_status(sentence):
        service.stopping.set()
        messages.append(sentence)

    messages = []
    service._log_status = log_status
    service.run()
    assert "restored from an older backup" in messages[0]
    assert [halt.reason for halt in Halt.objects.all()] == messages
    write("thing/2")
    with pytest.raises(SequencerHalted, match=r"manage\.py recover_log"):
        sequence()


def test_sequencer_does_not_start_behind_published_log(signed, restored):
    restored(15)
    with pytest.raises(
        SequencerHalted, match=r"20 entries of .* are published, but the database has only 15"
    ):
        Sequencer(url("sequencer"), ORIGIN, signed.root).connect()
    Sequencer(url("sequencer"), ORIGIN, signed.root / "elsewhere").connect().close()


# The signer's state file


def test_signer_fails_when_state_file_is_missing(signed):
    signed.state_file.unlink()
    signed.again()
    with pytest.raises(
        CheckpointSigningError, match=r"20 entries of .* are published, but the signer's state file"
    ):
        signed.sign()
    assert not signed.state_file.exists()


def test_adopt_rebuilds_state_from_published_checkpoint(signed):
    original = json.loads(signed.state_file.read_bytes())
    signed.state_file.unlink()
    write(times=3)
    sequence()
    signed.again(adopting=True)
    assert signed.sign()
    assert signed.checkpoint.size == 23
    adopted = json.loads(signed.state_file.read_bytes())
    assert adopted["keys"] == original["keys"]


def test_adopt_fails_when_database_does_not_match(signed, restored, run_as_superuser):
    signed.state_file.unlink()
    run_as_superuser(
        "UPDATE audit_event SET entry = 'x' WHERE id = (SELECT min(id) FROM audit_event)"
    )
    signed.again(adopting=True)
    with pytest.raises(LogMismatch, match="do not match the stored root"):
        signed.sign()
    restored(15)
    with pytest.raises(LogMismatch, match="restored from an older backup"):
        signed.sign()


def test_outdated_state_file_is_detected(signed):
    copy = signed.state_file.read_bytes()
    write()
    sequence()
    signed.sign()
    signed.state_file.write_bytes(copy)
    assert_refused(signed, "The file was restored from an older backup", CheckpointSigningError)


@pytest.mark.parametrize("torn", [b"", b"{", b"[]", b'{"format": 1}', b"\xff", b"null"])
def test_corrupt_state_file_is_reported(signed, torn):
    signed.state_file.write_bytes(torn)
    assert_refused(
        signed, "Cannot use the signer's state file .*state.json", CheckpointSigningError
    )


def test_modified_state_file_is_detected_by_root(signed):
    state = json.loads(signed.state_file.read_bytes())
    state["edge"][0].pop()
    state["size"] -= 1
    signed.state_file.write_text(json.dumps(state))
    assert_refused(signed, "root hash does not match its tree", CheckpointSigningError)


def test_unpublished_checkpoint_is_published_on_restart(signed):
    old = signed.files.checkpoint()
    write()
    sequence()
    signed.sign()
    (signed.root / "checkpoint").write_bytes(old)
    signed.again()
    assert signed.sign()
    assert signed.checkpoint.size == 21
    (signed.root / "checkpoint").unlink()
    signed.again()
    assert signed.sign()
    assert signed.checkpoint.size == 21


@pytest.mark.parametrize("lost", ["", "tile/0", "tile/entries", "checkpoint"])
def test_missing_files_are_republished(signed, run_as_superuser, lost):
    write(times=280)
    sequence()
    signed.sign()
    write(times=20)
    sequence()
    signed.sign()
    before = {path: path.read_bytes() for path in signed.root.rglob("*") if path.is_file()}
    removed = signed.root / lost
    if removed.is_file():
        removed.unlink()
    elif removed.exists():
        shutil.rmtree(removed)
    signed.again()
    signed.sign()
    needed = {signed.root / tile.path for tile in iter_tiles(320)} | {signed.root / "checkpoint"}
    assert all(path.read_bytes() == before[path] for path in needed)


def test_missing_files_are_not_rebuilt_from_modified_entries(signed, run_as_superuser):
    shutil.rmtree(signed.root / "tile")
    run_as_superuser(
        "UPDATE audit_event SET entry = 'x' WHERE id = (SELECT min(id) FROM audit_event)"
    )
    assert_refused(signed, "do not match the stored root")


def test_signer_recovers_from_full_disk(signed, monkeypatch):
    write(times=300)
    sequence()
    original = snapshot(signed)

    def full(*_):
        raise OSError(28, "No space left on device")

    for name in ("audit.publishing.store._write", "audit.publishing.store._sync_directory"):
        with monkeypatch.context() as patch:
            patch.setattr(name, full)
            signed.again()
            with pytest.raises(OSError, match="No space"):
                signed.sign()
    assert signed.files.checkpoint() == original[0]
    signed.again()
    assert signed.sign()
    assert signed.checkpoint.size == 320
    assert not list(signed.root.rglob(".*"))


def test_second_signer_waits_for_lock(signed, tmp_path):
    first, second = (SignerService(url("signer"), signed.again()) for _ in range(2))
    lock = first._acquire_lock()
    second.stopping.wait = lambda _seconds: second.stopping.set()
    assert second._acquire_lock() is None
    lock.close()
    second.stopping.clear()
    second._acquire_lock().close()


def test_new_signer_does_not_overwrite_log_signed_by_other_keys(signed, tmp_path):
    (tmp_path / "other").mkdir()
    other = SignerFixture(tmp_path / "other")
    shutil.copytree(signed.root, other.root)
    original = other.files.checkpoint()
    for adopting in (False, True):
        other.again(adopting=adopting)
        with pytest.raises(CheckpointSigningError, match="not signed by any key"):
            other.sign()
    assert other.files.checkpoint() == original
    assert not other.state_file.exists()
    shutil.rmtree(other.root)
    assert other.sign()
    assert other.checkpoint.size == 20


@pytest.mark.parametrize("torn", [b"", b"log.example/gatehouse\n20\n"])
def test_corrupt_checkpoint_without_state_file_blocks_signing(signed, torn):
    signed.state_file.unlink()
    (signed.root / "checkpoint").write_bytes(torn)
    signed.again()
    with pytest.raises(CheckpointSigningError, match="is corrupt or not signed by any key"):
        signed.sign()
    assert not signed.state_file.exists()


@pytest.mark.parametrize("name", ["tile/0/000", "tile/1/000.p/1", "tile/entries/001.p/64"])
def test_truncated_files_are_republished_on_restart(signed, name):
    write(times=300)
    sequence()
    signed.sign()
    whole = (signed.root / name).read_bytes()
    (signed.root / name).write_bytes(whole[:17])
    signed.again()
    signed.sign()
    assert (signed.root / name).read_bytes() == whole
