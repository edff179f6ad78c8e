"""The audit doctor passes on a healthy log and detects each kind of tampering."""

import json
import re
from io import StringIO
from pathlib import Path

import pytest
from django.core.management import call_command
from django.db import connection

from audit.doctor.checks import DOCTOR_CHECKS, run_doctor_checks
from audit.doctor.contents import check_entries, check_queue, check_streams
from audit.doctor.expected_schema import AUDITED_TABLES, EXPECTED_FUNCTIONS
from audit.doctor.protections import (
    check_audited_tables,
    check_durability,
    check_functions,
    check_triggers,
    hash_function_source,
)
from audit.doctor.roles import (
    check_connection,
    check_ownership,
    check_privileges,
    check_roles,
    check_writers,
)
from audit.doctor.tree import check_sealing, check_tree
from tests import factories as make
from tests.audit.conftest import connected_as

SQL = Path(__file__).resolve().parents[3] / "audit" / "sql"


@pytest.fixture
def as_superuser(db):
    """Return a function that runs statements and a check as a superuser, then rolls back."""

    def run(check, *statements):
        with connected_as("postgres") as superuser:
            with superuser.cursor() as cursor:
                for statement in statements:
                    cursor.execute(statement)
            return check()

    return run


def test_expected_function_hashes_match_sql_files():
    text = "".join(
        (SQL / name).read_text()
        for name in (
            "events.sql", "tree.sql", "privacy.sql", "refused.sql", "words.sql", "removal.sql",
            "words_drawn.sql",
        )
    )  # fmt: skip
    function = r"CREATE (?:OR REPLACE )?FUNCTION (\w+)\([^)]*\).*?\$\$(.*?)\$\$"
    written = re.findall(function, text, re.DOTALL)
    assert {name: hash_function_source(source) for name, source in written} == EXPECTED_FUNCTIONS


@pytest.mark.django_db
def test_every_table_with_constraint_trigger_is_checked():
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT DISTINCT c.relname FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid"
            " JOIN pg_proc p ON p.oid = t.tgfoid WHERE p.proname = 'audit_require_event'"
        )
        assert sorted(name for (name,) in cursor.fetchall()) == sorted(AUDITED_TABLES)


@pytest.mark.django_db
def test_only_durability_check_fails_on_test_server():
    make.staffed_project()
    findings = run_doctor_checks()
    assert len(findings) == len(DOCTOR_CHECKS)
    assert {f.name: f.sentence for f in findings if not f.ok} == {
        "durability": (
            "fsync is off, so a crash can lose committed events. full_page_writes is off, so a "
            "crash can lose committed events."
        )
    }


@pytest.mark.django_db
def test_command_prints_one_line_per_check_and_exits_1_on_failure():
    stdout = StringIO()
    with pytest.raises(SystemExit) as raised:
        call_command("audit_doctor", stdout=stdout, no_color=True)
    assert raised.value.code == 1
    lines = stdout.getvalue().splitlines()
    assert len(lines) == len(DOCTOR_CHECKS)
    assert sum(line.startswith("ok ") for line in lines) == len(DOCTOR_CHECKS) - 1


@pytest.mark.django_db
def test_command_writes_json(monkeypatch):
    monkeypatch.setattr("audit.doctor.checks.DOCTOR_CHECKS", [check_triggers, check_streams])
    stdout = StringIO()
    call_command("audit_doctor", "--json", stdout=stdout)
    document = json.loads(stdout.getvalue())
    assert document["ok"] is True
    assert [check["name"] for check in document["checks"]] == ["triggers", "streams"]
    assert all(set(check) == {"name", "ok", "sentence"} for check in document["checks"])


def test_connection_check_fails_for_superuser(as_superuser):
    finding = as_superuser(check_connection)
    assert not finding.ok
    assert "postgres, a superuser" in finding.sentence


