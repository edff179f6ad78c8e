"""The offline verifier on a published log: valid logs, detected tampering, and its limits."""

import json
import os
import shutil
import subprocess
import sys
from types import SimpleNamespace

import pytest

from audit.tlog.keys import SignatureType, SigningKey
from audit.verify import gatehouse_verify as verifier
from tests.audit.verify.in_memory_log import InMemoryLog, entry

SIZE = 2 * 256 + 77


@pytest.fixture(scope="module")
def log():
    return InMemoryLog(entry(number) for number in range(SIZE))


@pytest.fixture(scope="module")
def log_dir(log, tmp_path_factory):
    return log.publish(tmp_path_factory.mktemp("log"))


@pytest.fixture
def folder(log_dir, tmp_path):
    return shutil.copytree(log_dir, tmp_path / "log")


def run_verifier(path, *options):
    """Return the exit status and the text of all findings that are not ok."""
    options = verifier._parse_arguments([str(path), "--jobs", "1", *options])
    report = verifier.verify(
        str(path), verifier._load_trust_roots(options), entry=options.entry, jobs=1
    )
    output = [f"{check}: {text}" for kind, check, text in report.findings if kind != "ok"]
    return report.status(strict=False), " ".join(output)


@pytest.mark.parametrize("size", [0, 1, 2, 255, 256, 257, 511, 512, 513, SIZE])
def test_log_of_any_size_verifies(log, tmp_path, size):
    status, output = run_verifier(log.publish(tmp_path, size), "--log-key", log.vkey)
    assert status == verifier.VERIFIED, output


