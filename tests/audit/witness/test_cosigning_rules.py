"""The requests that a witness cosigns or rejects (c2sp.org/tlog-witness v1.0.0)."""

import itertools
import os

import pytest

from audit.tlog.checkpoints import Checkpoint, to_base64
from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SigningKey
from audit.tlog.notes import Note, open_checkpoint
from audit.witness.service import Witness
from audit.witness.state import WitnessState, WitnessStateLocked
from audit.witness.submission import SIZE_CONTENT_TYPE, CheckpointSubmission
from tests.audit.witness.log import Log


def signatures_of(reply, note):
    return Note.parse(f"{note.text}\n{reply.body}".encode())


def test_first_checkpoint_is_cosigned_with_every_key(witness, log, clock):
    reply = witness.add_checkpoint(log.submission())
    assert reply.status == 200
    verified = signatures_of(reply, log.note()).verify(witness.keys)
    assert [(signature.key, signature.time) for signature in verified] == [
        (key, clock.at) for key in witness.keys
    ]


def test_consistent_checkpoint_is_cosigned(witness, log):
    sizes = [1, 2, 3, 7, 8, 9, 64, 100]
    log.grow(95)
    old = 0
    for size in sizes:
        assert witness.add_checkpoint(log.submission(old, size)).status == 200, size
        old = size


def test_same_checkpoint_is_cosigned_again_with_later_time(witness, log, clock):
    witness.add_checkpoint(log.submission())
    clock.at += 10
    reply = witness.add_checkpoint(log.submission(5, path=()))
    assert reply.status == 200
    [first, _] = signatures_of(reply, log.note()).verify(witness.keys)
    assert first.time == clock.at


def test_checkpoint_is_stored_with_cosignatures(witness, log, witness_state):
    witness.add_checkpoint(log.submission())
    checkpoint, verified, _ = open_checkpoint(
        witness_state.checkpoint(log.origin), [log.key.verifier, *witness.keys]
    )
    assert checkpoint == Checkpoint.from_text(log.note().text)
    assert len(verified) == 3
    assert witness.get_checkpoints() == [witness_state.checkpoint(log.origin)]


def test_wrong_old_size_returns_409_with_current_size(witness, log):
    witness.add_checkpoint(log.submission(0, 3))
    for old in (0, 2, 4):
        reply = witness.add_checkpoint(log.submission(old, 5))
        assert (reply.status, reply.body, reply.type) == (409, "3\n", SIZE_CONTENT_TYPE)


def test_smaller_tree_returns_409(witness, log):
    witness.add_checkpoint(log.submission(0, 5))
    assert witness.add_checkpoint(log.submission(0, 3)).status == 409
    assert witness.add_checkpoint(log.submission(3, 4)).status == 409


def test_different_tree_of_same_size_returns_409_and_is_stored(witness, log, tmp_path):
    witness.add_checkpoint(log.submission())
    raw = log.forked(at=3, to=5).submission(5, path=())
    reply = witness.add_checkpoint(raw)
    assert (reply.status, reply.body) == (409, "5\n")
    assert [file.read_bytes() for file in (tmp_path / "state/refused").iterdir()] == [raw]


def test_inconsistent_tree_returns_422_and_is_stored(witness, log, tmp_path):
    witness.add_checkpoint(log.submission())
    other = log.forked(at=3, to=9)
    raw = other.submission(5)
    assert witness.add_checkpoint(raw).status == 422
    assert [file.read_bytes() for file in (tmp_path / "state/refused").iterdir()] == [raw]
    assert witness.add_checkpoint(log.grow(4).submission(5)).status == 200


def test_invalid_proofs_do_not_fill_conflict_directory(witness, log, tmp_path):
    """Anyone can submit the published checkpoint, which must not crowd out evidence of a fork."""
    witness.add_checkpoint(log.submission(0, 3))
    log.grow(10)
    for _ in range(5):
        assert witness.add_checkpoint(log.submission(3, path=(os.urandom(32),))).status == 422
    assert len(list((tmp_path / "state/refused").iterdir())) == 1


