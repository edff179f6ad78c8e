"""Each way to tamper with a pack, and the verification layer that detects it.

There are four attackers: one edits files; one also has the pack key and re-signs the manifest; one
also forges the log with another key; and Gatehouse itself signs an incorrect list.
"""

import csv
import hashlib
import io
import json
import re
import shutil
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from django.conf import settings

from assurance.packs.signing_key import PackSigningKey, load_or_create_pack_key
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.keys import SignatureType, SigningKey
from audit.tlog.notes import Note, Signature, sign_checkpoint
from audit.tlog.proofs import InclusionProof
from audit.verify import gatehouse_verify as verifier
from releases.approvals.duties.involvement import ChangeInvolvement
from tests.assurance.packs.pack_builder import (
    extract_pack,
    read_pack_zip,
    resign_manifest,
    run_verifier,
)


def failed_checks(output):
    """Return the names of the failed checks."""
    return {
        line.removeprefix("wrong ").partition(":")[0]
        for line in output.splitlines()
        if line.startswith("wrong ")
    }


def verify_expecting_failure(folder, sample_pack):
    status, output = run_verifier(folder, "--log-key", sample_pack.vkey)
    assert status == verifier.FAILED, output
    return output


def sample_entries(folder):
    return sorted((folder / "samples/CR-1/entries").iterdir())


def find_entry(folder, kind, label="CR-1"):
    """Return the path of the sample's first entry of the given type."""
    for path in sorted((folder / f"samples/{label}/entries").iterdir()):
        if json.loads(path.read_bytes())["body"]["type"] == kind:
            return path
    raise AssertionError(kind)


def edit_rows(path, change):
    """Rewrite a CSV file. `change` receives each row as a dict and returns it, or None to drop it."""
    rows = list(csv.DictReader(io.StringIO(path.read_text(), newline="")))
    remaining = [row for row in map(change, rows) if row is not None]
    with path.open("w", newline="") as out:
        writer = csv.DictWriter(out, fieldnames=list(rows[0]))
        writer.writeheader()
        writer.writerows(remaining)


# Edited files are detected by the manifest


