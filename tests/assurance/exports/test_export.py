"""Bulk audit log export: exact bytes, bounded chunks, permissions and audit events."""

import csv
import hashlib
import io
import json
from datetime import UTC, datetime, timedelta

import pytest
from django.core.management import call_command
from psycopg.errors import DivisionByZero

from assurance.csv_text import format_csv_cell
from assurance.exports import bulk_export as exporting
from assurance.exports.bulk_export import BulkExportFormat, BulkExportOptions, export_audit_log
from assurance.exports.bulk_export_sql import COLUMNS
from assurance.packs.entries import iter_sealed_entries
from assurance.packs.errors import PackPermissionDenied
from assurance.packs.snapshot import open_snapshot
from audit.models import Event
from audit.recording.log_subject import get_system_actor
from tests import factories
from tests.support.audit_log import connected, rows, sequence
from tests.support.wait import wait_for

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]

LABELS = (
    "plain", "=1+1", "+1", "-1", "@SUM(A1)", "'=1", "''-1", "'quoted'", 'with "quotes", and commas',
    " =1", "'\u00a0 @x", " plain", "\uff1d1+1", "\uff0b1", "5 apples", "\u0434\u0430", "\n=line", "\nline",
    "two\nlines", "\ttab", "\rreturn", "", "back\\slash \\n \\.", "\\.", "é 🚀 \u2028", "\x01\x02\x7f",
)  # fmt: skip