def test_invalid_consistency_proof_returns_422(witness, log):
    witness.add_checkpoint(log.submission(0, 3))
    log.grow(10)
    good = log.path(3)
    for path in ((), good[:-1], (*good, good[0]), good[::-1], (os.urandom(32), *good[1:])):
        assert witness.add_checkpoint(log.submission(3, path=path)).status == 422
    short = log.submission(3, path=(*good[:-1], good[-1][:31]))
    assert witness.add_checkpoint(short).status == 422
    assert witness.add_checkpoint(log.submission(3)).status == 200


def test_proof_from_empty_tree_must_be_empty(witness, log):
    assert witness.add_checkpoint(log.submission(0, path=[os.urandom(32)])).status == 422
    assert witness.add_checkpoint(log.submission(0, 0)).status == 200
    assert witness.add_checkpoint(log.submission(0)).status == 200


def test_unknown_log_returns_404(witness, log):
    assert witness.add_checkpoint(Log(3, origin="example.com/other").submission()).status == 404


def test_signature_by_another_key_returns_403(witness, log):
    thief = SigningKey.generate(log.origin)
    assert witness.add_checkpoint(log.submission(keys=[thief])).status == 403


def test_invalid_signature_returns_403(witness, log):
    raw = log.submission().replace(b"\n5\n", b"\n6\n")
    assert witness.add_checkpoint(raw).status == 403


def test_signatures_of_unknown_keys_are_ignored(witness, log):
    keys = [SigningKey.generate("example.com/somebody"), log.key]
    assert witness.add_checkpoint(log.submission(keys=keys)).status == 200


def test_old_size_beyond_checkpoint_returns_400(witness, log):
    assert witness.add_checkpoint(log.submission(7, 5, path=())).status == 400


MALFORMED_REQUESTS = {
    "nothing": lambda raw: b"",
    "only an empty line": lambda raw: b"\n\n",
    "no old line": lambda raw: raw[6:],
    "a leading zero": lambda raw: raw.replace(b"old 0", b"old 00"),
    "a sign": lambda raw: raw.replace(b"old 0", b"old -1"),
    "two spaces": lambda raw: raw.replace(b"old 0", b"old  0"),
    "another word": lambda raw: raw.replace(b"old 0", b"new 0"),
    "a digit of another script": lambda raw: raw.replace(b"old 0", "old \u0663".encode()),
    "beyond 63 bits": lambda raw: raw.replace(b"old 0", b"old 99999999999999999999"),
    "a hash that is no base64": lambda raw: raw.replace(b"old 0\n", b"old 0\n?\n"),
    "64 hashes": lambda raw: raw.replace(
        b"old 0\n", b"old 0\n" + 64 * f"{to_base64(bytes(32))}\n".encode()
    ),
    "no empty line": lambda raw: raw.replace(b"old 0\n\n", b"old 0\n"),
    "no last newline": lambda raw: raw[:-1],
    "a hyphen for the dash": lambda raw: raw.replace("\u2014".encode(), b"-"),
    "carriage returns": lambda raw: raw.replace(b"\n", b"\r\n"),
    "a size with a leading zero": lambda raw: raw.replace(b"\n5\n", b"\n05\n"),
    "no UTF-8": lambda raw: raw + b"\xff",
}


@pytest.mark.parametrize("what", MALFORMED_REQUESTS)
def test_malformed_request_returns_400(witness, log, what):
    assert witness.add_checkpoint(MALFORMED_REQUESTS[what](log.submission())).status == 400


def test_witness_returns_503_while_clock_is_behind(witness, log, clock, witness_state):
    witness.add_checkpoint(log.submission(0, 3))
    before = witness_state.checkpoint(log.origin)
    clock.at -= 1
    assert witness.add_checkpoint(log.submission(3)).status == 503
    assert witness_state.checkpoint(log.origin) == before
    clock.at += 1
    assert witness.add_checkpoint(log.submission(3)).status == 200


