"""Check database roles and privileges."""

from collections.abc import Iterator

from audit.doctor.expected_schema import (
    APP,
    EXPECTED_PRIVILEGES,
    EXPECTED_ROLES,
    EXPECTED_TABLES,
    OWNER,
    SEQUENCER,
    SIGNER,
    WRITABLE_EVENT_COLUMNS,
)
from audit.doctor.results import DoctorResult, build_result, fetch_rows, fetch_value

_ROLE_ATTRIBUTES_SQL = """
SELECT rolname, rolsuper, rolcreaterole, rolcreatedb, rolreplication, rolbypassrls
FROM pg_roles WHERE rolname = ANY(%s)
"""
_ROLE_ATTRIBUTES = ("SUPERUSER", "CREATEROLE", "CREATEDB", "REPLICATION", "BYPASSRLS")
_ALL_PRIVILEGES = ("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER")


def check_roles() -> DoctorResult:
    """Check that the roles exist and have no administrative attributes."""
    roles = {row[0]: row[1:] for row in fetch_rows(_ROLE_ATTRIBUTES_SQL, list(EXPECTED_ROLES))}
    problems = [
        f"The role {name} does not exist. Run audit/sql/roles.sql as a superuser."
        for name in EXPECTED_ROLES
        if name not in roles
    ]
    for name, attributes in roles.items():
        granted = [
            attribute for attribute, has in zip(_ROLE_ATTRIBUTES, attributes, strict=True) if has
        ]
        if granted:
            problems.append(f"The role {name} must not have {', '.join(granted)}.")
    success_message = (
        "The owner, application, sequencer and signer roles exist and have no administrative "
        "attributes."
    )
    return build_result("roles", problems, success_message=success_message)


def check_connection() -> DoctorResult:
    """Check that Gatehouse connects as a role that cannot bypass the audit protections."""
    user = fetch_value("SELECT session_user::text")
    problems = []
    if fetch_value("SELECT rolsuper FROM pg_roles WHERE rolname = session_user"):
        problems.append(
            f"Gatehouse connects as {user}, a superuser that can disable every protection. Use "
            f"{APP} in DATABASE_URL."
        )
    elif fetch_rows(_OWNED_TABLES_SQL, list(EXPECTED_TABLES)):
        problems.append(
            f"Gatehouse connects as {user}, which owns the audit tables and can disable their "
            f"triggers. Use {APP} in DATABASE_URL."
        )
    success_message = (
        f"Gatehouse connects as {user}, which is not a superuser and does not own the audit tables."
    )
    return build_result("connection", problems, success_message=success_message)


def check_writers() -> DoctorResult:
    """Check that only the application and owner roles wrote recent entries."""
    problems = [
        (
            f"{number} entries were written by {name}{', a superuser' if is_super else ''}, most "
            f"recently on {newest:%Y-%m-%d %H:%M} UTC. Find out who has that role's credentials."
        )
        for name, is_super, number, newest in fetch_rows(
            _OTHER_WRITERS_SQL, WRITER_LOOKBACK_DAYS, [APP, OWNER]
        )
    ]
    return build_result(
        "writers",
        problems,
        success_message=f"Only {APP} or {OWNER} wrote entries in the last {WRITER_LOOKBACK_DAYS} days.",
    )


WRITER_LOOKBACK_DAYS = 30
"""Entries are permanent, so without this limit one incident would be reported forever."""
_OTHER_WRITERS_SQL = """
SELECT e.db_user, coalesce(bool_or(r.rolsuper), false), count(*), max(e.recorded_at)
FROM audit_event e LEFT JOIN pg_roles r ON r.rolname = e.db_user
WHERE e.recorded_at > clock_timestamp() - make_interval(days => %s) AND e.db_user <> ALL(%s)
GROUP BY e.db_user ORDER BY e.db_user
"""