def write_events(labels=LABELS, project=None):
    with connected("app") as app:
        for label in labels:
            body = {
                "actor": {"id": "usr_1"},
                "object": {"id": 1, "label": label, "type": "x"},
                "project": project,
                "type": "tests.plain",
            }
            text = json.dumps(body, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
            app.execute("INSERT INTO audit_event (stream, body) VALUES ('x/1', %s)", [text])
    sequence()


def export_bytes(**options):
    return b"".join(export_audit_log(BulkExportOptions(**options), by=get_system_actor()))


def export_rows(**options):
    text = export_bytes(format=BulkExportFormat.TABLE, **options).decode()
    return list(csv.DictReader(io.StringIO(text, newline="")))


def test_exported_lines_match_pack_entries_exactly():
    write_events()
    with open_snapshot() as snapshot:
        lines = b"".join(item.line for item in iter_sealed_entries(snapshot, range(len(LABELS))))
    assert export_bytes() == lines
    for line, (entry, leaf) in zip(
        lines.split(b"\n"),
        rows("SELECT entry, leaf_hash FROM audit_event ORDER BY id LIMIT %s", len(LABELS)),
        strict=False,
    ):
        assert bytes(entry) in line
        assert json.loads(line)["leaf_hash"] == bytes(leaf).hex()
        assert hashlib.sha256(b"\x00" + bytes(entry)).digest() == bytes(leaf)


def test_csv_export_has_same_data_and_escapes_formulas():
    write_events()
    csv_rows = export_rows()
    assert tuple(csv_rows[0]) == COLUMNS
    unguarded = [row["object"] for row in csv_rows]
    # Cells must be escaped in the same way as in evidence packs.
    written = next(csv.reader(io.StringIO(",".join(map(format_csv_cell, LABELS)), newline="")))
    assert unguarded == written
    assert all(not label.startswith(tuple("=+-@\t\r\n\uff1d\uff0b")) for label in unguarded)
    assert "' =1" in unguarded
    assert " plain" in unguarded


def test_csv_quotes_the_separators_of_other_locales():
    labels = ["a;=1+1", "b\t=1+1", 'c,";=1+1', "d\n;=1+1", "plain"]
    write_events(labels)
    text = export_bytes(format=BulkExportFormat.TABLE).decode()
    assert all(f",{format_csv_cell(label)}," in text for label in labels)
    assert [row["object"] for row in export_rows()][: len(labels)] == labels


def test_csv_lines_end_with_crlf():
    write_events(["plain"])
    assert export_bytes(format=BulkExportFormat.TABLE).count(b"\r\n") == 2


def test_export_streams_bounded_chunks_in_log_order(monkeypatch):
    write_events(["x"] * 200)
    monkeypatch.setattr(exporting, "_BATCH_SIZE", 50)
    chunks = list(export_audit_log(BulkExportOptions(), by=get_system_actor()))
    assert [chunk.count(b"\n") for chunk in chunks] == [50] * 4
    indexes = [json.loads(line)["index"] for line in b"".join(chunks).splitlines()]
    assert indexes == list(range(200))


def test_export_is_audited_before_first_byte():
    write_events(["x"])
    chunks = export_audit_log(BulkExportOptions(project="payments"), by=get_system_actor())
    event = Event.objects.get(type="audit.exported")
    assert event.project == "payments"
    assert event.facts["data"]["size"] == 1
    assert b"".join(chunks) == b""


def test_filters_select_events():
    write_events(["one"], project="payments")
    write_events(["two"], project="search")
    write_events(["three"])
    assert [row["object"] for row in export_rows(project="search")] == ["two"]
    assert [row["object"] for row in export_rows(after=1)] == ["three"]
    assert [row["object"] for row in export_rows(type="tests.plain")] == ["one", "two", "three"]
    now = datetime.now(UTC)
    assert export_rows(type="tests.plain", since=now) == []
    assert len(export_rows(type="tests.plain", since=now - timedelta(hours=1), until=now)) == 3


def test_export_contains_only_readable_events():
    factories.staffed_project("payments")
    auditor = factories.person("audrey")
    stranger = factories.person("sam")
    write_events(["mine"], project="payments")
    write_events(["theirs"], project="search")
    write_events(["nobody's"])
    mine = b"".join(export_audit_log(BulkExportOptions(type="tests.plain"), by=auditor))
    assert b'"label":"mine"' in mine
    assert mine.count(b"\n") == 1
    for options, by in (
        (BulkExportOptions(), stranger),
        (BulkExportOptions(project="payments"), stranger),
        (BulkExportOptions(project="search"), auditor),
    ):
        with pytest.raises(PackPermissionDenied):
            export_audit_log(options, by=by)
    assert Event.objects.filter(type="audit.exported").count() == 1


def test_command_writes_file_and_prints_its_hash(tmp_path, capsys):
    write_events()
    call_command("export_log", "--output", str(tmp_path / "log.jsonl"))
    output = capsys.readouterr().err
    data = (tmp_path / "log.jsonl").read_bytes()
    assert hashlib.sha256(data).hexdigest() in output
    assert data.count(b"\n") == len(LABELS)
    started, finished = Event.objects.filter(
        type__in=["audit.exported", "audit.list_exported"]
    ).order_by("pk")
    assert finished.facts["data"]["begun"] == started.pk
    assert finished.facts["data"]["sha256"] == hashlib.sha256(data).hexdigest()
    assert finished.facts["data"]["rows"] == len(LABELS)


def test_connections_can_share_a_snapshot():
    write_events(["before"])
    with open_snapshot() as first:
        write_events(["after"])
        with open_snapshot(first) as other, open_snapshot() as later:
            counts = [
                item.one("SELECT count(*) FROM audit_event", {}) for item in (first, other, later)
            ]
    assert counts[0] == counts[1] < counts[2]


def test_aborted_export_closes_its_connections(monkeypatch):
    write_events(["x"] * 200)
    monkeypatch.setattr(exporting, "_BATCH_SIZE", 50)
    chunks = iter(export_audit_log(BulkExportOptions(), by=get_system_actor()))
    assert next(chunks)
    assert count_snapshots() == 2
    chunks.close()
    wait_for(lambda: count_snapshots() == 0)
    assert export_bytes().count(b"\n") >= 200


def count_snapshots() -> int:
    """Return the number of open snapshots."""
    query = """SELECT count(*) FROM pg_stat_activity
               WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_xmin IS NOT NULL"""
    return rows(query)[0][0]


def test_database_error_during_copy_is_raised():
    with open_snapshot() as snapshot:
        snapshot.start_copy("COPY (SELECT 1 / (3 - n) FROM generate_series(1, 5) n) TO STDOUT", {})
        with pytest.raises(DivisionByZero):
            snapshot.finish_copy()
