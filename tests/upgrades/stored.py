"""Restore a released version's database and files for use with the current code."""

import gzip
import json
import os
import subprocess
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from django.core.management import call_command
from django.db import connection
from psycopg import sql

from devkit.launcher.binaries import find_postgres_binary
from tests.support.database import server
from tests.upgrades.released import DATABASE, FILES, HERE

# Builds one query per table that hashes its rows, regardless of row and column order.
_ROWS = """
SELECT format('SELECT count(*), md5(string_agg(row, '''' ORDER BY row)) FROM '
    '(SELECT to_jsonb(t)::text FROM %s t) AS rows(row)', c.oid::regclass), c.relname
FROM pg_class c WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace
"""
_FUNCTIONS = """
SELECT oid::regprocedure::text, md5(pg_get_functiondef(oid)) FROM pg_proc
WHERE pronamespace = 'public'::regnamespace AND prokind = 'f'
"""
_MADE_BY_MIGRATE = {"django_migrations", "django_content_type", "auth_permission"}
"""Tables that may keep unused rows from a later version after migrating backward."""


@dataclass(frozen=True)
class Snapshot:
    """A database on the test server and the directory with its files."""

    version: str
    database: str
    home: Path

    @classmethod
    def restore(cls, version: str, home: Path) -> Snapshot:
        """Restore the stored database dump and files of a version."""
        with tarfile.open(HERE / version / FILES) as archive:
            archive.extractall(home, filter="data")
        worker = os.environ.get("PYTEST_XDIST_WORKER", "main")
        stored = cls(version, f"released_{version}_{worker}", home)
        server().prepare(stored.database)
        subprocess.run(
            [
                find_postgres_binary("psql"), "--quiet", "--no-psqlrc", "--set=ON_ERROR_STOP=1",
                "--single-transaction", "--output=/dev/null", server().url("postgres", stored.database),
            ],
            input=gzip.decompress((HERE / version / DATABASE).read_bytes()), check=True,
        )  # fmt: skip
        return stored

    def copy(self, database: str) -> Snapshot:
        """Copy the rows to a new database."""
        statement = sql.SQL("CREATE DATABASE {} TEMPLATE {} OWNER gatehouse_owner")
        with server().superuser() as superuser:
            names = map(sql.Identifier, (database, self.database))
            superuser.execute(statement.format(*names))
        return replace(self, database=database)

    def drop(self) -> None:
        server().drop(self.database)

    @contextmanager
    def connected(self, user: str = "gatehouse_app") -> Iterator[None]:
        """Point Django's default connection at this database."""
        original = dict(connection.settings_dict)
        connection.close()
        connection.settings_dict.update(NAME=self.database, USER=user)
        try:
            yield
        finally:
            connection.close()
            connection.settings_dict.update(original)

    def migrate(self) -> None:
        """Run `manage.py migrate`."""
        with self.connected("gatehouse_owner"):
            call_command("migrate", interactive=False, verbosity=0)

    def latest_migrations(self) -> dict[str, str]:
        """Return the latest applied migration of each app."""
        return dict(self.rows("SELECT app, max(name) FROM django_migrations GROUP BY app"))

    def rows(self, statement: str, *values: object) -> list[tuple]:
        """Run a query without going through Django."""
        with server().superuser(self.database) as superuser:
            return superuser.execute(statement, values or None).fetchall()

    def content(self) -> dict[str, object]:
        """Return a digest of the rows of each table and of each function."""
        with server().superuser(self.database) as superuser:
            tables = {
                name: superuser.execute(statement).fetchone()
                for statement, name in superuser.execute(_ROWS).fetchall()
                if name not in _MADE_BY_MIGRATE
            }
            return tables | dict(superuser.execute(_FUNCTIONS).fetchall())

    def connect_cluster(self, url: str) -> Path:
        """Write the kubeconfig that the demo's cluster refers to and return its directory."""
        cluster = {
            "apiVersion": "v1", "kind": "Config", "current-context": "it",
            "clusters": [{"name": "it", "cluster": {"server": url}}],
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
            "users": [{"name": "it", "user": {}}],
        }  # fmt: skip
        directory = self.home / "clusters"
        directory.mkdir(exist_ok=True)
        (directory / "sandbox").write_text(json.dumps(cluster))
        return directory
