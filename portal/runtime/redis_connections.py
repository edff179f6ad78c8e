"""Redis connections that treat a failover as a lost connection.

A managed service demotes its primary and points the host name at the new one, but leaves existing
connections open. Only a new connection reaches the new primary.
"""

import re
from typing import Any, Final

import redis
from redis.exceptions import MasterDownError, ReadOnlyError, ResponseError

_FAILOVER_CODES: Final = re.compile(r"\b(UNBLOCKED|READONLY|MASTERDOWN)\b")
"""An aborted transaction or script has the code inside its message."""


class Connection(redis.Connection):
    """Disconnects and raises ``redis.ConnectionError`` if the server has become a replica."""

    def read_response(self, *args: Any, **kwargs: Any) -> Any:
        try:
            return super().read_response(*args, **kwargs)
        except ResponseError as error:
            is_replica = isinstance(error, ReadOnlyError | MasterDownError)
            if not (is_replica or _FAILOVER_CODES.search(str(error))):
                raise
            self.disconnect()  # type: ignore[no-untyped-call]  # not annotated in redis-py
            raise redis.ConnectionError(f"The server is not the primary: {error}") from error


class SSLConnection(Connection, redis.SSLConnection):
    """The same with TLS."""


def get_connection_class(url: str) -> type[Any]:
    """Return the ``connection_class`` option for a URL."""
    classes = {"redis": Connection, "rediss": SSLConnection}
    return classes.get(url.partition("://")[0], redis.UnixDomainSocketConnection)
