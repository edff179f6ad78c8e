"""Dump the database into a backup, and replace it from one in a single transaction."""

import time
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import count
from typing import IO, Final

from django.db import connection
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.recorder import MigrationRecorder

from audit.recovery.tables import execute
from portal.backup.archive import CHUNK_BYTES, Archive, ArchiveWriter
from portal.backup.errors import BackupError
from portal.backup.manifest import Manifest
from portal.backup.postgres import PostgresClient

_FOLDER: Final = "database/"
_PART_BYTES: Final = 8 * CHUNK_BYTES
"""A tar header contains the member's size, so the dump is stored in parts that fit in memory."""
_CLOSING_SECONDS: Final = 5
"""A connection outlives its client while the server rolls back, as it does after a failed restore."""

# A dump grants privileges but never revokes those that the server grants by default. Without the
# REVOKE, the application role could modify the restored audit tables.
_BEFORE_SQL: Final = b"""
BEGIN;
SET statement_timeout = 0;
SET client_min_messages = warning;
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT format('DROP %s IF EXISTS %s CASCADE',
            CASE WHEN o.type IN ('function', 'procedure', 'aggregate') THEN 'routine' ELSE o.type END,
            o.identity)
        FROM pg_depend d, pg_identify_object(d.classid, d.objid, 0) o
        WHERE d.refclassid = 'pg_namespace'::regclass AND d.refobjid = 'public'::regnamespace
            AND d.classid IN ('pg_class'::regclass, 'pg_proc'::regclass, 'pg_type'::regclass)
            AND NOT EXISTS (
                SELECT FROM pg_depend e
                WHERE (e.classid, e.objid) = (d.classid, d.objid) AND e.deptype IN ('e', 'i')
            )
            AND NOT EXISTS (
                SELECT FROM pg_shdepend s
                WHERE (s.classid, s.objid) = (d.classid, d.objid) AND s.deptype = 'o'
                    AND s.dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
                    AND NOT pg_has_role(s.refobjid, 'USAGE')
            )
    LOOP
        EXECUTE statement;
    END LOOP;
    IF to_regrole('gatehouse_app') IS NOT NULL THEN
        ALTER DEFAULT PRIVILEGES IN SCHEMA public REVOKE ALL ON TABLES FROM gatehouse_app;
        ALTER DEFAULT PRIVILEGES IN SCHEMA public REVOKE ALL ON SEQUENCES FROM gatehouse_app;
    END IF;
END
$$;
CREATE EXTENSION IF NOT EXISTS pg_trgm SCHEMA public;
"""
# The halt marks the restore as unfinished. Recovering the log, the last step, deletes it.
_AFTER_SQL: Final = b"""
INSERT INTO public.audit_halt (said_by, reason)
VALUES ('restore', 'A restore was interrupted. Run the restore command again.');
COMMIT;
ANALYZE;
"""
_NEWER_SETTING: Final = b"SET transaction_timeout = 0;\n"
"""pg_restore 17 and later write this line, which older servers reject."""


def require_owner() -> None:
    """Check that Gatehouse is connected directly as the schema owner.

    Raises:
        BackupError: The role cannot create tables, or the connection is pooled.
    """
    ((user, is_owner),) = execute("SELECT current_user, has_schema_privilege('public', 'CREATE')")
    fix = "Set DATABASE_OWNER_URL to a direct connection as gatehouse_owner."
    if not is_owner:
        raise BackupError(f"The database role {user} does not own Gatehouse's tables. {fix}")
    # pg_dump changes session settings, which a pooler would pass on to other clients.
    if connection.connection.is_pooled:
        raise BackupError(f"The database connection goes through a connection pooler. {fix}")


def get_latest_migrations() -> dict[str, str]:
    """Return the name of each app's latest applied migration."""
    return dict(sorted(MigrationRecorder(connection).applied_migrations()))


def require_known_schema(manifest: Manifest) -> None:
    """Raise ``BackupError`` if a later release created the backup."""
    graph = MigrationLoader(None, replace_migrations=False).graph
    apps = {app for app, _ in graph.nodes}
    for app, name in manifest.migrations.items():
        if app in apps and (app, name) not in graph.nodes:
            raise BackupError(
                f"The backup is from a later release (Gatehouse {manifest.version}, migration "
                f"{app}.{name}). Upgrade Gatehouse, then restore it."
            )


def require_stopped() -> None:
    """Raise ``BackupError`` if a Gatehouse process is connected to the database."""
    deadline = time.monotonic() + _CLOSING_SECONDS
    while roles := _get_connected_roles():
        if time.monotonic() > deadline:
            raise BackupError(
                f"The database has open connections of {', '.join(roles)}. Stop all Gatehouse "
                "processes, and close a connection pooler's idle connections."
            )
        time.sleep(0.1)


def _get_connected_roles() -> list[str]:
    rows = execute(
        """
        SELECT DISTINCT usename::text FROM pg_stat_activity
        WHERE datname = current_database() AND pid <> pg_backend_pid()
            AND (usename = current_user OR starts_with(usename, 'gatehouse_'))
        ORDER BY 1
        """
    )
    return [role for (role,) in rows]


def is_in_use() -> bool:
    """Return whether the database has accounts or projects, other than from an unfinished restore."""
    if not {"audit_halt", "catalog_user"} <= set(connection.introspection.table_names()):
        return False
    ((is_used,),) = execute(
        """
        SELECT (EXISTS (SELECT FROM catalog_user WHERE kind <> 'system')
                OR EXISTS (SELECT FROM catalog_project))
            AND NOT EXISTS (SELECT FROM audit_halt WHERE said_by = 'restore')
        """
    )
    return bool(is_used)


def dump_database(client: PostgresClient, writer: ArchiveWriter) -> None:
    """Add a snapshot of the database to the backup."""
    with client.run("pg_dump", "--format=custom", "--schema=public") as (_, dump):
        for number in count():
            if not (part := dump.read(_PART_BYTES)):
                break
            writer.add_bytes(f"{_FOLDER}{number:06}", part)


def load_database(client: PostgresClient, archive: Archive) -> None:
    """Replace all tables with those in the backup. On failure, the database is unchanged.

    ``pg_restore --clean`` would keep the tables that were added after the backup, so psql runs its
    script in a transaction that drops them first.
    """
    options = ["--no-psqlrc", "--quiet", "--output=/dev/null", "--set=ON_ERROR_STOP=1"]
    with (
        client.run("psql", *options) as (psql, _),
        closing(_iter_script(client, archive)) as script,
    ):
        psql.write(_BEFORE_SQL)
        psql.write(next(script, b"").replace(_NEWER_SETTING, b"", 1))
        psql.writelines(script)
        psql.write(_AFTER_SQL)


def _iter_script(client: PostgresClient, archive: Archive) -> Generator[bytes]:
    options = ["--file=-", "--schema=public", "--no-owner", "--no-comments", "--no-tablespaces"]
    with (
        ThreadPoolExecutor(1) as pool,
        client.run("pg_restore", *options, connect=False) as (dump, script),
    ):
        feeding = pool.submit(_feed_dump, archive, dump)
        while chunk := script.read(CHUNK_BYTES):
            yield chunk
        feeding.result()


def _feed_dump(archive: Archive, destination: IO[bytes]) -> None:
    with suppress(BrokenPipeError), destination:  # pg_restore reports why it stopped reading
        for _, part, _ in archive.iter_members(_FOLDER):
            destination.write(part.read())
