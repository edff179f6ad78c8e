"""Malicious packs cannot make the verifier write files, hang or crash."""

import io
import json
import struct
import subprocess
import sys
import zipfile

import pytest
from cryptography.exceptions import UnsupportedAlgorithm
from hypothesis import given, settings
from hypothesis import strategies as st

from audit.tlog.keys import SignatureType, SigningKey
from audit.verify import gatehouse_verify as verifier
from tests.audit.verify.in_memory_log import InMemoryLog, entry


@pytest.fixture
def verify_pack(tmp_path):
    def run(data, name="pack.zip"):
        path = tmp_path / name
        path.write_bytes(data)
        report = verifier.verify(str(path), verifier.TrustRoots())
        output = " ".join(sentence for _, _, sentence in report.all_findings())
        return report.status(strict=False), output

    return run


def zipped(*members, **options):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED, **options) as archive:
        for name, data in members:
            archive.writestr(name, data)
    return out.getvalue()


@pytest.mark.parametrize(
    "name",
    [
        "../evil", "/etc/passwd", "a/../../b", "a//b", "./a", "a\\b", "C:\\x", "a b", "a\nb", ".hidden",
        "-rf", "x" * 300, "a/", "ü", "a/" * 20 + "b", "CON:",
    ],
)  # fmt: skip
def test_unsafe_member_name_is_rejected(verify_pack, name):
    status, output = verify_pack(zipped((name, b"x")))
    assert status == verifier.FAILED
    assert "a member with the invalid name" in output


def test_duplicate_member_is_rejected(verify_pack):
    with pytest.warns(UserWarning, match="Duplicate name"):
        data = zipped(("scope.json", b"{}"), ("scope.json", b"[]"))
    assert "two members with the name scope.json" in verify_pack(data)[1]


def test_symlink_member_is_rejected(verify_pack):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        member = zipfile.ZipInfo("scope.json")
        member.external_attr = 0o120777 << 16
        archive.writestr(member, "/etc/passwd")
    assert "is a link or device" in verify_pack(out.getvalue())[1]


@pytest.mark.integration
def test_zip_bomb_is_not_opened(verify_pack, monkeypatch):
    bomb = zipped(("formats/events.jsonl", b"\x00" * (400 * 1024 * 1024)))
    monkeypatch.setattr(zipfile.ZipFile, "open", lambda *_: pytest.fail("A member was opened."))
    status, output = verify_pack(bomb)
    assert status == verifier.FAILED
    assert "looks like a ZIP bomb" in output


def test_overlapping_members_are_rejected(verify_pack):
    """Many members point to the same large data, as in Fifield's ZIP bomb."""
    data = bytearray(zipped(("a", b"x" * 2_000_000)))
    at = data.rindex(b"PK\x01\x02")
    end = data.rindex(b"PK\x05\x06")
    entry = bytes(data[at:end])
    entries = b"".join(entry[:46] + name.encode() + entry[47:] for name in "abcdefgh" * 1)
    record = bytearray(data[end:])
    struct.pack_into("<HHI", record, 8, 8, 8, len(entries))
    status, output = verify_pack(bytes(data[:at]) + entries + bytes(record))
    assert status == verifier.FAILED
    assert "overlap" in output or "differ" in output


def test_encrypted_member_is_rejected(verify_pack):
    data = bytearray(zipped(("scope.json", b"{}")))
    data[data.index(b"PK\x01\x02") + 8] |= 1
    assert "is encrypted" in verify_pack(bytes(data))[1]


def test_false_member_size_is_detected(verify_pack):
    data = bytearray(zipped(("scope.json", b"{}" * 5000)))
    struct.pack_into("<I", data, data.index(b"PK\x01\x02") + 24, 7)
    assert verify_pack(bytes(data))[0] == verifier.FAILED


@pytest.mark.parametrize("cut", [0.1, 0.5, 0.9, 0.99])
def test_truncated_zip_is_not_verified(verify_pack, cut):
    data = zipped(("scope.json", b"{}"), ("MANIFEST.sha256", b""))
    assert verify_pack(data[: int(len(data) * cut)])[0] in {verifier.FAILED, verifier.NOT_CHECKED}


@settings(max_examples=150)
@given(data=st.data())
def test_randomly_corrupted_pack_never_verifies(tmp_path_factory, data):
    members = (
        ("scope.json", b"{}"),
        ("MANIFEST.sha256", b"0" * 64 + b"  scope.json\n"),
        ("log.vkey", b"x+1+y\n"),
    )
    raw = bytearray(zipped(*members))
    for _ in range(data.draw(st.integers(1, 4))):
        raw[data.draw(st.integers(0, len(raw) - 1))] = data.draw(st.integers(0, 255))
    path = tmp_path_factory.mktemp("any") / "pack.zip"
    path.write_bytes(raw)
    report = verifier.verify(str(path), verifier.TrustRoots())
    assert report.status(strict=False) != verifier.VERIFIED


NESTED = b'{"a":' * 100_000 + b"1" + b"}" * 100_000


@pytest.mark.parametrize(
    "document",
    [
        NESTED,
        b"[" * 200_000,
        b'{"a":1,"a":2}',
        b"\xff\xfe",
        b"1" * 10_000,
        b"",
        b"null",
        b'{"scope":[]}',
        b"NaN",
    ],
)
def test_malformed_json_document_fails(verify_pack, document):
    status, _ = verify_pack(zipped(("scope.json", document), ("ipe_statement.json", document)))
    assert status == verifier.FAILED


