"""Initialize, start and check the embedded PostgreSQL server."""

import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import quote

import psutil
import psycopg
from psycopg import sql

from devkit.launcher.binaries import find_postgres_binary
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import format_command
from devkit.launcher.unprivileged import PostgresIdentity, postgres_identity

SUPERUSER = "postgres"
ROLES_SQL = Path(__file__).resolve().parent.parent.parent / "audit" / "sql" / "roles.sql"

_STATUS_LINE = 7
"""Zero-based index of LOCK_FILE_LINE_PM_STATUS (see PostgreSQL's miscadmin.h)."""

_BASE_SETTINGS = {
    "listen_addresses": "",
    "unix_socket_permissions": "0700",
    "timezone": "UTC",
    "log_timezone": "UTC",
    "log_checkpoints": "off",
    "shared_buffers": "64MB",
    "max_connections": "150",
    "max_wal_size": "512MB",
    # The page-cost default is for rotating disks.
    "random_page_cost": "1.1",
}
# Test databases need not survive a crash, and these settings make them much faster.
_NON_DURABLE_SETTINGS = {
    "fsync": "off",
    "full_page_writes": "off",
    "synchronous_commit": "off",
    "autovacuum": "off",
    "max_wal_size": "2GB",
}


@dataclass(frozen=True)
class PostgresServer:
    """A PostgreSQL server with a data directory and a socket directory."""

    data: Path
    sockets: Path
    durable: bool = True
    """False in tests, where commits are not flushed to disk."""
    identity: PostgresIdentity = field(default_factory=postgres_identity)

    def initialize(self) -> bool:
        """Create the data directory if needed and return whether it was created.

        Raises:
            StartupError: initdb failed, or the data is from another major version.
        """
        if (self.data / "PG_VERSION").is_file():
            self._check_data_version()
            return False
        # Initialize a temporary directory and rename it, so a killed initdb leaves no partial data.
        temporary = self.data.with_name(f"{self.data.name}.unfinished")
        shutil.rmtree(temporary, ignore_errors=True)
        for directory in (self.data.parent, self.sockets):
            self.identity.create(directory)
        command = [*self.identity.command("initdb"), "-D", str(temporary)]
        command += ["-U", SUPERUSER, "-E", "UTF8", "--locale=C.UTF-8", "--auth=trust"]
        command += [] if self.durable else ["--no-sync"]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode:
            raise StartupError(
                f"PostgreSQL could not create its data directory: {result.stderr.strip()}"
            )
        temporary.rename(self.data)
        return True

    def _check_data_version(self) -> None:
        data_version = (self.data / "PG_VERSION").read_text().strip()
        result = subprocess.run(
            [str(find_postgres_binary("postgres")), "--version"],
            capture_output=True, text=True, check=True,
        )  # fmt: skip
        server_version = result.stdout.split()[-1].split(".")[0]
        if data_version != server_version:
            raise StartupError(
                f"The data in {self.data} was created by PostgreSQL {data_version}, but version "
                f"{server_version} is installed. Dump it with the older version, or delete it:  "
                f"{format_command('reset')}"
            )

    def command(self) -> list[str]:
        """Return the command line that starts the server."""
        settings = _BASE_SETTINGS | ({} if self.durable else _NON_DURABLE_SETTINGS)
        arguments = [*self.identity.command("postgres"), "-D", str(self.data)]
        arguments += ["-k", str(self.sockets)]
        for name, value in settings.items():
            arguments += ["-c", f"{name}={value}"]
        return arguments

    def running_pid(self) -> int | None:
        """Return the PID of this data directory's running postmaster, or None.

        Zombies are ignored: if PID 1 does not reap children, a killed postmaster stays in the
        process table, and PostgreSQL would mistake it for a running server. Unrelated processes
        that reuse the PID are also ignored.
        """
        try:
            pid = int((self.data / "postmaster.pid").read_text().split("\n", 1)[0])
            process = psutil.Process(pid)
            uses_data_directory = str(self.data) in process.cmdline()
        except OSError, ValueError, psutil.Error:
            return None
        return pid if uses_data_directory and process.status() != psutil.STATUS_ZOMBIE else None

    def clear_stale_lock(self) -> None:
        """Remove the lock files of a dead server, which would prevent PostgreSQL from starting."""
        if self.running_pid() is None:
            (self.data / "postmaster.pid").unlink(missing_ok=True)
            (self.sockets / ".s.PGSQL.5432.lock").unlink(missing_ok=True)

    def url(self, user: str, database: str) -> str:
        """Return a connection URL that works for both libpq and Django."""
        return f"postgresql://{user}@{quote(str(self.sockets), safe='')}/{database}"

    @contextmanager
    def superuser(self, database: str = "postgres") -> Iterator[psycopg.Connection]:
        """Yield a superuser connection in autocommit mode."""
        with psycopg.connect(self.url(SUPERUSER, database), autocommit=True) as connection:
            yield connection

    def wait_until_ready(self, seconds: float = 60) -> None:
        """Wait until the server accepts connections, including any crash recovery.

        Raises:
            StartupError: the server was not ready within ``seconds``.
        """
        deadline = time.monotonic() + seconds
        while not self._is_ready():
            if time.monotonic() > deadline:
                raise StartupError(f"PostgreSQL did not start within {seconds:.0f} s.")
            time.sleep(0.02)

    def _is_ready(self) -> bool:
        """Return whether the PID file reports the status "ready", as `pg_ctl` checks it."""
        if self.running_pid() is None:
            return False
        lines = (self.data / "postmaster.pid").read_text().splitlines()
        return len(lines) > _STATUS_LINE and lines[_STATUS_LINE].strip() == "ready"

    def drop(self, database: str) -> None:
        """Drop ``database``, terminating any open connections."""
        with self.superuser() as connection:
            query = sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)")
            connection.execute(query.format(sql.Identifier(database)))

    def prepare(self, database: str) -> bool:
        """Create the roles and ``database`` if needed. Return whether the database is new."""
        with self.superuser() as connection:
            cursor = connection.execute("SELECT 1 FROM pg_database WHERE datname = %s", [database])
            is_new = cursor.fetchone() is None
            if is_new:
                query = sql.SQL("CREATE DATABASE {}").format(sql.Identifier(database))
                connection.execute(query)
        with self.superuser(database) as connection:
            # Without parameters, psycopg can send several statements in one query.
            connection.execute(ROLES_SQL.read_bytes())
            connection.execute(
                sql.SQL("ALTER DATABASE {} OWNER TO gatehouse_owner").format(
                    sql.Identifier(database)
                )
            )
        return is_new
