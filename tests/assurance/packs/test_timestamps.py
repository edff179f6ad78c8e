"""Trusted timestamps in packs: selection, verification and tamper detection."""

import io
import json
import shutil
import zipfile

import pytest
from django.utils import timezone

from assurance.packs.errors import PackBuildError
from assurance.packs.timestamps import TimestampedCheckpoint
from audit.anchors.tokens import build_timestamp_request
from audit.models import Anchor, Checkpoint
from audit.tlog.checkpoints import Checkpoint as Tree
from audit.tlog.keys import SigningKey
from audit.tlog.merkle import leaf_hash
from audit.tlog.notes import Note, sign_checkpoint
from audit.verify import gatehouse_verify as verifier
from tests import factories
from tests.assurance.packs.pack_builder import (
    add_timestamp,
    extract_pack,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)

CHECKPOINTS_DIR = "log/previous-checkpoints/"


def read_sizes_and_readme(data):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        timestamps = json.loads(archive.read("ipe_statement.json"))["time_stamps"]
        directories = {
            name.split("/")[2] for name in archive.namelist() if name.startswith(CHECKPOINTS_DIR)
        }
        assert {str(item["size"]) for item in timestamps} == directories
        return [item["size"] for item in timestamps], archive.read("README.txt").decode()


def newest_size():
    return Checkpoint.objects.order_by("-size").first().size


# Selection


@pytest.mark.slow
def test_pack_has_newest_timestamp_and_first_covering_its_period(pack_builder, authority, tmp_path):
    auditor = factories.admin()
    sizes = []
    for name in ("payments", "lending", "cards", "loans"):
        factories.project(name)
        if name == "lending":
            until = timezone.now()
        add_timestamp(pack_builder.seal(), authority)
        sizes.append(newest_size())
    pack = pack_builder.pack(auditor, until=until)
    add_timestamp(
        pack_builder.seal(), authority
    )  # Added after the request, so the pack excludes it.
    data = read_pack_zip(pack)
    included_sizes, readme = read_sizes_and_readme(data)
    assert included_sizes == [sizes[1], sizes[3]]
    for size in included_sizes:
        assert f"the first {size} log entries existed by " in readme
        assert f"-in log/previous-checkpoints/{size}/checkpoint.tsr" in readme
    (tmp_path / "pack.zip").write_bytes(data)
    status, output = run_verifier(tmp_path / "pack.zip", "--log-key", pack_builder.vkey)
    assert status == verifier.VERIFIED, output
    assert output.count("ok time stamps: The log is consistent with the checkpoint at size") == 2
    # If the period has no end, or no timestamp covers it yet, only the newest is included.
    for scope in ({}, {"until": timezone.now()}):
        assert (
            len(read_sizes_and_readme(read_pack_zip(pack_builder.pack(auditor, **scope)))[0]) == 1
        )


def test_missing_timestamp_is_reported_as_limitation(full_pack, tmp_path):
    included_sizes, readme = read_sizes_and_readme(full_pack.data)
    assert (included_sizes, "The pack has no trusted timestamp" in readme) == ([], True)
    status, output = run_verifier(extract_pack(full_pack.data, tmp_path / "pack"))
    assert status == verifier.VERIFIED
    assert "limit time stamps: The pack has no trusted timestamp" in output


def test_build_rejects_mismatched_or_invalid_timestamp(pack_builder, authority):
    note = pack_builder.seal()
    token = add_timestamp(note, authority)
    anchor = Anchor.objects.get()
    other = Note.parse(note.encode()).text.replace("\n", "\n1", 1)
    assert TimestampedCheckpoint.of(note, token).checkpoint.size == anchor.checkpoint.size
    with pytest.raises(PackBuildError, match="The timestamp covers different data"):
        TimestampedCheckpoint.of(note.replace(Note.parse(note.encode()).text, other), token)
    with pytest.raises(PackBuildError, match="Cannot parse the timestamp"):
        TimestampedCheckpoint.of(note, b"no stamp")


# Verification


@pytest.fixture
def stamp(folder):
    """Return the directory of the pack's timestamped checkpoint."""
    [directory] = (folder / CHECKPOINTS_DIR).iterdir()
    return directory


def consistency_proof(folder):
    [path] = (folder / "log/consistency").iterdir()
    return path


def get_failures(folder, sample_pack):
    """Return the verifier's failures, asserting that all of them concern timestamps."""
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.FAILED, output
    failures = [line for line in output.splitlines() if line.startswith("wrong ")]
    assert all(line.startswith("wrong time stamps: ") for line in failures), output
    return " ".join(failures)


def test_verifier_reports_timestamp_time_and_tree_size(folder, stamp, sample_pack):
    status, output = run_verifier(folder, "--log-key", sample_pack.vkey)
    assert status == verifier.VERIFIED, output
    assert f"checkpoint at size {stamp.name}, timestamped 20" in output
    assert "limit time stamps: The timestamp authority's signatures were not verified" in output


