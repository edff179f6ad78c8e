"""Full log verification passes on a valid log and identifies each problem in a damaged one."""

import tracemalloc

import pytest
from django.db import transaction

from audit.integrity.verification import verify_log
from audit.tlog.merkle import compute_root
from audit.tlog.tiles import decode_bundle, encode_bundle
from tests.audit.sealed_log import SealedLog
from tests.support.audit_log import write
from tests.support.suites import sample

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


@pytest.fixture
def log(tmp_path, settings):
    return SealedLog(tmp_path / "log", settings)


def findings():
    return verify_log().findings


def has_findings(*words):
    text = " ".join(findings())
    return all(word in text for word in words)


def test_empty_log_verifies(log):
    result = verify_log()
    assert (result.ok, result.size, result.checkpoints) == (True, 0, 0)


def test_valid_log_verifies_at_every_size(log):
    for events in (1, 1, 1, 4, 248, 1, 1, 300):
        log.grow(events)
    result = verify_log()
    assert result.findings == []
    assert (result.size, result.checkpoints) == (557, 8)
    assert result.root == compute_root(log.leaves)


def test_queued_events_are_not_reported_missing(log):
    log.grow(5)
    write("thing/1", 3)
    assert findings() == []


@pytest.mark.slow
@pytest.mark.parametrize("added", sample([6000, 27_000], in_ci=[6000]))
def test_memory_use_does_not_grow_with_log(log, added):
    write("thing/1", 3000)
    log.seal()
    tracemalloc.start()
    verify_log()
    small = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    write("thing/1", added)
    log.seal()
    tracemalloc.start()
    verify_log()
    large = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (large - small) / added < 74, "bytes per event"


def test_missing_published_tile_is_reported(log):
    log.grow(300)
    (log.root / "tile/0/000").unlink()
    (log.root / "tile/entries/001.p/44").unlink()
    assert has_findings(
        "Cannot read the published file tile/0/000",
        "Cannot read the published file tile/entries/001.p/44",
    )


@pytest.mark.parametrize("tile", ["tile/0/000", "tile/0/001.p/44", "tile/1/000.p/1"], ids=str)
def test_modified_published_tile_is_reported(log, tile):
    log.grow(300)
    file = log.root / tile
    data = bytearray(file.read_bytes())
    data[5] ^= 1
    file.write_bytes(data)
    assert has_findings(f"The published {tile} differs from the database at")


def test_modified_published_entry_is_reported(log):
    log.grow(300)
    file = log.root / "tile/entries/000"
    entries = decode_bundle(file.read_bytes())
    entries[17] = entries[17].replace(b"usr_1", b"usr_2")
    file.write_bytes(encode_bundle(entries))
    assert has_findings("differs from the database at entry 17")


def test_truncated_bundle_is_reported(log):
    log.grow(300)
    file = log.root / "tile/entries/000"
    file.write_bytes(file.read_bytes()[:-100])
    assert has_findings("The published tile/entries/000 differs")


def test_published_files_can_be_skipped(log):
    log.grow(300)
    (log.root / "tile/0/000").unlink()
    assert verify_log(with_files=False).findings == []


def test_published_checkpoint_with_invalid_signature_is_reported(log):
    log.grow(5)
    log.put("checkpoint", bytes(log.signed(log.leaves)).replace(b"\n5\n", b"\n6\n"))
    assert has_findings("The published checkpoint is invalid:")


def test_published_log_ahead_of_tree_indicates_restore(log):
    log.grow(5)
    log.put("checkpoint", bytes(log.signed([*log.leaves, bytes(32)])))
    assert has_findings("6 entries are published, but the tree has only 5", "restored")


def test_verification_fails_inside_open_transaction(log):
    with transaction.atomic(), pytest.raises(RuntimeError):
        verify_log()
