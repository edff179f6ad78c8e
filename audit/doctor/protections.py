"""Check the database's own protections: triggers, trigger functions and durable commits."""

import hashlib
from collections.abc import Iterator

from audit.doctor.expected_schema import (
    APP,
    AUDITED_TABLES,
    EXPECTED_FUNCTIONS,
    SEQUENCER,
    SIGNER,
    TRIGGERS,
)
from audit.doctor.results import DoctorResult, build_result, fetch_rows, fetch_value

_TRIGGERS_SQL = """
SELECT c.relname::text, t.tgname::text, p.proname::text, t.tgenabled::text,
       t.tgdeferrable AND t.tginitdeferred
FROM pg_trigger t
JOIN pg_class c ON c.oid = t.tgrelid
JOIN pg_proc p ON p.oid = t.tgfoid
WHERE NOT t.tgisinternal AND p.proname LIKE 'audit\\_%'
"""
TRIGGER_ENABLED_ALWAYS = "A"
TRIGGER_DISABLED = "D"


def check_triggers() -> DoctorResult:
    """Check that the audit triggers exist, call the expected functions and always fire."""
    installed = {(table, name): rest for table, name, *rest in fetch_rows(_TRIGGERS_SQL)}
    problems = []
    for (table, name), function in TRIGGERS.items():
        called, enabled, _ = installed.get((table, name), (None, None, None))
        if called is None:
            problems.append(f"The trigger {name} on {table} is missing.")
        elif called != function:
            problems.append(f"The trigger {name} on {table} calls {called}, not {function}.")
        elif enabled != TRIGGER_ENABLED_ALWAYS:
            problems.append(f"The trigger {name} on {table} is not set to ENABLE ALWAYS.")
    return build_result(
        "triggers",
        problems,
        success_message="All audit triggers exist and are set to ENABLE ALWAYS.",
    )


def check_audited_tables() -> DoctorResult:
    """Check that every audited table requires an event at commit."""
    triggers = {
        table: (enabled, at_commit)
        for table, _, function, enabled, at_commit in fetch_rows(_TRIGGERS_SQL)
        if function == "audit_require_event"
    }
    problems = []
    for table in AUDITED_TABLES:
        enabled, at_commit = triggers.get(table, (TRIGGER_DISABLED, False))
        if enabled == TRIGGER_DISABLED or not at_commit:
            problems.append(
                f"{table} can be changed without an audit event because its constraint trigger is "
                "missing or disabled."
            )
    return build_result(
        "watched tables",
        problems,
        success_message=(
            f"Changes to {', '.join(AUDITED_TABLES)} without an audit event are rejected at commit."
        ),
    )


def check_functions() -> DoctorResult:
    """Check that the trigger functions match this version of Gatehouse."""
    query = "SELECT proname::text, prosrc FROM pg_proc WHERE proname = ANY(%s)"
    installed = dict(fetch_rows(query, list(EXPECTED_FUNCTIONS)))
    problems = []
    for name, expected in EXPECTED_FUNCTIONS.items():
        if name not in installed:
            problems.append(f"The function {name} is missing.")
        elif hash_function_source(installed[name]) != expected:
            problems.append(f"The function {name} does not match this version of Gatehouse.")
    return build_result(
        "functions",
        problems,
        success_message="The trigger functions match this version of Gatehouse.",
    )


def hash_function_source(source: str) -> str:
    """Return the SHA-256 of a function's source."""
    return hashlib.sha256(source.encode()).hexdigest()


def check_durability() -> DoctorResult:
    """Check that commits are written to disk before they are acknowledged."""
    problems = list(_find_unsafe_settings())
    success_message = (
        "Commits are written to disk before they are acknowledged (fsync, full_page_writes, "
        "synchronous_commit)."
    )
    return build_result("durability", problems, success_message=success_message)


def _find_unsafe_settings() -> Iterator[str]:
    for setting in ("fsync", "full_page_writes", "synchronous_commit"):
        if fetch_value("SELECT current_setting(%s)", setting) == "off":
            yield f"{setting} is off, so a crash can lose committed events."
    for (role,) in fetch_rows(_NON_DURABLE_ROLES_SQL, [APP, SEQUENCER, SIGNER]):
        yield f"synchronous_commit is off for the role {role}."


# Precedence at login: the role's setting for this database, the role's global setting, then the
# database's setting.
_NON_DURABLE_ROLES_SQL = """
SELECT r.rolname::text FROM pg_roles r CROSS JOIN LATERAL (
    SELECT lower(split_part(option, '=', 2)) AS chosen
    FROM pg_db_role_setting s CROSS JOIN LATERAL unnest(s.setconfig) option
    WHERE s.setrole IN (r.oid, 0)
        AND s.setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
        AND split_part(option, '=', 1) = 'synchronous_commit'
    ORDER BY s.setrole = 0, s.setdatabase = 0 LIMIT 1
) c
WHERE r.rolname = ANY(%s) AND c.chosen IN ('off', 'false', 'no', '0') ORDER BY 1
"""
