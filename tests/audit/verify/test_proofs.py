"""The offline verifier on a single inclusion proof and its entry."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from audit.tlog.keys import SigningKey
from audit.tlog.merkle import consistency_path, subtree_root
from audit.verify import gatehouse_verify as verifier
from tests.audit.verify.in_memory_log import ORIGIN, InMemoryLog, entry


@pytest.fixture(scope="module")
def log():
    return InMemoryLog(entry(number) for number in range(300))


@pytest.fixture(scope="module")
def folder(log, tmp_path_factory):
    return log.publish(tmp_path_factory.mktemp("log"))


@pytest.fixture
def verify_proof(log, folder, tmp_path):
    def run(proof, data, *options):
        (tmp_path / "e.json").write_bytes(data)
        (tmp_path / "p.tlog-proof").write_bytes(proof)
        arguments = [str(tmp_path / "p.tlog-proof"), "--entry", str(tmp_path / "e.json")]
        return verifier.main([*arguments, *(options or ("--log-key", log.vkey))])

    return run


@pytest.mark.parametrize("index", [0, 1, 255, 256, 299])
def test_entry_verifies_with_its_proof(log, folder, verify_proof, index, capsys):
    assert verify_proof(log.proof(index, folder), log.entries[index]) == verifier.VERIFIED
    assert f"are entry {index} of {ORIGIN}" in capsys.readouterr().out


def test_proof_fails_for_another_entry(log, folder, verify_proof, capsys):
    assert verify_proof(log.proof(5, folder), log.entries[6]) == verifier.FAILED
    assert "The proof does not match the root hash" in capsys.readouterr().out


def test_proof_fails_for_another_index(log, folder, verify_proof):
    proof = log.proof(5, folder).replace(b"index 5\n", b"index 4\n")
    assert verify_proof(proof, log.entries[5]) == verifier.FAILED


def test_index_beyond_tree_is_rejected(log, folder, verify_proof):
    proof = log.proof(5, folder).replace(b"index 5\n", b"index 300\n")
    assert verify_proof(proof, log.entries[5]) == verifier.FAILED


def test_checkpoint_signed_by_another_key_is_rejected(log, folder, verify_proof):
    other = str(SigningKey.generate(ORIGIN).verifier)
    assert verify_proof(log.proof(5, folder), log.entries[5], "--log-key", other) == verifier.FAILED


def test_modified_checkpoint_is_rejected(log, folder, verify_proof, capsys):
    proof = log.proof(5, folder).replace(b"\n300\n", b"\n301\n")
    assert verify_proof(proof, log.entries[5]) == verifier.FAILED
    assert "does not match the text" in capsys.readouterr().out


def test_proof_is_not_checked_without_entry(log, folder, tmp_path, capsys):
    (tmp_path / "p").write_bytes(log.proof(5, folder))
    assert verifier.main([str(tmp_path / "p"), "--log-key", log.vkey]) == verifier.NOT_CHECKED
    assert "Pass the entry file" in capsys.readouterr().out


def test_invalid_key_is_reported_before_checking(tmp_path, capsys):
    assert verifier.main([str(tmp_path), "--log-key", "nonsense"]) == verifier.NOT_CHECKED
    assert "cannot load the given keys or files" in capsys.readouterr().err


def test_missing_path_is_not_checked(tmp_path, capsys):
    assert verifier.main([str(tmp_path / "none")]) == verifier.NOT_CHECKED


def test_entry_with_duplicate_key_is_rejected(verify_proof):
    double = entry(1).replace(b'"v":1', b'"v":1,"v":1')
    log = InMemoryLog([double])
    proof = b"c2sp.org/tlog-proof@v1\nindex 0\n\n" + log.checkpoint()
    assert verify_proof(proof, double, "--log-key", log.vkey) == verifier.FAILED


@given(data=st.data())
def test_changing_any_byte_of_proof_fails(log, folder, data):
    proof = bytearray(log.proof(77, folder))
    at = data.draw(st.integers(0, len(proof) - 1))
    proof[at] ^= data.draw(st.integers(1, 255))
    report = verifier.Report()
    with verifier.Check(report, "proof"):
        index, path, note = verifier.parse_proof(bytes(proof))
        keys = [verifier.Key.parse(log.vkey)]
        checkpoint = verifier.check_checkpoint(report, note, keys, None, pinned=True)
        leaf = verifier.leaf_hash(log.entries[77])
        if verifier.compute_inclusion_root(index, checkpoint.size, leaf, path) != checkpoint.root:
            raise verifier.CheckFailed("another root")
    assert report.status(strict=False) == verifier.FAILED


def test_only_valid_consistency_proofs_verify():
    leaves = [verifier.leaf_hash(b"%d" % number) for number in range(24)]

    def node(height, index):
        if not height:
            return leaves[index]
        return verifier.node_hash(node(height - 1, 2 * index), node(height - 1, 2 * index + 1))

    trees = [
        verifier.Checkpoint(ORIGIN, size, subtree_root(0, size, node)) for size in range(1, 24)
    ]
    for now in trees:
        for before in trees[: now.size]:
            path = consistency_path(before.size, now.size, node)
            verifier.verify_consistency(before, now, path)
            fork = verifier.Checkpoint(ORIGIN, before.size, bytes(32))
            for earlier, other in (
                (before, [*path, bytes(32)]), (before, [bytes(32), *path[1:]]), (fork, path),
                (now, path or [bytes(32)]),
            ):  # fmt: skip
                with pytest.raises(verifier.CheckFailed):
                    verifier.verify_consistency(earlier, now, other)
