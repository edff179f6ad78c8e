"""Celery's transport, and the startup check of the broker."""

from typing import Any, Final

import redis
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from kombu.transport import redis as kombu_redis
from redis.connection import parse_ssl_verify_flags
from redis.exceptions import AskError, ClusterCrossSlotError, ClusterDownError, RedisError

from portal.runtime.redis_connections import Connection, SSLConnection, get_connection_class

_PROBE_KEYS: Final = ("gatehouse:probe:a", "gatehouse:probe:b")
"""They hash to different slots."""


class _Channel(kombu_redis.Channel):
    connection_class = Connection
    connection_class_ssl = SSLConnection

    def _connparams(self, asynchronous: bool = False) -> dict[str, Any]:  # noqa: FBT001, FBT002 -- kombu's signature
        """Parse the URL's verification flags, which kombu passes on as a string."""
        parameters: dict[str, Any] = super()._connparams(asynchronous)  # type: ignore[misc]  # not in the stubs
        if flags := parameters.get("ssl_exclude_verify_flags"):
            # redis-py has no annotations for this function.
            parameters["ssl_exclude_verify_flags"] = parse_ssl_verify_flags(flags)  # type: ignore[no-untyped-call]
        return parameters


class Transport(kombu_redis.Transport):
    """kombu's Redis transport, which also reconnects after a failover."""

    Channel = _Channel

    def establish_connection(self) -> Any:
        """Fail on a replica. Celery backs off only if connecting fails, not the commands after it."""
        transport: Any = super().establish_connection()
        try:
            transport.channels[-1].client.delete(_PROBE_KEYS[0])
        except RedisError:
            transport.close_connection(transport)
            raise
        return transport


def require_unsharded_broker() -> None:
    """Check that one transaction can use several queues, as Celery's do. An outage passes.

    ``INFO`` would not reveal the shards behind a proxy, as in Azure Managed Redis
    (onyx-dot-app/onyx#14200).

    Raises:
        ImproperlyConfigured: The broker is sharded, or lacks the URL's database.
    """
    url = settings.REDIS_URL
    options = {"socket_timeout": 1, "socket_connect_timeout": 1, "protocol": 2}
    try:
        with (
            redis.Redis.from_url(
                url, connection_class=get_connection_class(url), **options
            ) as client,
            client.pipeline() as transaction,
        ):
            for key in _PROBE_KEYS:
                transaction.llen(key)
            transaction.execute()
    except RedisError as error:
        is_sharded = isinstance(error, AskError | ClusterCrossSlotError | ClusterDownError)
        if is_sharded or "CROSSSLOT" in str(error) or "cluster mode" in str(error):
            raise ImproperlyConfigured(
                "REDIS_URL names a sharded server, which rejects Celery's multi-key commands. Use "
                "Redis or Valkey with cluster mode disabled. ElastiCache Serverless is always "
                "sharded, and Azure Managed Redis needs the clustering policy NoCluster."
            ) from error
        if "DB index is out of range" in str(error):
            raise ImproperlyConfigured(
                "REDIS_URL names a database that the server does not have. Use database 0."
            ) from error
