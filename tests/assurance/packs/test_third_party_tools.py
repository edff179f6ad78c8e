"""Independent third-party tools can verify a pack."""

import base64
import hashlib
import json
import shutil
import subprocess
import time
import zipfile

import pytest
from tlog_scales import signing as scales
from tlog_scales.reader import TilesReader
from tlog_scales.tlog import Checkpoint, InclusionProof

from audit.verify import gatehouse_verify as verifier
from tests.assurance.packs.pack_builder import extract_pack

pytestmark = pytest.mark.integration

ORIGIN = "log.example/gatehouse"


def run(*command, cwd, stdin=None):
    return subprocess.run(command, cwd=cwd, input=stdin, capture_output=True, check=False)


def requires_program(program):
    return pytest.mark.requires(
        shutil.which(program), reason=f"{program} is not installed on this machine"
    )


@requires_program("sha256sum")
def test_sha256sum_checks_every_file(folder):
    result = run("sha256sum", "--check", "--strict", "--quiet", "MANIFEST.sha256", cwd=folder)
    assert result.returncode == 0, result.stdout + result.stderr


@requires_program("sha256sum")
def test_sha256sum_finds_a_changed_file(folder):
    (folder / "README.txt").write_text("Nothing.\n")
    result = run("sha256sum", "--check", "--strict", "--quiet", "MANIFEST.sha256", cwd=folder)
    assert result.returncode == 1
    assert b"README.txt: FAILED" in result.stdout


def ssh_verify(folder):
    return run(
        "ssh-keygen", "-Y", "verify", "-f", "allowed_signers", "-I", ORIGIN, "-n", "gatehouse-pack",
        "-s", "MANIFEST.sha256.sig", cwd=folder, stdin=(folder / "MANIFEST.sha256").read_bytes(),
    )  # fmt: skip


@requires_program("ssh-keygen")
def test_ssh_keygen_verifies_the_manifest(folder):
    result = ssh_verify(folder)
    assert result.returncode == 0, result.stdout + result.stderr
    assert b'Good "gatehouse-pack" signature for log.example/gatehouse' in result.stdout


@requires_program("ssh-keygen")
def test_ssh_keygen_finds_a_changed_manifest(folder):
    with (folder / "MANIFEST.sha256").open("ab") as out:
        out.write(b"\n")
    assert ssh_verify(folder).returncode != 0


def openssl_verify(folder):
    return run(
        "openssl", "pkeyutl", "-verify", "-pubin", "-inkey", "log.pem", "-rawin",
        "-in", "log/checkpoint.body", "-sigfile", "log/checkpoint.sig", cwd=folder,
    )  # fmt: skip


@requires_program("openssl")
def test_openssl_verifies_the_checkpoint(folder):
    result = openssl_verify(folder)
    assert result.returncode == 0, result.stdout + result.stderr


@requires_program("openssl")
def test_openssl_finds_a_changed_checkpoint(folder):
    path = folder / "log/checkpoint.body"
    path.write_bytes(path.read_bytes().replace(b"log.example", b"log.exampl3"))
    assert openssl_verify(folder).returncode != 0


def openssl_ts(folder, *extra_args):
    [stamp] = (folder / "log/previous-checkpoints").iterdir()
    return run(
        "openssl", "ts", "-verify", "-CAfile", "log/timestamp-roots.pem", "-data", f"{stamp}/checkpoint.body",
        "-in", f"{stamp}/checkpoint.tsr", *extra_args, cwd=folder,
    )  # fmt: skip


@requires_program("openssl")
def test_openssl_verifies_the_timestamp(folder):
    for extra_args in ((), ("-attime", str(int(time.time())))):
        result = openssl_ts(folder, *extra_args)
        assert (result.returncode, result.stdout) == (0, b"Verification: OK\n"), result.stderr