def test_timestamp_of_another_checkpoint_is_rejected(folder, stamp, sample_pack):
    (stamp / "checkpoint.tsr").write_bytes(sample_pack.tokens[0])
    assert f"The timestamp at size {stamp.name} covers different data" in get_failures(
        folder, sample_pack
    )


@pytest.mark.parametrize(
    "token",
    [b"", b"no stamp", b"\x30\x03\x02\x01\x00", b"\x30\x84\xff\xff\xff\xff", "cut"],
    ids=range(5),
)
def test_malformed_timestamp_is_rejected(folder, stamp, sample_pack, token):
    original = (stamp / "checkpoint.tsr").read_bytes()
    (stamp / "checkpoint.tsr").write_bytes(original[:90] if token == "cut" else token)
    assert "timestamp" in get_failures(folder, sample_pack)


@pytest.mark.parametrize("name", ["checkpoint", "checkpoint.body", "checkpoint.tsr"])
def test_missing_timestamp_file_is_detected(folder, stamp, sample_pack, name):
    (stamp / name).unlink()
    assert f"{stamp.name}/{name} is missing" in get_failures(folder, sample_pack)


def test_missing_consistency_proof_is_detected(folder, sample_pack):
    path = consistency_proof(folder)
    path.unlink()
    assert f"log/consistency/{path.name} is missing" in get_failures(folder, sample_pack)


@pytest.mark.parametrize("defect", ["changed", "cut", "longer", "empty", "no base64"])
def test_invalid_consistency_proof_is_rejected(folder, sample_pack, defect):
    path = consistency_proof(folder)
    lines = path.read_text().splitlines(keepends=True)
    another = f"{'A' * 43}=\n"
    forged = {
        "changed": [another, *lines[1:]], "cut": lines[:-1], "longer": [*lines, another], "empty": [],
        "no base64": ["?\n", *lines[1:]],
    }  # fmt: skip
    path.write_text("".join(forged[defect]))
    assert "does not prove consistency with the timestamped checkpoint" in get_failures(
        folder, sample_pack
    )


def test_timestamped_checkpoint_of_fork_is_rejected(folder, stamp, sample_pack, authority):
    """An attacker with the log key timestamps a second tree that this log does not extend."""
    fork = Tree(sample_pack.key.name, int(stamp.name), leaf_hash(b"another history"))
    note = sign_checkpoint(fork, [sample_pack.key], at=0)
    replace_checkpoint(stamp, note, authority)
    assert "does not prove consistency with the timestamped checkpoint" in get_failures(
        folder, sample_pack
    )


def test_timestamped_checkpoint_with_untrusted_key_is_rejected(folder, stamp, sample_pack):
    text = Note.parse((stamp / "checkpoint").read_bytes()).text
    attacker_key = SigningKey.generate(sample_pack.key.name)
    (stamp / "checkpoint").write_bytes(
        bytes(sign_checkpoint(Tree.from_text(text), [attacker_key], at=0))
    )
    assert "is not signed by a trusted key" in get_failures(folder, sample_pack)


def test_timestamped_checkpoint_in_wrong_directory_is_rejected(folder, stamp, sample_pack):
    stamp.rename(stamp.with_name("3"))
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.FAILED
    assert (
        f"{CHECKPOINTS_DIR}3/checkpoint is for {sample_pack.key.name} at size {stamp.name}"
        in output
    )
    assert "The statement lists timestamps at sizes" in output


def test_removed_timestamp_fails_completeness_check(folder, sample_pack):
    shutil.rmtree(folder / CHECKPOINTS_DIR)
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.FAILED
    assert "wrong statement of completeness: The statement lists timestamps at sizes" in output


@pytest.mark.parametrize("overrides", [{"at": "2019-01-01T00:00:00.000000Z"}, {"sha256": "0" * 64}])
def test_stated_timestamp_must_match_token(folder, sample_pack, overrides):
    path = folder / "ipe_statement.json"
    statement = json.loads(path.read_bytes())
    statement["time_stamps"][0] |= overrides
    path.write_text(json.dumps(statement))
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.FAILED
    assert "differs from the one in the pack" in output


def test_checkpoint_signed_by_earlier_key_is_reported_as_limitation(folder, stamp, sample_pack):
    """Trusting only the current log key must not fail checkpoints signed before a key rotation."""
    text = Note.parse((stamp / "checkpoint").read_bytes()).text
    before = SigningKey.generate(sample_pack.key.name)
    (stamp / "checkpoint").write_bytes(bytes(sign_checkpoint(Tree.from_text(text), [before], at=0)))
    with (folder / "log.vkey").open("a") as out:
        out.write(f"{before.verifier}\n")
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.VERIFIED, output
    assert "an earlier key known only from the pack" in output


def replace_checkpoint(stamp, note, authority):
    """Replace the checkpoint and add a valid timestamp for the replacement."""
    (stamp / "checkpoint").write_bytes(bytes(note))
    (stamp / "checkpoint.body").write_text(note.text)
    request = build_timestamp_request(note.text.encode())
    (stamp / "checkpoint.tsr").write_bytes(authority.stamp(request.as_bytes()))