def check_ownership() -> DoctorResult:
    """Check that the owner role owns all audit objects and that no other role is a member of it."""
    problems = [
        f"{name} is owned by {owner} instead of {OWNER}."
        for name, owner in fetch_rows(_OWNERS_SQL, list(EXPECTED_TABLES))
        if owner != OWNER
    ]
    problems += [
        f"{name} is a member of {OWNER} and has the owner's privileges."
        for (name,) in fetch_rows(_MEMBERS_SQL, [APP, SEQUENCER, SIGNER], OWNER)
    ]
    return build_result(
        "ownership",
        problems,
        success_message=f"All audit tables and functions are owned by {OWNER}.",
    )


_OWNED_TABLES_SQL = """
SELECT FROM pg_class
WHERE relname = ANY(%s) AND pg_has_role(session_user, relowner, 'MEMBER')
"""
_OWNERS_SQL = """
SELECT relname::text, pg_get_userbyid(relowner)::text FROM pg_class WHERE relname = ANY(%s)
UNION ALL
SELECT proname || '()', pg_get_userbyid(proowner)::text FROM pg_proc WHERE proname LIKE 'audit\\_%%'
"""
_MEMBERS_SQL = """
SELECT m.rolname::text FROM pg_auth_members a
JOIN pg_roles m ON m.oid = a.member JOIN pg_roles g ON g.oid = a.roleid
WHERE m.rolname = ANY(%s) AND g.rolname = %s
"""


def check_privileges() -> DoctorResult:
    """Check that each role has exactly the expected privileges, directly or through PUBLIC."""
    problems, roles = [], {name for (name,) in fetch_rows("SELECT rolname::text FROM pg_roles")}
    for role in EXPECTED_PRIVILEGES:
        if role not in roles:
            problems.append(f"There is no role {role}.")
            continue
        problems += _find_table_privilege_errors(role)
        if fetch_value("SELECT has_schema_privilege(%s, 'public', 'CREATE')", role):
            problems.append(f"{role} has the CREATE privilege on the public schema.")
    if APP in roles:
        problems += _find_column_privilege_errors()
    success_message = (
        f"{APP} can insert and read events, {SEQUENCER} inserts leaves and {SIGNER} inserts "
        "checkpoints. No role can update or delete them."
    )
    return build_result("privileges", problems, success_message=success_message)


def _find_table_privilege_errors(role: str) -> Iterator[str]:
    for table in EXPECTED_TABLES:
        expected = EXPECTED_PRIVILEGES[role].get(table, set())
        granted = {
            privilege
            for privilege in _ALL_PRIVILEGES
            if fetch_value(
                "SELECT has_table_privilege(%s, %s::regclass, %s)", role, table, privilege
            )
        }
        if extra := granted - expected:
            yield f"{role} must not have {', '.join(sorted(extra))} on {table}."
        if missing := expected - granted:
            yield f"{role} lacks {', '.join(sorted(missing))} on {table}."


def _find_column_privilege_errors() -> Iterator[str]:
    writable = {name for (name,) in fetch_rows(_INSERTABLE_COLUMNS_SQL, APP)}
    if writable != WRITABLE_EVENT_COLUMNS:
        yield f"{APP} can insert into these columns of audit_event: {', '.join(sorted(writable))}."
    changeable = [name for (name,) in fetch_rows(_UPDATABLE_COLUMNS_SQL, APP)]
    if changeable:
        yield f"{APP} can update these columns of audit_event: {', '.join(changeable)}."


_INSERTABLE_COLUMNS_SQL = """
SELECT attname::text FROM pg_attribute
WHERE attrelid = 'audit_event'::regclass AND attnum > 0 AND NOT attisdropped
  AND has_column_privilege(%s, attrelid, attnum, 'INSERT')
"""
_UPDATABLE_COLUMNS_SQL = """
SELECT attname::text FROM pg_attribute
WHERE attrelid = 'audit_event'::regclass AND attnum > 0 AND NOT attisdropped
  AND has_column_privilege(%s, attrelid, attnum, 'UPDATE')
"""
