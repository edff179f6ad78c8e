"""Test databases: migrated once as the owner, then copied for each pytest-xdist worker.

Each copy stores the rows seeded by migrations in a separate schema, so that `restore()` can reset
it to its state after `migrate`. The audit tables reject a plain TRUNCATE.
"""

import fcntl
import os
from functools import cache
from pathlib import Path

import psycopg
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from psycopg import sql
from psycopg.types.json import Jsonb

from devkit.launcher.postgres import PostgresServer
from tests.support import migration_cache
from tests.support.migration_cache import TEMPLATE

MAX_ATTEMPTS = 5

_SNAPSHOT = (Path(__file__).parent / "snapshot.sql").read_bytes()


def server() -> PostgresServer:
    """Return the session's server, which `tests.support.services` started."""
    return PostgresServer(
        data=Path(os.environ["TEST_HOME"]) / "postgres",
        sockets=Path(os.environ["TEST_POSTGRES_SOCKETS"]),
        durable=False,
    )


def name() -> str:
    return settings.DATABASES["default"]["NAME"]


def create() -> None:
    """Create this process's database."""
    with (Path(os.environ["TEST_HOME"]) / "template.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with server().superuser() as superuser:
            cursor = superuser.execute(
                "SELECT datname FROM pg_database WHERE datname = ANY(%s)", [[TEMPLATE, name()]]
            )
            present = {row[0] for row in cursor}
            if TEMPLATE not in present:
                _create_template()
            if name() not in present:
                superuser.execute(
                    sql.SQL("CREATE DATABASE {} TEMPLATE {} OWNER gatehouse_owner").format(
                        sql.Identifier(name()), sql.Identifier(TEMPLATE)
                    )
                )


def _create_template() -> None:
    unfinished = f"{TEMPLATE}_unfinished"
    server().prepare(unfinished)
    original = dict(connection.settings_dict)
    connection.close()
    connection.settings_dict.update(NAME=unfinished, USER="gatehouse_owner")
    try:
        call_command("migrate", interactive=False, verbosity=0)
    finally:
        connection.close()
        connection.settings_dict.update(original)
    with server().superuser(unfinished) as superuser:
        superuser.execute(_SNAPSHOT)
    with server().superuser() as superuser:
        superuser.execute(f"ALTER DATABASE {unfinished} RENAME TO {TEMPLATE}")
    migration_cache.save(server())


@cache
def _superuser() -> psycopg.Connection:
    """Stays open, because a new connection would load the definition of every table again."""
    return psycopg.connect(
        server().url("postgres", name()), autocommit=True, options="-c lock_timeout=20s"
    )


def disconnect() -> None:
    """Close the connection that `restore()` keeps."""
    if _superuser.cache_info().currsize:
        _superuser().close()
        _superuser.cache_clear()


def save(snapshot: str) -> None:
    """Save all committed rows under a name, for `restore()`."""
    _superuser().execute("SELECT test_support.save(%s)", [snapshot])


def restore(snapshot: str = "migrated") -> None:
    """Reset the database to a snapshot (by default, its state after `migrate`), bypassing triggers.

    Retries after a deadlock with a request that is still running in another thread, and when the
    test has terminated the connection.
    """
    for attempt in range(1, MAX_ATTEMPTS + 1):
        try:
            cursor = _superuser().execute("SELECT test_support.restore(%s)", [snapshot])
            for table in cursor.fetchone()[0]:
                _remove_dead_rows(table)
        except psycopg.OperationalError as error:
            disconnect()
            if attempt == MAX_ATTEMPTS or isinstance(error, psycopg.errors.LockNotAvailable):
                raise
        else:
            return


def _remove_dead_rows(table: str) -> None:
    _superuser().execute(sql.SQL("VACUUM (FULL, SKIP_LOCKED) {}").format(sql.Identifier(table)))
    # Otherwise the planner would expect the table to stay empty.
    _superuser().execute("SELECT pg_clear_relation_stats('public', %s)", [table])


def get_sequences() -> list:
    """Return the state of the sequences, which transactions do not roll back."""
    return (
        _superuser().execute("SELECT jsonb_agg(s) FROM test_support.sequences_now s").fetchone()[0]
    )


def set_sequences(sequences: list) -> None:
    _superuser().execute(
        "SELECT setval(name, value, is_called) "
        "FROM jsonb_to_recordset(%s) AS (name regclass, value bigint, is_called boolean)",
        [Jsonb(sequences)],
    )
