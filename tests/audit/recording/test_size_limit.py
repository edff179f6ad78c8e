"""Entries of the maximum size that a bundle allows can be sealed, verified and exported."""

import json

import psycopg
import pytest

from assurance.exports.bulk_export import BulkExportOptions, export_audit_log
from audit.integrity.verification import verify_log
from audit.recording.log_subject import get_system_actor
from audit.verify import gatehouse_verify as verifier
from tests.support.audit_log import connected, rows, sequence

pytestmark = pytest.mark.django_db(transaction=True)

MAX_ENTRY_BYTES = 65_535
FULL_BUNDLE = 256
INSERT = "INSERT INTO audit_event (stream, body) VALUES (%s, %s)"


def body(filler):
    return json.dumps(
        {"actor": {"id": "usr_1"}, "data": {"text": filler}, "type": "tests.plain"},
        sort_keys=True, separators=(",", ":"), ensure_ascii=False,
    )  # fmt: skip


@pytest.fixture
def insert():
    """Return a function that inserts an entry of an exact size into its own stream."""
    with connected("app") as app:
        app.execute(INSERT, ["thing/000", body("")])
        ((envelope,),) = rows("SELECT octet_length(entry) FROM audit_event")

        def of(number, size, letter="x"):
            room = size - envelope
            filler = letter * (room // len(letter.encode()))
            filler += "x" * (room - len(filler.encode()))
            app.execute(INSERT, [f"thing/{number:03d}", body(filler)])

        yield of


def test_database_rejects_entry_over_size_limit(insert):
    insert(1, MAX_ENTRY_BYTES)
    with pytest.raises(psycopg.errors.CheckViolation, match="audit_entry_fits_a_tile"):
        insert(2, MAX_ENTRY_BYTES + 1)
    assert rows("SELECT max(octet_length(entry)) FROM audit_event") == [(MAX_ENTRY_BYTES,)]


def test_bundle_of_maximum_size_entries_is_signed_verified_and_exported(signing, insert, settings):
    for number in range(1, FULL_BUNDLE):
        insert(number, MAX_ENTRY_BYTES, "é" if number % 2 else "🚀")
    sequence()
    assert signing.sign()
    settings.LOG_ROOT = signing.root
    (signing.root / "log.vkey").write_text(f"{signing.key.verifier}\n")
    report = verifier.verify(str(signing.root), verifier.TrustRoots([], None, None, None))
    assert report.status(strict=False) == verifier.VERIFIED, report.all_findings()
    assert verify_log().findings == []
    lines = b"".join(export_audit_log(BulkExportOptions(), by=get_system_actor())).splitlines()
    assert sum(len(line) > MAX_ENTRY_BYTES for line in lines) == FULL_BUNDLE - 1
