"""The JSON Lines destination: appending, durability, rotation and truncated lines."""

import fcntl
import json
import os

import pytest

from audit.models import Leaf
from audit.streaming.transports import file as transport
from audit.tlog.notes import open_checkpoint
from tests.audit.streaming.destinations import indexes, lines_of, path_of, send, skip_backoff

pytestmark = pytest.mark.django_db(transaction=True)


def all_indexes():
    return list(range(Leaf.objects.count()))


def test_file_has_one_line_per_entry_and_ends_with_checkpoint(file, log):
    log.grow(4)
    send(file)
    lines = [json.loads(line) for line in path_of(file).read_bytes().splitlines()]
    assert indexes(lines[:-1]) == all_indexes()
    checkpoint, _, _ = open_checkpoint(lines[-1]["checkpoint"].encode(), [log.key.verifier])
    assert checkpoint.size == lines[-1]["checkpoint_size"] == len(all_indexes())


def test_cursor_advances_only_after_fsync(file, log, monkeypatch):
    order = []
    real = os.fsync
    monkeypatch.setattr(transport.os, "fsync", lambda fd: (order.append("fsync"), real(fd)))
    log.grow(2)

    def failing(_fd):
        raise OSError(5, "Input/output error")

    send(file)
    assert order
    reached = file.next_index
    monkeypatch.setattr(transport.os, "fsync", failing)
    log.grow(1)
    send(file)
    assert (file.next_index, file.trouble) == (
        reached,
        "Cannot write audit.jsonl: Input/output error.",
    )


def test_rotation_loses_no_entries(file, log):
    path = path_of(file)
    log.grow(3)
    send(file)
    path.rename(path.with_suffix(".1"))
    log.grow(3)
    send(file)
    both = lines_of(path.with_suffix(".1")) + lines_of(path)
    assert indexes(both) == all_indexes()


def test_truncated_last_line_is_terminated_before_appending(file, log):
    path = path_of(file)
    log.grow(3)
    send(file)
    whole = path.read_bytes()
    path.write_bytes(whole + b'{"id":"torn off in the mid')
    log.grow(3)
    send(file)
    assert path.read_bytes().startswith(whole + b'{"id":"torn off in the mid\n{"id":')
    assert indexes(lines_of(path)) == all_indexes()


def test_only_regular_files_are_written(file, log, tmp_path):
    path = path_of(file)
    path.parent.mkdir(exist_ok=True)
    log.grow(1)
    target = tmp_path / "elsewhere"
    target.write_text("mine")
    path.symlink_to(target)
    send(file)
    assert "Cannot write audit.jsonl" in file.trouble
    assert target.read_text() == "mine"
    path.unlink()
    os.mkfifo(path)
    send(skip_backoff(file))
    assert "Cannot write audit.jsonl" in file.trouble
    path.unlink()
    path.mkdir()
    send(skip_backoff(file))
    assert (file.next_index, file.failures) == (0, 3)


def test_locked_file_is_retried(file, log):
    path = path_of(file)
    path.parent.mkdir(exist_ok=True)
    log.grow(1)
    with path.open("a") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        send(file)
        assert file.failures == 1
    send(skip_backoff(file))
    assert indexes(lines_of(path)) == all_indexes()