def test_three_level_log_verifies_with_multiple_processes(tmp_path):
    many = InMemoryLog(entry(number) for number in range(256 * 256 + 300))
    many.publish(tmp_path)
    process = subprocess.run(
        [sys.executable, verifier.__file__, tmp_path, "--log-key", many.vkey, "--jobs", "2"],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert process.returncode == 0, process.stdout + process.stderr
    assert "65836 entries in 258 tiles match the signed root" in process.stdout


def test_verifier_runs_standalone(log, folder, tmp_path):
    alone = shutil.copy(verifier.__file__, tmp_path / "verify.py")
    process = subprocess.run(
        [sys.executable, "-I", alone, "log", "--log-key", log.vkey, "--json"],
        capture_output=True, text=True, check=False, cwd=tmp_path,
    )  # fmt: skip
    assert process.returncode == 0, process.stdout + process.stderr


@pytest.mark.parametrize("way", [["--json"], []])
def test_closed_stdout_keeps_exit_status_without_traceback(log, folder, way):
    reading, writing = os.pipe()
    os.close(reading)
    process = subprocess.run(
        [sys.executable, verifier.__file__, folder, "--log-key", log.vkey, *way],
        stdout=writing, stderr=subprocess.PIPE, text=True, check=False,
    )  # fmt: skip
    os.close(writing)
    assert (process.returncode, process.stderr) == (verifier.VERIFIED, "")


def test_modified_entry_is_detected_by_its_tile(log, folder):
    bundle = folder / "tile/entries/001"
    bundle.write_bytes(bundle.read_bytes().replace(b"usr_1", b"usr_2", 1))
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "Entry 256 does not match its hash in tile/0/001" in output


def test_modified_entry_and_tile_are_detected_by_parent_tile(log, folder):
    other = list(log.entries)
    other[300] = other[300].replace(b"usr_1", b"usr_2")
    forged = InMemoryLog(other, log.key)
    for name in ("tile/entries/001", "tile/0/001"):
        target = folder / "forged"
        shutil.copy(forged.publish(target) / name, folder / name)
        shutil.rmtree(target)
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "tile/0/001 does not match its hash in tile/1/000" in output


def test_rewritten_log_is_detected_by_signed_root(log, folder):
    other = [*log.entries[:300], entry(9999), *log.entries[301:]]
    InMemoryLog(other, log.key).publish(folder)
    (folder / "checkpoint").write_bytes(log.checkpoint())
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "which is not the signed root" in output


def test_rewritten_and_signed_log_is_detected_by_earlier_checkpoint(log, folder, tmp_path):
    earlier = tmp_path / "kept"
    earlier.write_bytes(log.checkpoint(400))
    assert (
        run_verifier(folder, "--log-key", log.vkey, "--earlier", str(earlier))[0]
        == verifier.VERIFIED
    )
    other = list(log.entries)
    other[300] = other[300].replace(b"usr_1", b"usr_2")
    InMemoryLog(other, log.key).publish(folder)
    assert run_verifier(folder, "--log-key", log.vkey)[0] == verifier.VERIFIED
    status, output = run_verifier(folder, "--log-key", log.vkey, "--earlier", str(earlier))
    assert status == verifier.FAILED
    assert "The log was rewritten" in output


def test_earlier_checkpoint_of_another_log_is_rejected(log, folder, tmp_path):
    """The other log has the same entries under another name and is signed by a trusted key."""
    other = InMemoryLog(log.entries, SigningKey.generate("other.example/log"))
    earlier = tmp_path / "kept"
    earlier.write_bytes(other.checkpoint(400))
    trusted = ["--log-key", log.vkey, "--log-key", other.vkey]
    status, output = run_verifier(folder, *trusted, "--earlier", str(earlier))
    assert status == verifier.FAILED
    assert "belongs to a different log, other.example/log" in output


def test_truncated_log_is_detected_by_earlier_checkpoint(log, tmp_path):
    earlier = tmp_path / "kept"
    earlier.write_bytes(log.checkpoint())
    folder = log.publish(tmp_path / "log", 400)
    status, output = run_verifier(folder, "--log-key", log.vkey, "--earlier", str(earlier))
    assert status == verifier.FAILED
    assert "The log shrank" in output


@pytest.mark.parametrize("size", [1, 2, 255, 256, 257, 300, 512, 588])
def test_every_earlier_size_is_consistent(log, folder, tmp_path, size):
    earlier = tmp_path / "kept"
    earlier.write_bytes(log.checkpoint(size))
    status, output = run_verifier(folder, "--log-key", log.vkey, "--earlier", str(earlier))
    assert status == verifier.VERIFIED, output


def test_log_signed_by_untrusted_key_is_rejected(log, folder):
    forged = InMemoryLog(log.entries, SigningKey.generate(log.key.name))
    forged.publish(folder)
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "not signed by a trusted key" in output


def test_stream_gap_is_detected(tmp_path):
    entries = [entry(1, stream="a", seq=1), entry(2, stream="a", seq=3)]
    log = InMemoryLog(entries)
    status, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "the stream a jumps from event 1 to 3" in output


def test_stream_gap_across_work_chunks_is_detected(tmp_path):
    entries = [entry(n, stream="a", seq=n + 1 + (n >= 64 * 256)) for n in range(64 * 256 + 9)]
    log = InMemoryLog(entries)
    status, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "the stream a jumps from event 16384 to 16386" in output


@pytest.mark.parametrize(
    "name", ["tile/0/001", "tile/0/002.p/77", "tile/1/000.p/2", "tile/entries/000"]
)
def test_missing_file_fails_verification(log, folder, name):
    (folder / name).unlink()
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "missing" in output


@pytest.mark.parametrize(
    "name", ["tile/0/001", "tile/0/002.p/77", "tile/1/000.p/2", "tile/entries/000"]
)
@pytest.mark.parametrize("share", [0, 0.01, 0.5, 0.999])
def test_truncated_file_fails_verification(log, folder, name, share):
    data = (folder / name).read_bytes()
    (folder / name).write_bytes(data[: int(len(data) * share)])
    assert run_verifier(folder, "--log-key", log.vkey)[0] == verifier.FAILED


def test_nothing_is_verified_without_log_key(folder):
    status, output = run_verifier(folder)
    assert status == verifier.NOT_CHECKED
    assert "Pass the log's verifier key" in output


def test_witness_policy_is_enforced(log, tmp_path):
    witness = SigningKey.generate("witness.example/w", SignatureType.ED25519_COSIGNATURE)
    modern = SigningKey.generate("witness.example/m", SignatureType.ML_DSA_44_COSIGNATURE)
    policy = tmp_path / "policy"
    policy.write_text(
        f"log {log.vkey}\nwitness one {witness.verifier}\nwitness two {modern.verifier}\n"
        "group both all one two\nquorum both\n"
    )
    witnessed = log.publish(tmp_path / "seen", None, witness, modern)
    status, output = run_verifier(witnessed, "--policy", str(policy))
    assert status == verifier.VERIFIED
    assert "witnesses" not in output
    half = log.publish(tmp_path / "half", None, witness)
    status, output = run_verifier(half, "--policy", str(policy))
    assert status == verifier.FAILED
    assert "The witness quorum both is not met. Cosigned by witness.example/w" in output


def test_symlink_is_rejected(log, folder, tmp_path):
    (folder / "tile/entries/000").unlink()
    (tmp_path / "outside").write_bytes(b"")
    (folder / "tile/entries/000").symlink_to(tmp_path / "outside")
    status, output = run_verifier(folder, "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "is a link or device" in output


def test_log_cosigner_can_have_different_name(log, tmp_path):
    cosigner = SigningKey.generate("cosigner.example/log", SignatureType.ML_DSA_44_COSIGNATURE)
    folder = log.publish(tmp_path, None, cosigner)
    (folder / "log.vkey").write_text(f"{log.vkey}\n{cosigner.verifier}\n")
    status, output = run_verifier(folder, "--log-key", str(folder / "log.vkey"))
    assert status == verifier.VERIFIED, output
    assert "Cosigned" not in output  # the log's own cosigner is not a witness


def test_log_key_cannot_sign_log_with_different_name(log, tmp_path):
    other = SigningKey.generate("other.example/log")
    folder = log.publish(tmp_path, None, other)
    status, output = run_verifier(folder, "--log-key", str(other.verifier))
    assert status == verifier.FAILED
    assert "the log paper.example/log but is signed by other.example/log" in output


@pytest.mark.parametrize(
    ("tampered", "message"),
    [
        (entry(1).replace(b'"data":{}', b'"data":{"a":1,"a":2}'), "is not canonical JSON"),
        (entry(1).replace(b'"data":{}', b'"data":{"a":1.5}'), "non-integer number 1.5"),
        (entry(1).replace(b'"data":{}', b'"data":{"a":9007199254740992}'), "outside the range"),
        (entry(1).replace(b'"type":"tests', b'"type":"\\u0074ests'), "is not canonical JSON"),
    ],
    ids=["twice", "fraction", "number", "spelling"],
)
def test_ambiguous_entry_is_detected_with_forms_option(tmp_path, tampered, message):
    log = InMemoryLog([entry(0), tampered])
    log.publish(tmp_path)
    status, output = run_verifier(tmp_path, "--log-key", log.vkey)
    assert status == verifier.VERIFIED
    assert "not all checked for canonical form. Pass --forms" in output
    status, output = run_verifier(tmp_path, "--log-key", log.vkey, "--forms")
    assert status == verifier.FAILED
    assert "tiles: Entry 1: " in output
    assert message in output


@pytest.mark.parametrize(
    "tampered",
    [
        b" " + entry(1),
        entry(1).replace(b'"at":"', b'"at" :"'),
        entry(1).replace(b'"body":{', b'"body":[{'),
        entry(1, stream="thing\\u002f1", seq=1).replace(b"\\\\", b"\\"),
        entry(1) + b" ",
    ],
    ids=["before", "at", "body", "stream", "after"],
)
def test_invalid_envelope_is_always_detected(tmp_path, tampered):
    log = InMemoryLog([entry(0), tampered])
    status, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "Entry 1" in output


def test_forms_option_checks_every_entry(log, folder):
    status, output = run_verifier(folder, "--log-key", log.vkey, "--forms")
    assert status == verifier.VERIFIED
    assert "--forms" not in output


def scan_whole_log(path, size):
    report, tiles = verifier.Report(), verifier.Tiles(str(path), "", size)
    options = verifier.ScanOptions(entries=True, period=(b"2026", b"~"))
    try:
        return verifier.rebuild_tree(
            report, "tiles", verifier.Workers(1), tiles, options, whole=True
        )
    finally:
        verifier.close_sources()


def test_submission_with_escaped_type_is_still_found(tmp_path):
    plain = entry(1, stream="change-request/9", seq=1, kind="releases.submitted")
    malformed = plain.replace(b"releases.submitted", b"releases\\u002esubmitted")
    tree = scan_whole_log(InMemoryLog([entry(0), malformed]).publish(tmp_path), 2)
    assert tree.submitted == [(1, malformed)]
    assert tree.active == {b"change-request/9"}
    with pytest.raises(verifier.CheckFailed, match="is not canonical JSON"):
        verifier.parse_entry(malformed)


def test_change_request_must_start_with_submission(tmp_path):
    first = entry(1, stream="change-request/9", seq=1, kind="releases.other")
    tree = scan_whole_log(InMemoryLog([entry(0), first]).publish(tmp_path), 2)
    pack = SimpleNamespace(_verified_tree=lambda: tree)
    with pytest.raises(
        verifier.CheckFailed, match="change-request/9 does not start with a submission"
    ):
        verifier.PackVerifier._parse_submission(pack, 1, first)


def review_entry(number, *refused):
    data = json.dumps({"refused": refused}, separators=(",", ":")).encode()
    plain = entry(number, stream="audit-log/1", seq=1, kind="audit.refusals_settled")
    return plain.replace(b'"data":{}', b'"data":' + data)


@pytest.mark.parametrize(
    ("refused", "status"),
    [
        ([["a", 2], ["a", 3]], verifier.VERIFIED),
        ([["a", 2], ["a", 3], ["a", 9], ["b", 2]], verifier.VERIFIED),
        ([["a", 2]], verifier.FAILED),
        ([["b", 2], ["b", 3]], verifier.FAILED),
        ([["a", 1], ["a", 4]], verifier.FAILED),
        ([], verifier.FAILED),
        (["a"], verifier.FAILED),
        ([["a", "x"]], verifier.FAILED),
    ],
)
def test_only_reviewed_rejected_entries_may_be_missing(tmp_path, refused, status):
    entries = [entry(1, stream="a", seq=1), entry(2, stream="a", seq=4), review_entry(3, *refused)]
    log = InMemoryLog(entries)
    actual, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert actual == status, output
    assert ("that the log explains: 1." in output) == (status == verifier.VERIFIED)


@pytest.mark.parametrize(
    "data",
    [
        "5", '"ab"', "[1]", "null", '{"refused":5}', '{"refused":"ab"}', '{"refused":{"a":1}}',
        '{"refused":[1]}', '{"refused":["ab"]}', '{"refused":[null]}', '{"refused":[["a","x"]]}',
        '{"refused":[["a",true]]}', '{"refused":[[1,2]]}', '{"refused":[["a",2,3]]}',
        '{"refused":[[[],{}]]}',
    ],
)  # fmt: skip
def test_malformed_review_event_is_ignored(tmp_path, data):
    malformed = review_entry(2).replace(b'{"refused":[]}', data.encode())
    log = InMemoryLog([entry(1, stream="a", seq=1), malformed])
    status, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert status == verifier.VERIFIED, output


def test_summary_mentions_explained_gaps(tmp_path):
    def passed_checks(log, folder):
        report = verifier.verify(
            str(log.publish(folder)), verifier.TrustRoots([verifier.Key.parse(log.vkey)])
        )
        return " ".join(text for kind, _, text in report.findings if kind == "ok")

    entries = [entry(1, stream="a", seq=1), entry(2, stream="a", seq=3)]
    gaps = InMemoryLog([*entries, review_entry(3, ["a", 2])])
    assert "without gaps, except for those that the log explains." in passed_checks(
        gaps, tmp_path / "gaps"
    )
    none = InMemoryLog([entries[0], review_entry(3)])
    assert "2 streams are numbered from 1 without gaps." in passed_checks(none, tmp_path / "none")


MALFORMED_EVENTS = {
    "releases.sealed": "{}",
    "releases.approved": '{"approval":[]}',
    "releases.approvals_voided": '{"approvals":5}',
    "releases.all_rules_met": '{"counted":[1]}',
    "deployments.started": "{}",
    "catalog.artifact_version_registered": '{"digest":{},"kind":"model"}',
}


@pytest.mark.parametrize(("kind", "data"), MALFORMED_EVENTS.items(), ids=MALFORMED_EVENTS)
def test_malformed_event_is_reported_and_replay_continues(kind, data):
    report = verifier.Report()
    replay = verifier.HistoryReplay(report)
    submitted = entry(0, stream="change-request/1", seq=1, kind="releases.submitted")
    malformed = entry(1, stream="change-request/1", seq=2, kind=kind)
    malformed = malformed.replace(b'"data":{}', b'"data":' + data.encode())
    for number, raw in enumerate([submitted, malformed, entry(2, stream="a", seq=1)]):
        replay.replay(verifier.Event.from_entry(number, b"", verifier.parse_entry(raw)))
    [(status, check, output)] = report.findings
    assert (status, check) == ("wrong", "events")
    assert output.startswith(f"Entry 1 ({kind}) has an unexpected structure")
    assert replay.streams["a"] == 1


def test_change_with_malformed_environment_matches_no_environment_scope():
    change = verifier.Change(1, 0, "", {"project": "payments", "data": {"environment": ["odd"]}})
    replay = verifier.HistoryReplay(verifier.Report())
    assert not replay.is_in_scope(change, {"environment": "production"})
    assert replay.is_in_scope(change, {"project": "payments"})


def test_decreasing_sequence_number_always_fails(tmp_path):
    entries = [
        entry(1, stream="a", seq=3),
        entry(2, stream="a", seq=2),
        review_entry(3, ["a", 1], ["a", 2]),
    ]
    log = InMemoryLog(entries)
    status, output = run_verifier(log.publish(tmp_path), "--log-key", log.vkey)
    assert status == verifier.FAILED
    assert "the stream a jumps from event 3 to 2" in output
