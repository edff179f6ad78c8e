"""Connect to PostgreSQL directly, through a connection pooler, or to the writable one of several hosts.

A direct connection gets its session settings, such as timeouts, as startup options. A pooler
rejects or drops those, and ``SET`` does not outlive a transaction there, so audit/sql/roles.sql
gives the roles the same settings. This module does not import Django.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from typing import Any, Final

import psycopg
from psycopg.adapt import Dumper, PyFormat
from psycopg.conninfo import conninfo_to_dict
from psycopg.types.numeric import Int4, Int4Dumper, IntDumper

_DEFAULTS: Final = {
    "connect_timeout": 5,
    # Detect a server that vanished without closing its connections, as in a failover.
    "keepalives_idle": 15,
    "keepalives_interval": 5,
    "keepalives_count": 3,
    "tcp_user_timeout": 30_000,
}
_MAX_PREPARED_STATEMENTS: Final = 500
"""More than a process uses. With psycopg's default of 100, frequent statements displace each other."""
_MIN_INTEGER, _MAX_INTEGER = -(2**31), 2**31 - 1
_OPTIONS_ERRORS: Final = ("unsupported startup parameter", "support command-line options")
"""How PgBouncer and RDS Proxy (psycopg/psycopg2#1577) reject startup options."""
_rejects_options: set[tuple[str, str]] = set()
"""The hosts and ports of poolers that rejected startup options."""


class _IntegerDumper(IntDumper):
    """Sends small numbers as ``integer`` too.

    psycopg prepares a statement again for each combination of parameter types, and IDs lie on both
    sides of the limit of ``smallint``. This is the text format, which psycopg also uses for lists.
    """

    _integer_dumper = Int4Dumper(Int4)

    def upgrade(self, obj: int, format: PyFormat) -> Dumper:  # noqa: A002 -- psycopg's signature
        if _MIN_INTEGER <= obj <= _MAX_INTEGER:
            return self._integer_dumper
        return super().upgrade(obj, format)


class Connection(psycopg.Connection[tuple[Any, ...]]):
    """A connection that knows whether it goes through a pooler."""

    is_pooled = False

    @cached_property
    def _statement_cursors(self) -> dict[bytes, psycopg.RawCursor[tuple[Any, ...]]]:
        return {}

    def get_statement_cursor(self, sql: bytes) -> psycopg.RawCursor[tuple[Any, ...]]:
        """Return the cursor for a statement. A cursor that repeats its statement reuses its adapters."""
        cursors = self._statement_cursors
        if sql not in cursors:
            if len(cursors) >= _MAX_PREPARED_STATEMENTS:
                cursors.clear()
            cursors[sql] = psycopg.RawCursor(self)
            cursors[sql].adapters.register_dumper(int, _IntegerDumper)
        return cursors[sql]

    @contextmanager
    def hide_prepared_statements(self) -> Iterator[None]:
        """Give psycopg an empty list to discard. No public option keeps it from doing so."""
        prepared = self._prepared
        self._prepared = type(prepared)()
        self.prepare_threshold = None
        try:
            yield
        finally:
            self._prepared = prepared


def add_defaults(parameters: dict[str, Any]) -> dict[str, Any]:
    """Complete libpq parameters. Of several hosts, the writable one is chosen by default."""
    hosts = f"{parameters.get('host', '')}{parameters.get('hostaddr', '')}"
    writable = {"target_session_attrs": "read-write"} if "," in hosts else {}
    return {**_DEFAULTS, **writable, **parameters}


def connect(url: str = "", *, fallback_password: str = "", **parameters: Any) -> Connection:
    """Open a connection. Takes the arguments of ``psycopg.connect``.

    ``fallback_password`` is tried if the server rejects the password, as during a rotation.

    Raises:
        psycopg.Error: The connection failed.
    """
    parameters = add_defaults({**conninfo_to_dict(url), **parameters})
    try:
        connection = _open(parameters)
    except psycopg.OperationalError as error:
        if not fallback_password or "authentication failed" not in str(error):
            raise
        connection = _open({**parameters, "password": fallback_password})
    try:
        # A pooler announces a process ID of its own, because the server process can change.
        row = connection.execute("SELECT pg_backend_pid()", prepare=False).fetchone()
        connection.rollback()
    except BaseException:  # close the connection on shutdown too
        connection.close()
        raise
    if row != (connection.info.backend_pid,):
        connection.is_pooled = True
        connection.prepare_threshold = None
    connection.prepared_max = _MAX_PREPARED_STATEMENTS
    return connection


def _open(parameters: dict[str, Any]) -> Connection:
    server = (str(parameters.get("host")), str(parameters.get("port")))
    if server not in _rejects_options:
        try:
            return Connection.connect(**parameters)
        except psycopg.OperationalError as error:
            if not any(message in str(error) for message in _OPTIONS_ERRORS):
                raise
            _rejects_options.add(server)
    parameters.pop("options", None)
    return Connection.connect(**parameters)