@requires_program("openssl")
def test_openssl_rejects_timestamp_of_modified_checkpoint(folder):
    [stamp] = (folder / "log/previous-checkpoints").iterdir()
    path = stamp / "checkpoint.body"
    path.write_bytes(path.read_bytes().replace(b"log.example", b"log.exampl3"))
    assert openssl_ts(folder).returncode != 0


@requires_program("unzip")
def test_unzip_accepts_the_pack(sample_pack, tmp_path):
    (tmp_path / "pack.zip").write_bytes(sample_pack.data)
    result = run("unzip", "-tq", "pack.zip", cwd=tmp_path)
    assert result.returncode == 0, result.stdout + result.stderr


def test_zipfile_accepts_the_pack(sample_pack, tmp_path):
    (tmp_path / "pack.zip").write_bytes(sample_pack.data)
    with zipfile.ZipFile(tmp_path / "pack.zip") as archive:
        assert archive.testzip() is None
        assert len(archive.namelist()) == len(set(archive.namelist()))


def test_tlog_scales_verifies_the_checkpoint_and_every_proof(folder, sample_pack):
    checkpoint = Checkpoint.from_text((folder / "log/checkpoint").read_text())
    checkpoint.verify(scales.Vkey.from_string(sample_pack.vkey))
    proofs = sorted((folder / "samples").rglob("*.tlog-proof"))
    assert len(proofs) > 20
    for path in proofs:
        head, _, note = path.read_text().partition("\n\n")
        lines = head.split("\n")
        assert note == (folder / "log/checkpoint").read_text()
        index, hashes = int(lines[1].split()[1]), [base64.b64decode(line) for line in lines[2:]]
        entry = path.parent.parent / "entries" / f"{path.stem}.json"
        leaf = hashlib.sha256(b"\x00" + entry.read_bytes()).digest()
        InclusionProof(index, checkpoint.size, hashes).check(leaf, checkpoint.root_hash)


def test_tlog_scales_reads_the_tiles_of_a_full_pack(full_pack, tmp_path):
    folder = extract_pack(full_pack.data, tmp_path / "pack") / "log"

    class Backend:
        def get(self, *path):
            file = folder.joinpath(*path)
            return file.read_bytes() if file.exists() else None

    reader = TilesReader(Backend())
    checkpoint = reader.get_checkpoint()
    assert reader.calculate_root_hash() == checkpoint.root_hash
    for line in (folder.parent / "formats/events.jsonl").read_bytes().splitlines():
        event = verifier.Event.from_line(line)
        entry = reader.get_entry(event.index)
        assert hashlib.sha256(b"\x00" + entry).digest() == event.leaf


def test_leaf_hash_is_sha256_of_zero_byte_and_entry(folder):
    line = (folder / "samples/CR-1/timeline.csv").read_text().splitlines()[1].split(",")
    entry = folder / f"samples/CR-1/entries/{line[1]}.json"
    result = run("sh", "-c", f"(printf '\\000'; cat {entry}) | sha256sum", cwd=folder)
    assert result.stdout.split()[0].decode() == line[-1]


def test_approval_attestation_is_signed_and_names_its_subject(folder, sample_pack):
    """Verify the DSSE envelope in the same way as in-toto's verifiers."""
    lines = (folder / "formats/approvals.intoto.jsonl").read_text().splitlines()
    assert len(lines) == 4
    for line in lines:
        envelope = json.loads(line)
        payload = base64.b64decode(envelope["payload"])
        kind = envelope["payloadType"]
        signed = f"DSSEv1 {len(kind)} {kind} {len(payload)} ".encode() + payload
        [signature] = envelope["signatures"]
        public = sample_pack.pack_key.private.public_key()
        public.verify(base64.b64decode(signature["sig"]), signed)
        statement = json.loads(payload)
        assert statement["_type"] == "https://in-toto.io/Statement/v1"
        assert statement["predicateType"] == "urn:gatehouse:predicate:approval:v1"
        assert len(statement["subject"][0]["digest"]["sha256"]) == 64
        assert statement["predicate"]["decision"] in {"approved", "rejected"}