WEAKENED_PROTECTIONS = [
    (check_roles, "ALTER ROLE gatehouse_app CREATEDB", "gatehouse_app must not have CREATEDB"),
    (check_roles, "ALTER ROLE gatehouse_sequencer RENAME TO somebody", "does not exist"),
    (
        check_connection,
        "SET SESSION AUTHORIZATION gatehouse_owner",
        "which owns the audit tables",
    ),
    (check_ownership, "GRANT gatehouse_owner TO gatehouse_app", "is a member of gatehouse_owner"),
    (check_ownership, "ALTER TABLE audit_event OWNER TO postgres", "is owned by postgres"),
    (
        check_privileges,
        "GRANT DELETE ON audit_event TO gatehouse_app",
        "must not have DELETE on audit_event",
    ),
    (check_privileges, "GRANT TRUNCATE ON audit_pending TO PUBLIC", "must not have TRUNCATE"),
    (check_privileges, "GRANT UPDATE ON audit_disclosure TO gatehouse_app", "must not have UPDATE"),
    (check_privileges, "REVOKE SELECT ON audit_stream FROM gatehouse_app", "lacks SELECT"),
    (check_privileges, "GRANT INSERT (recorded_at) ON audit_event TO gatehouse_app", "recorded_at"),
    (
        check_privileges,
        "GRANT UPDATE (facts) ON audit_event TO gatehouse_app",
        "can update these columns",
    ),
    (
        check_privileges,
        "GRANT CREATE ON SCHEMA public TO gatehouse_app",
        "has the CREATE privilege",
    ),
    (check_privileges, "ALTER ROLE gatehouse_app RENAME TO somebody", "no role gatehouse_app"),
    (check_triggers, "ALTER TABLE audit_event DISABLE TRIGGER ALL", "not set to ENABLE ALWAYS"),
    (check_triggers, "DROP TRIGGER audit_event_refuses_change ON audit_event", "is missing"),
    (
        check_triggers,
        (
            "DROP TRIGGER audit_event_refuses_change ON audit_event; "
            "CREATE TRIGGER audit_event_refuses_change BEFORE UPDATE ON audit_event "
            "FOR EACH ROW EXECUTE FUNCTION audit_require_event()"
        ),
        "calls audit_require_event",
    ),
    (
        check_functions,
        (
            "CREATE OR REPLACE FUNCTION audit_refuse_change() RETURNS trigger LANGUAGE plpgsql "
            "AS 'BEGIN RETURN NEW; END'"
        ),
        "audit_refuse_change does not match",
    ),
    (check_functions, "DROP FUNCTION audit_protect()", "audit_protect is missing"),
    (
        check_audited_tables,
        "ALTER TABLE releases_approval DISABLE TRIGGER releases_approval_needs_an_event",
        "releases_approval can be changed without an audit event",
    ),
    (
        check_audited_tables,
        "DROP TRIGGER releases_release_needs_an_event ON releases_release",
        "releases_release can be changed",
    ),
    (check_durability, "SET LOCAL synchronous_commit = off", "synchronous_commit is off, so"),
    (check_durability, "ALTER ROLE gatehouse_app SET synchronous_commit = off", "for the role"),
    (
        check_durability,
        (
            "DO $$ BEGIN EXECUTE format('ALTER ROLE gatehouse_sequencer IN DATABASE %I "
            "SET synchronous_commit = false', current_database()); END $$"
        ),
        "synchronous_commit is off for the role gatehouse_sequencer",
    ),
    (
        check_durability,
        (
            "ALTER ROLE gatehouse_signer RESET ALL; "
            "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET synchronous_commit = off', "
            "current_database()); END $$"
        ),
        "synchronous_commit is off for the role gatehouse_signer",
    ),
    (
        check_writers,
        (
            "INSERT INTO audit_event (stream, body) "
            'VALUES (\'project/1\', \'{"actor":{"id":"a"},"type":"t"}\')'
        ),
        "1 entries were written by postgres, a superuser",
    ),
    (
        check_roles,
        "ALTER ROLE gatehouse_signer SUPERUSER",
        "gatehouse_signer must not have SUPERUSER",
    ),
    (
        check_privileges,
        "GRANT UPDATE ON audit_leaf TO gatehouse_sequencer",
        "sequencer must not have UPDATE",
    ),
    (
        check_privileges,
        "GRANT INSERT ON audit_leaf TO gatehouse_app",
        "gatehouse_app must not have INSERT",
    ),
    (
        check_privileges,
        "GRANT DELETE ON audit_halt TO gatehouse_signer",
        "signer must not have DELETE",
    ),
    (
        check_privileges,
        "GRANT INSERT ON audit_leaf TO gatehouse_signer",
        "signer must not have INSERT",
    ),
    (
        check_triggers,
        "ALTER TABLE audit_leaf DISABLE TRIGGER ALL",
        "audit_leaf is not set to ENABLE ALWAYS",
    ),
    (check_triggers, "DROP TRIGGER audit_tree_only_grows ON audit_tree", "is missing"),
]