@pytest.mark.parametrize(
    "line",
    [
        b"x" * 5_000_000, b'{"entry":' + NESTED + b',"index":0,"leaf_hash":"' + b"0" * 64 + b'"}\n',
        b'{"entry":{},"index":00,"leaf_hash":"x"}\n', b"\n\n\n", b'{"entry":[],"index":0}\n',
    ],
)  # fmt: skip
def test_malformed_event_line_fails(verify_pack, line):
    assert verify_pack(zipped(("formats/events.jsonl", line)))[0] == verifier.FAILED


@pytest.mark.parametrize(
    "note",
    [
        b"",
        b"\n\n",
        b"a\n1\nAA==\n\n\xe2\x80\x94 a AAAA\n",
        b"\x00",
        b"a\n" * 100_000,
        "a\n1\n\n— x y\n".encode(),
    ],
)
def test_malformed_checkpoint_fails(verify_pack, note):
    assert verify_pack(zipped(("log/checkpoint", note), ("log.vkey", b"")))[0] == verifier.FAILED


WITNESS = str(SigningKey("w", SignatureType.ED25519_COSIGNATURE, bytes(32)).verifier)


@pytest.mark.parametrize(
    "policy",
    [
        "quorum all", "witness a", "group g 3 a b\nquorum g", "quorum none\nquorum none", "log x", "nonsense",
        "group g all g\nquorum g", "", f"witness a {WITNESS}\nwitness b {WITNESS}\nquorum a",
        f"log {WITNESS}\nlog {WITNESS}\nquorum none", f"witness a {WITNESS}\ngroup g 2 a a\nquorum g",
        f"witness a {WITNESS}\ngroup g any a\ngroup h any a\nquorum h",
        f"witness a {WITNESS}\ngroup g +1 a\nquorum g",
    ],
)  # fmt: skip
def test_verifier_rejects_invalid_policy(policy):
    with pytest.raises(verifier.CheckFailed):
        verifier.Policy.parse(policy.encode())


def test_manifest_path_outside_pack_is_rejected(tmp_path, verify_pack):
    (tmp_path / "secret").write_text("x")
    status, output = verify_pack(zipped(("MANIFEST.sha256", b"0" * 64 + b"  ../secret\n")))
    assert status == verifier.FAILED
    assert "has an invalid or duplicate line" in output


@pytest.mark.parametrize(
    "signature", [b"", b"-----BEGIN SSH SIGNATURE-----\nAAAA\n-----END SSH SIGNATURE-----\n"]
)
def test_malformed_ssh_signature_is_rejected(signature):
    with pytest.raises(verifier.CheckFailed):
        verifier.verify_sshsig(signature, b"", io.BytesIO(), "x")


def test_output_contains_no_terminal_escapes(tmp_path):
    (tmp_path / "MANIFEST.sha256").write_bytes(b"\x1b[2J\x1b[31mVERIFIED\n")
    process = subprocess.run(
        [sys.executable, verifier.__file__, tmp_path, "--jobs", "1"],
        capture_output=True,
        check=False,
    )
    assert process.returncode == verifier.FAILED
    assert b"\x1b" not in process.stdout


def test_json_option_prints_one_document(tmp_path, capsys):
    (tmp_path / "MANIFEST.sha256").write_bytes(b"")
    assert verifier.main([str(tmp_path), "--json", "--jobs", "1"]) == verifier.FAILED
    document = json.loads(capsys.readouterr().out)
    assert document["status"] == verifier.FAILED
    assert {"kind", "check", "sentence"} == set(document["findings"][0])


def test_nothing_is_verified_without_cryptography_package(monkeypatch, tmp_path):
    log = InMemoryLog([entry(1)])
    log.publish(tmp_path)
    monkeypatch.setattr(verifier, "Ed25519PublicKey", None)
    report = verifier.verify(str(tmp_path), verifier.TrustRoots([verifier.Key.parse(log.vkey)]))
    assert report.status(strict=False) == verifier.NOT_CHECKED
    assert "pip install cryptography" in report.findings[0][2]


def test_failures_beyond_ten_per_check_are_only_counted():
    report = verifier.Report()
    for number in range(25):
        report.fail("x", str(number))
    findings = report.all_findings()
    assert len(findings) == 11
    assert findings[-1][2] == "… and 15 more of this kind."


def test_strict_mode_treats_limits_as_not_checked():
    report = verifier.Report()
    report.ok("a", "b")
    report.limit("a", "c")
    assert report.status(strict=False) == verifier.VERIFIED
    assert report.status(strict=True) == verifier.NOT_CHECKED
    assert verifier.Report().status(strict=False) == verifier.NOT_CHECKED


@pytest.mark.parametrize(
    "error",
    [AttributeError("x"), UnsupportedAlgorithm("x"), zipfile.BadZipFile("x"), AssertionError("x")],
    ids=lambda error: type(error).__name__,
)
def test_any_exception_in_check_becomes_finding(error):
    report = verifier.Report()
    with verifier.Check(report, "a"):
        raise error
    assert report.status(strict=False) == verifier.FAILED


def test_keyboard_interrupt_is_not_swallowed():
    with pytest.raises(KeyboardInterrupt), verifier.Check(verifier.Report(), "a"):
        raise KeyboardInterrupt