def test_checkpoint_is_not_cosigned_when_state_cannot_be_saved(
    witness, log, witness_state, tmp_path, monkeypatch
):
    witness.add_checkpoint(log.submission(0, 3))

    def full(descriptor):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("audit.witness.state.os.fsync", full)
    with pytest.raises(OSError, match="No space"):
        witness.add_checkpoint(log.submission(3))
    monkeypatch.undo()
    assert witness.add_checkpoint(log.submission(0)).body == "3\n"


def test_modified_state_blocks_cosigning(witness, log, tmp_path):
    witness.add_checkpoint(log.submission(0, 3))
    [file] = (tmp_path / "state").glob("*.checkpoint")
    file.write_bytes(file.read_bytes().replace(b"\n3\n", b"\n2\n"))
    with pytest.raises(RuntimeError, match="was modified"):
        witness.add_checkpoint(log.submission(2))


def test_state_survives_restart(witness, log, witness_state, witness_keys, tmp_path):
    witness.add_checkpoint(log.submission())
    witness_state.close()
    reopened = WitnessState(tmp_path / "state")
    restarted = Witness(witness_keys, [log.key.verifier], reopened)
    assert restarted.add_checkpoint(log.forked(at=3, to=9).submission(5)).status == 422
    assert restarted.add_checkpoint(log.submission(0)).body == "5\n"
    reopened.close()


def test_two_witnesses_cannot_share_state_directory(witness_state, tmp_path):
    with pytest.raises(WitnessStateLocked):
        WitnessState(tmp_path / "state")


def test_log_can_have_two_keys_during_rotation(log, witness_keys, witness_state):
    new = SigningKey.generate(log.origin)
    witness = Witness(witness_keys, [log.key.verifier, new.verifier], witness_state)
    assert witness.add_checkpoint(log.submission(0, 3)).status == 200
    assert witness.add_checkpoint(log.submission(3, 4, keys=[log.key, new])).status == 200
    assert witness.add_checkpoint(log.submission(4, 5, keys=[new])).status == 200


def test_state_is_separate_per_log(log, witness_keys, witness_state):
    other = Log(9, origin="example.com/other")
    witness = Witness(witness_keys, [log.key.verifier, other.key.verifier], witness_state)
    assert witness.add_checkpoint(log.submission()).status == 200
    assert witness.add_checkpoint(other.submission()).status == 200
    assert witness.add_checkpoint(log.grow(2).submission(5)).status == 200


def test_witness_requires_cosignature_keys(log, witness_state):
    for keys in ([], [log.key]):
        with pytest.raises(MalformedDocument):
            Witness(keys, [log.key.verifier], witness_state)


def test_stored_conflicts_are_limited(witness_state, monkeypatch, tmp_path):
    monkeypatch.setattr("audit.witness.state.MAX_STORED_CONFLICTS", 3)
    for number in range(5):
        witness_state.save_conflict(f"checkpoint {number}", f"request {number}".encode())
    assert len(list((tmp_path / "state/refused").iterdir())) == 3


@pytest.mark.parametrize("old", [0, 1, 4, 63])
@pytest.mark.parametrize("hashes", [0, 1, 63])
def test_submission_round_trips(old, hashes):
    path = tuple(os.urandom(32) for _ in range(hashes))
    written = CheckpointSubmission(old, path, bytes(Log(3).note()))
    assert CheckpointSubmission.parse(bytes(written)) == written


def test_fork_is_detected_for_every_pair_of_sizes(witness_keys, clock, tmp_path):
    log = Log(17)
    for number, (old, new) in enumerate(itertools.combinations(range(1, 18), 2)):
        state = WitnessState(tmp_path / str(number))
        witness = Witness(witness_keys[:1], [log.key.verifier], state, now=clock)
        witness.add_checkpoint(log.submission(0, old))
        other = log.forked(at=old - 1, to=new)
        assert witness.add_checkpoint(other.submission(old, new)).status == 422
        assert witness.add_checkpoint(log.submission(old, new)).status == 200
        state.close()