@pytest.mark.parametrize(
    "name",
    [
        "README.txt", "report.pdf", "index.html", "scope.json", "ipe_statement.json", "log.vkey", "log.pem",
        "policy.tlog", "allowed_signers", "population/change_requests.csv", "formats/events.jsonl",
        "formats/events.csv", "formats/ocsf.jsonl", "samples/CR-1/summary.txt", "log/checkpoint",
    ],
)  # fmt: skip
def test_modified_file_fails_manifest_check(folder, sample_pack, name):
    data = bytearray((folder / name).read_bytes())
    data[len(data) // 2] ^= 1
    (folder / name).write_bytes(data)
    assert "manifest" in failed_checks(verify_expecting_failure(folder, sample_pack))


def test_added_file_fails_manifest_check(folder, sample_pack):
    (folder / "samples/CR-1/attachments" / ("0" * 64)).write_bytes(b"x")
    assert "manifest" in failed_checks(verify_expecting_failure(folder, sample_pack))


def test_removed_file_fails_manifest_check(folder, sample_pack):
    (folder / "samples/CR-1/timeline.csv").unlink()
    assert "manifest" in failed_checks(verify_expecting_failure(folder, sample_pack))


def test_modified_manifest_fails_signature_check(folder, sample_pack):
    path = folder / "README.txt"
    path.write_text(path.read_text() + "Nothing to see here.\n")
    signature = (folder / "MANIFEST.sha256.sig").read_bytes()
    resign_manifest(folder, sample_pack.pack_key)
    (folder / "MANIFEST.sha256.sig").write_bytes(signature)
    assert failed_checks(verify_expecting_failure(folder, sample_pack)) == {"manifest signature"}


def test_manifest_signed_by_unknown_key_fails_with_trusted_signers(folder, sample_pack, tmp_path):
    signers_file = tmp_path / "signers"
    signers_file.write_bytes((folder / "allowed_signers").read_bytes())
    unknown_key = PackSigningKey(Ed25519PrivateKey.generate())
    (folder / "README.txt").write_text("Trust me.\n")
    (folder / "allowed_signers").write_bytes(unknown_key.allowed_signers("log.example/gatehouse"))
    resign_manifest(folder, unknown_key)
    assert run_verifier(folder, "--log-key", sample_pack.vkey)[0] == verifier.VERIFIED
    status, output = run_verifier(folder, "--log-key", sample_pack.vkey, "--signers", signers_file)
    assert status == verifier.FAILED
    assert "not one of the allowed signers" in output


def test_signature_with_wrong_namespace_is_rejected(folder, sample_pack):
    path = folder / "MANIFEST.sha256.sig"
    path.write_bytes(path.read_bytes().replace(b"Z2F0ZWhvdXNl", b"Z2F0ZWhvdXNm", 1))
    assert "manifest signature" in failed_checks(verify_expecting_failure(folder, sample_pack))


# Edits under a re-signed manifest are detected by the log


def test_modified_sample_entry_fails_inclusion_proof(folder, sample_pack):
    path = find_entry(folder, "releases.approved")
    path.write_bytes(path.read_bytes().replace(b'"outcome":"success"', b'"outcome":"failure"'))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert failed_checks(output) == {"sample CR-1"}
    assert "does not match the root hash" in output


def test_modified_event_fails_leaf_hash_check(folder, sample_pack):
    path = folder / "formats/events.jsonl"
    path.write_bytes(
        path.read_bytes().replace(b'"type":"releases.rejected"', b'"type":"releases.approved"')
    )
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "does not match its leaf hash" in output


def test_modified_event_with_matching_hash_fails_tile_check(folder, sample_pack):
    path = folder / "formats/events.jsonl"
    lines = path.read_bytes().splitlines()
    number = next(n for n, line in enumerate(lines) if b'"type":"releases.rejected"' in line)
    event = verifier.Event.from_line(lines[number])
    raw = lines[number][9 : lines[number].rfind(b',"index":')].replace(
        b"releases.rejected", b"releases.approved"
    )
    leaf = verifier.leaf_hash(raw).hex().encode()
    lines[number] = b'{"entry":%b,"index":%d,"leaf_hash":"%b"}' % (raw, event.index, leaf)
    path.write_bytes(b"\n".join(lines) + b"\n")
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert f"Entry {event.index} does not match the log." in output


def test_removed_event_fails_sequence_check(folder, sample_pack):
    path = folder / "formats/events.jsonl"
    lines = path.read_bytes().splitlines(keepends=True)
    number = next(n for n, line in enumerate(lines) if b'"type":"releases.approved"' in line)
    del lines[number]
    path.write_bytes(b"".join(lines))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert {"streams", "statement of completeness", "change requests"} <= failed_checks(output)


def test_truncated_stream_fails_count_check(folder, sample_pack):
    path = folder / "formats/events.jsonl"
    lines = path.read_bytes().splitlines(keepends=True)
    number = max(n for n, line in enumerate(lines) if b'"s":"change-request/2"' in line)
    del lines[number]
    path.write_bytes(b"".join(lines))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "CR-2: the row lists" in output


def test_reordered_events_are_rejected(folder, sample_pack):
    path = folder / "formats/events.jsonl"
    lines = path.read_bytes().splitlines(keepends=True)
    lines[3], lines[4] = lines[4], lines[3]
    path.write_bytes(b"".join(lines))
    assert "not in log order" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_modified_tile_does_not_match_signed_root(folder, sample_pack):
    [path] = (folder / "log/tile/0").rglob("*.p/*")
    path.write_bytes(bytes(32) + path.read_bytes()[32:])
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "tiles" in failed_checks(output)
    assert "which is not the signed root" in output


def test_modified_name_fails_commitment_check(folder, sample_pack):
    path = folder / "samples/CR-1/disclosures.json"
    path.write_bytes(path.read_bytes().replace(b"Sofia Marino", b"Olga Petrova"))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert failed_checks(output) == {"sample CR-1"}
    assert "does not match its commitment" in output


def test_value_moved_to_another_field_fails_commitment_check(folder, sample_pack):
    path = folder / "samples/CR-1/disclosures.json"
    disclosures = json.loads(path.read_bytes())
    uid = next(uid for uid, values in disclosures.items() if "reason" in values)
    disclosures[uid]["actor"] = disclosures[uid]["reason"]
    path.write_text(json.dumps(disclosures))
    assert "does not match its commitment" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_replaced_attachment_fails_hash_check(folder, sample_pack):
    [path] = (folder / "samples/CR-1/attachments").iterdir()
    path.write_bytes(b"<testsuite/>")
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert f"The attachment {path.name} does not match its hash" in output


def test_unreferenced_attachment_is_rejected(folder, sample_pack):
    name = hashlib.sha256(b"better").hexdigest()
    (folder / "samples/CR-1/attachments" / name).write_bytes(b"better")
    assert "No entry in the sample refers to the attachment" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_proof_of_another_entry_is_rejected(folder, sample_pack):
    first, second, *_ = sample_entries(folder)
    proofs = folder / "samples/CR-1/proofs"
    shutil.copy(proofs / f"{second.stem}.tlog-proof", proofs / f"{first.stem}.tlog-proof")
    assert "does not match the root hash" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_proof_for_second_tree_with_same_key_is_rejected(folder, sample_pack):
    """An attacker with the log key signs a private tree that contains one forged entry."""
    path = find_entry(folder, "releases.approved")
    forged = path.read_bytes().replace(b'"outcome":"success"', b'"outcome":"failure"')
    path.write_bytes(forged)
    second = Checkpoint(sample_pack.key.name, 1, verifier.leaf_hash(forged))
    note = bytes(sign_checkpoint(second, [sample_pack.key], at=0))
    proof = folder / f"samples/CR-1/proofs/{path.stem}.tlog-proof"
    proof.write_bytes(bytes(InclusionProof(0, (), note)))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert failed_checks(output) == {"sample CR-1"}
    assert "uses a different checkpoint than the pack" in output


def corrupt_signature(note, _):
    lines = note.split(b" ")
    return b" ".join([*lines[:-1], lines[-1][:20] + b"AAAA" + lines[-1][24:]])


def sign_with_unknown_key(note, name):
    text = Note.parse(note).text
    unknown_key = SigningKey.generate(name)
    return bytes(sign_checkpoint(Checkpoint.from_text(text), [unknown_key], at=0))


@pytest.mark.parametrize(
    ("forged", "message"),
    [
        (corrupt_signature, "does not match the text"),
        (sign_with_unknown_key, "not signed by a trusted key"),
    ],
)
def test_proof_must_be_valid_on_its_own(folder, sample_pack, forged, message):
    path = folder / f"samples/CR-1/proofs/{sample_entries(folder)[0].stem}.tlog-proof"
    head, gap, note = path.read_bytes().partition(b"\n\n")
    path.write_bytes(head + gap + forged(note, sample_pack.key.name))
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert failed_checks(output) == {"sample CR-1"}
    assert "is not valid on its own" in output
    assert message in output


def test_proof_without_witness_quorum_is_rejected(folder, sample_pack, tmp_path):
    witness = SigningKey.generate("witness.example/w", SignatureType.ED25519_COSIGNATURE)
    note = Note.parse((folder / "log/checkpoint").read_bytes())
    line = Signature(witness.name, witness.verifier.key_id, witness.sign(note.text, at=9))
    (folder / "log/checkpoint").write_bytes(bytes(note.with_signatures([line])))
    policy = tmp_path / "policy"
    policy.write_text(f"log {sample_pack.vkey}\nwitness w {witness.verifier}\nquorum w\n")
    status, output = run_verifier(resign_manifest(folder, sample_pack.pack_key), "--policy", policy)
    assert status == verifier.FAILED, output
    assert (
        "is not valid on its own: The witness quorum w is not met. Cosigned by no witness."
        in output
    )


def test_sample_with_missing_entry_is_rejected(folder, sample_pack):
    path = find_entry(folder, "releases.approved")
    path.unlink()
    (folder / f"samples/CR-1/proofs/{path.stem}.tlog-proof").unlink()
    assert "sample CR-1" in failed_checks(
        verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    )


def test_removed_sample_fails_selection_check(folder, sample_pack):
    shutil.rmtree(folder / "samples/CR-2")
    status, output = run_verifier(
        resign_manifest(folder, sample_pack.pack_key), "--log-key", sample_pack.vkey
    )
    assert status == verifier.FAILED, output
    assert "samples differ from the expected selection" in output


# A forged log is detected by the trusted key


def test_checkpoint_signed_by_untrusted_key_is_rejected(folder, sample_pack):
    note = Note.parse((folder / "log/checkpoint").read_bytes())
    attacker_key = SigningKey.generate(sample_pack.key.name)
    forged = sign_checkpoint(Checkpoint.from_text(note.text), [attacker_key], at=0)
    (folder / "log/checkpoint").write_bytes(bytes(forged))
    (folder / "log.vkey").write_text(f"{attacker_key.verifier}\n")
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "not signed by a trusted key" in output


def test_witness_policy_from_pack_is_reported_as_limitation(folder, sample_pack, tmp_path):
    """A made-up witness under a made-up policy meets the quorum but proves nothing."""
    invented = SigningKey.generate("witness.example/w", SignatureType.ED25519_COSIGNATURE)
    note = Note.parse((folder / "log/checkpoint").read_bytes())
    line = Signature(invented.name, invented.verifier.key_id, invented.sign(note.text, at=9))
    policy = f"log {sample_pack.vkey}\nwitness w {invented.verifier}\nquorum w\n"
    (folder / "policy.tlog").write_text(policy)
    cosigned = bytes(note.with_signatures([line]))
    for path in (folder / "log/checkpoint", *(folder / "samples").rglob("*.tlog-proof")):
        path.write_bytes(path.read_bytes().replace(bytes(note), cosigned))
    resign_manifest(folder, sample_pack.pack_key)
    limit = "limit witnesses: The witness policy was taken from the pack"
    assert limit in run_verifier(folder, "--log-key", sample_pack.vkey)[1]
    (tmp_path / "mine").write_text(policy)
    assert limit not in run_verifier(folder, "--policy", tmp_path / "mine")[1]


@pytest.mark.parametrize(
    ("options", "status", "message"),
    [
        ("", verifier.VERIFIED, "Signed by"),
        ('namespaces="file,gatehouse-pack"', verifier.VERIFIED, "Signed by"),
        ('namespaces="git"', verifier.FAILED, "may sign for git, not for gatehouse-pack"),
        ('valid-before="20200101"', verifier.NOT_CHECKED, "has options that only ssh-keygen supports"),
        ('namespaces="!gatehouse-pack"', verifier.NOT_CHECKED, "has options that only ssh-keygen supports"),
        ("cert-authority", verifier.NOT_CHECKED, "has options that only ssh-keygen supports"),
    ],
)  # fmt: skip
def test_allowed_signer_options_are_respected(
    folder, sample_pack, tmp_path, options, status, message
):
    signers_file = tmp_path / "signers"
    signers_file.write_text(f"# auditors\nauditor {options} {sample_pack.pack_key.public_line}\n")
    actual_status, output = run_verifier(
        folder, "--log-key", sample_pack.vkey, "--signers", signers_file
    )
    assert actual_status == status, output
    assert message in output


def test_modified_tree_size_fails_checkpoint_signature(folder, sample_pack):
    path = folder / "log/checkpoint"
    lines = path.read_text().split("\n")
    lines[1] = str(int(lines[1]) + 1)
    path.write_text("\n".join(lines))
    assert "checkpoint" in failed_checks(
        verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    )


@pytest.mark.parametrize("name", ["log/checkpoint.body", "log/checkpoint.sig", "log.pem"])
def test_openssl_files_must_match_checkpoint(folder, sample_pack, name):
    replacements = {"log/checkpoint.body": b"x\n", "log/checkpoint.sig": bytes(64)}
    pem = (folder / "log.pem").read_bytes().replace(b"MCowBQYDK2VwAyEA", b"MCowBQYDK2VwAyEB")
    (folder / name).write_bytes(replacements.get(name, pem))
    assert failed_checks(
        verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    ) == {"openssl files"}


def test_log_must_be_consistent_with_earlier_checkpoint(folder, sample_pack, tmp_path):
    size = verifier.Checkpoint.from_text(
        Note.parse((folder / "log/checkpoint").read_bytes()).text
    ).size
    replacements = sign_checkpoint(
        Checkpoint(sample_pack.key.name, size - 5, bytes(32)), [sample_pack.key], at=0
    )
    (tmp_path / "earlier").write_bytes(bytes(replacements))
    status, output = run_verifier(
        folder, "--log-key", sample_pack.vkey, "--earlier", tmp_path / "earlier"
    )
    assert status == verifier.FAILED
    assert "The log was rewritten" in output


# Incorrect lists signed by Gatehouse are detected by the entries


@pytest.mark.parametrize(
    ("column", "value"),
    [
        ("state", "rejected"), ("requested_by", "usr_somebody"), ("approved_by", "usr_somebody"),
        ("content_digest", "sha256:" + "0" * 64), ("environment", "production"), ("last_leaf", "1"),
        ("events", "3"), ("unsealed_events", "1"),
    ],
)  # fmt: skip
def test_modified_row_does_not_match_entries(folder, sample_pack, column, value):
    edit_rows(
        folder / "population/change_requests.csv",
        lambda row: {**row, column: value} if row["change_request"] == "CR-1" else row,
    )
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "wrong change requests: CR-1: " in output


def different_value(value):
    """Return a different value of the same type."""
    if value in {"Y", "N"}:
        return "N" if value == "Y" else "Y"
    return "2020-01-01T00:00:00.000000Z" if value[10:11] == "T" else f"{value}1"


KEY_COLUMNS = {
    "change_request",
    "event",
    "approval",
    "deployment",
    "membership",
    "events",
    "unsealed_events",
}
"""Columns that identify or count a row. Changing one makes it a different row."""


def test_every_column_is_verified_or_reported_as_unverifiable(folder, sample_pack, monkeypatch):
    monkeypatch.setattr(verifier, "MAX_FAILURES_PER_CHECK", 10_000)
    _, output = run_verifier(folder, "--log-key", sample_pack.vkey)
    [unverifiable_line] = [
        line
        for line in output.splitlines()
        if "These columns cannot be verified against the entries: " in line
    ]
    unverifiable = dict(
        re.findall(r"(\w+) \(([\w, ]+)\)", unverifiable_line.partition("the entries: ")[2])
    )
    columns, missed = 0, []
    for path in sorted((folder / "population").glob("*.csv")):
        if path.stem in {"columns", "reconciliation"} or path.read_text().count("\n") < 2:
            continue
        edit_rows(
            path,
            lambda row: {k: v if k in KEY_COLUMNS else different_value(v) for k, v in row.items()},
        )
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    for path in (folder / "population").glob("*.csv"):
        header, *rows = csv.reader(io.StringIO(path.read_text(), newline=""))
        if path.stem in {"columns", "reconciliation"} or not rows:
            continue
        label = "CR-1" if path.stem == "change_requests" else path.stem
        for column in set(header) - KEY_COLUMNS - set(unverifiable.get(path.stem, "").split(", ")):
            columns += 1
            if not re.search(rf"{label}.*\b{column}\b", output):
                missed.append(f"{path.stem}.{column}")
    assert missed == []
    assert columns > 60


def test_self_approval_cannot_be_hidden(world, pack_builder, tmp_path, monkeypatch):
    monkeypatch.setattr(ChangeInvolvement, "reason", lambda *_: "")
    world.approve(world.request(by=world.tom), "tom")
    pack = pack_builder.pack(world.audrey, project="payments")
    folder = extract_pack(read_pack_zip(pack), tmp_path / "pack")
    path = folder / "population/change_requests.csv"
    edit_rows(
        path, lambda row: {**row, "approver_is_requester": {"Y": "N"}[row["approver_is_requester"]]}
    )
    resign_manifest(folder, load_or_create_pack_key(Path(settings.PACK_KEY_FILE)))
    status, output = run_verifier(folder, "--log-key", pack_builder.vkey)
    assert status == verifier.FAILED
    assert "CR-1: approver_is_requester is 'N', but the entries have 'Y'" in output


@pytest.mark.parametrize(
    ("kind", "number"),
    [
        ("releases.submitted", 0), ("releases.approved", 0), ("releases.approved", 1),
        ("releases.all_rules_met", 0), ("releases.sealed", 0), ("releases.evidence_added", 0),
        ("deployments.started", 0), ("releases.deployed", 0), ("catalog.environment_created", 0),
    ],
)  # fmt: skip
@pytest.mark.parametrize("update_hash", [False, True])
def test_one_modified_entry_causes_one_failure(folder, sample_pack, kind, number, update_hash):
    path = folder / "formats/events.jsonl"
    lines = path.read_bytes().splitlines()
    at = [n for n, line in enumerate(lines) if f'"type":"{kind}"'.encode() in line][number]
    event = verifier.Event.from_line(lines[at])
    raw, tail = (
        lines[at][9 : lines[at].rfind(b',"index":')],
        lines[at][lines[at].rfind(b',"index":') :],
    )
    raw = raw.replace(b'"outcome":"success"', b'"outcome":"failure"')
    if update_hash:
        leaf = verifier.leaf_hash(raw).hex().encode()
        tail = b',"index":%d,"leaf_hash":"%b"}' % (event.index, leaf)
    lines[at] = b'{"entry":' + raw + tail
    path.write_bytes(b"\n".join(lines) + b"\n")
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    failures = [line for line in output.splitlines() if line.startswith("wrong ")]
    assert len(failures) == 1, failures
    assert f"ntry {event.index} " in failures[0] or f"index {event.index} " in failures[0]


def test_newer_checkpoint_is_not_reported_as_log_truncation(folder, sample_pack, tmp_path):
    now = verifier.Checkpoint.from_text(Note.parse((folder / "log/checkpoint").read_bytes()).text)
    newer = sign_checkpoint(
        Checkpoint(sample_pack.key.name, now.size + 7, bytes(32)), [sample_pack.key], at=0
    )
    (tmp_path / "kept").write_bytes(bytes(newer))
    status, output = run_verifier(
        folder, "--log-key", sample_pack.vkey, "--earlier", tmp_path / "kept"
    )
    assert status == verifier.NOT_CHECKED
    assert f"({now.size + 7} entries) is newer than the pack" in output
    assert "shrank" not in output


def test_unsealed_events_do_not_exempt_closed_change(folder, sample_pack):
    path = folder / "population/change_requests.csv"
    more = {"approver_is_sealer": "Y", "unsealed_events": "1"}
    edit_rows(path, lambda row: {**row, **more, "events": str(int(row["events"]) + 1)})
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "CR-1: approver_is_sealer is 'Y', but the entries have 'N'" in output


@pytest.mark.parametrize("name", ["approvals", "deployments"])
def test_row_without_entry_is_rejected(folder, sample_pack, name):
    no_entry = {"event": "", "leaf_index": ""}
    edit_rows(folder / f"population/{name}.csv", lambda row: {**row, **no_entry})
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert f"{name}, row 1: its entry is not in the pack" in output


def test_removed_change_row_fails_entry_and_completeness_checks(folder, sample_pack):
    edit_rows(
        folder / "population/change_requests.csv",
        lambda row: None if row["change_request"] == "CR-2" else row,
    )
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert "CR-2 is in the log but is missing from the list" in output
    assert "statement of completeness" in failed_checks(output)


def test_invented_change_row_is_rejected(folder, sample_pack):
    path = folder / "population/change_requests.csv"
    row = path.read_text().splitlines()[1].replace("CR-1", "CR-77", 1)
    path.write_text(path.read_text() + row + "\r\n")
    assert "CR-77: its 14 entries are not in the pack" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


@pytest.mark.parametrize(
    ("name", "check"), [("approvals", "approvals"), ("deployments", "deployments")]
)
def test_removed_approval_or_deployment_row_is_detected(folder, sample_pack, name, check):
    seen = []
    edit_rows(
        folder / f"population/{name}.csv",
        lambda row: (seen.append(row), None if len(seen) == 1 else row)[1],
    )
    output = verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    assert check in failed_checks(output)
    assert "is not in the list" in output


def test_approval_attributed_to_another_user_is_detected(folder, sample_pack):
    edit_rows(folder / "population/approvals.csv", lambda row: {**row, "person": "usr_somebody"})
    assert "approvals" in failed_checks(
        verify_expecting_failure(resign_manifest(folder, sample_pack.pack_key), sample_pack)
    )


def test_completeness_statement_for_another_checkpoint_is_rejected(folder, sample_pack):
    path = folder / "ipe_statement.json"
    statement = json.loads(path.read_bytes())
    statement["log"]["size"] += 1
    path.write_text(json.dumps(statement))
    assert "refers to a different checkpoint" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_narrowed_scope_is_rejected(folder, sample_pack):
    path = folder / "scope.json"
    scope = json.loads(path.read_bytes())
    scope["environment"] = "production"
    path.write_text(json.dumps(scope))
    assert "refers to a different scope" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_self_reported_count_mismatch_fails_verification(folder, sample_pack):
    path = folder / "ipe_statement.json"
    statement = json.loads(path.read_bytes())
    statement["reconciliation"][0] |= {"actual": 1, "result": "different"}
    path.write_text(json.dumps(statement))
    assert "Gatehouse reported a mismatch" in verify_expecting_failure(
        resign_manifest(folder, sample_pack.pack_key), sample_pack
    )


def test_full_pack_detects_change_removed_from_all_lists(full_pack, tmp_path):
    folder = extract_pack(full_pack.data, tmp_path / "pack")
    edit_rows(
        folder / "population/change_requests.csv",
        lambda row: None if row["change_request"] == "CR-2" else row,
    )
    edit_rows(
        folder / "population/approvals.csv",
        lambda row: None if row["change_request"] == "CR-2" else row,
    )
    path = folder / "formats/events.jsonl"
    lines = [
        line
        for line in path.read_bytes().splitlines(keepends=True)
        if b'"s":"change-request/2"' not in line
    ]
    path.write_bytes(b"".join(lines))
    shutil.rmtree(folder / "samples/CR-2")
    statement = json.loads((folder / "ipe_statement.json").read_bytes())
    counts = {
        "population/change_requests.csv": 2,
        "population/approvals.csv": 3,
        "formats/events.jsonl": len(lines),
    }
    for item in statement["files"]:
        item["rows"] = counts.get(item["path"], item["rows"])
    (folder / "ipe_statement.json").write_text(json.dumps(statement))
    output = verify_expecting_failure(resign_manifest(folder, full_pack.pack_key), full_pack)
    assert "CR-2 is in the log and in scope but is missing from the list" in output
    assert failed_checks(output) == {"whole log"}