@pytest.mark.parametrize(
    ("check", "deed", "sentence"),
    WEAKENED_PROTECTIONS,
    ids=[deed for _, deed, _ in WEAKENED_PROTECTIONS],
)
def test_doctor_detects_weakened_protection(as_superuser, check, deed, sentence):
    finding = as_superuser(check, deed)
    assert not finding.ok
    assert sentence in finding.sentence


WRITTEN = """INSERT INTO audit_event (stream, body)
    SELECT 'project/1', '{"actor":{"id":"a"},"type":"t"}' FROM generate_series(1, 3)"""
UNLOCKED = (
    "ALTER TABLE audit_event DISABLE TRIGGER ALL; ALTER TABLE audit_stream DISABLE TRIGGER ALL; "
    "ALTER TABLE audit_leaf DISABLE TRIGGER ALL; ALTER TABLE audit_tree DISABLE TRIGGER ALL"
)


def _after(*statements):
    return "; ".join(statements)


SEQUENCED = """INSERT INTO audit_leaf (idx, event_id, leaf_hash)
    SELECT row_number() OVER (ORDER BY id) - 1, id, leaf_hash FROM audit_event;
    DELETE FROM audit_pending"""
SIGNED = "INSERT INTO audit_checkpoint (origin, size, root, note) VALUES ('', {}, 'x', 'y')"
TAMPERINGS = [
    (check_streams, "DELETE FROM audit_event WHERE stream_seq = 2", "project/1 has 2 events"),
    (check_streams, "DELETE FROM audit_event WHERE stream_seq = 3", "counter is 3"),
    (check_streams, "UPDATE audit_stream SET last_seq = 7", "counter is 7"),
    (check_streams, "DELETE FROM audit_stream", "counter is 0"),
    (
        check_queue,
        "DELETE FROM audit_pending WHERE event_id = (SELECT min(id) FROM audit_event)",
        "3 events, but 0 in the tree and 2 queued",
    ),
    (
        check_queue,
        "INSERT INTO audit_pending VALUES (99999)",
        "1 queue items refer to missing events",
    ),
    (
        check_entries,
        "UPDATE audit_event SET leaf_hash = 'x' WHERE stream_seq = 1",
        "does not match its leaf hash",
    ),
    (
        check_entries,
        "UPDATE audit_event SET facts = '{}' WHERE stream_seq = 1",
        "columns do not match",
    ),
    (
        check_entries,
        "UPDATE audit_event SET recorded_at = now() - interval '1 day'",
        "columns do not match",
    ),
    (check_entries, "UPDATE audit_event SET entry = 'no json'", "cannot be parsed"),
    (check_entries, 'UPDATE audit_event SET entry = \'{"b":1, "a":2}\'', "not canonical"),
    (
        check_queue,
        _after(SEQUENCED, "INSERT INTO audit_pending SELECT id FROM audit_event"),
        "already in the tree",
    ),
    (check_tree, SEQUENCED, "size is 0, but there are 3 leaves, numbered 0 to 2"),
    (check_tree, "UPDATE audit_tree SET size = 1", "stored tree size is 1,"),
    (check_tree, "UPDATE audit_tree SET root = 'x'", "do not match the stored root hash"),
    (
        check_tree,
        _after(SEQUENCED, "UPDATE audit_leaf SET leaf_hash = 'x' WHERE idx = 1"),
        "1 leaves do not match",
    ),
    (check_tree, _after(SEQUENCED, "DELETE FROM audit_event"), "3 leaves do not match"),
    (check_sealing, "INSERT INTO audit_halt (said_by, reason) VALUES ('x', 'No.')", "No."),
    (check_sealing, SIGNED.format(5), "covers 5 entries, but the tree has only 0"),
    (
        check_sealing,
        _after(SEQUENCED, "UPDATE audit_event SET recorded_at = now() - interval '5 minutes'"),
        "Check that the signer is running",
    ),
    (check_sealing, SIGNED.format(0), "signed root hash at size 0 does not match"),
]


@pytest.mark.parametrize(
    ("check", "deed", "sentence"), TAMPERINGS, ids=[deed for _, deed, _ in TAMPERINGS]
)
def test_doctor_detects_tampered_contents(as_superuser, check, deed, sentence):
    assert as_superuser(check, WRITTEN).ok
    finding = as_superuser(check, WRITTEN, UNLOCKED, deed)
    assert not finding.ok
    assert sentence in finding.sentence
