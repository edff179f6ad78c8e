"""A cache backend that lets Gatehouse keep working while Redis is unavailable."""

from typing import Any, Final

import structlog
from django.core.cache.backends.locmem import LocMemCache
from django.core.cache.backends.redis import RedisCache, RedisCacheClient
from django.utils.functional import cached_property
from redis.exceptions import RedisError

from common.circuit_breaker import CircuitBreaker
from portal.runtime.redis_connections import get_connection_class

log = structlog.get_logger(__name__)

_breaker: Final = CircuitBreaker()

RATE_LIMIT_PREFIX: Final = "allauth:rl:"
"""The key prefix of sign-in attempt counters (allauth.core.internal.ratelimit)."""


class _ReusingClient(RedisCacheClient):
    """Reuse Redis clients. Django creates one per call, which costs as much as the call itself."""

    def __init__(self, servers: list[str], **options: Any) -> None:
        super().__init__(servers, connection_class=get_connection_class(servers[0]), **options)

    def get_client(self, key: Any = None, *, write: bool = False) -> Any:
        """Return the pool's client, which is thread-safe."""
        pool = self._get_connection_pool(write)  # type: ignore[attr-defined]  # not in the stubs
        if pool not in self._clients:
            self._clients[pool] = super().get_client(key, write=write)
        return self._clients[pool]

    @cached_property
    def _clients(self) -> dict[Any, Any]:
        return {}


class FaultTolerantRedisCache(RedisCache):
    """A Redis cache that treats an outage as a cache miss.

    During an outage, each process counts sign-in attempts in memory. Otherwise either nobody could
    sign in, or an attacker who overloads Redis could guess passwords without limit. Nothing else is
    cached in memory, because other processes could not invalidate it: an ended session would stay
    valid.
    """

    def __init__(self, server: Any, params: dict[str, Any]) -> None:
        super().__init__(server, params)
        self._class = _ReusingClient
        self._local_rate_limits = LocMemCache("tries", {})

    def get(self, key: Any, default: Any = None, version: int | None = None) -> Any:
        """Return the value, or the default on a miss or an outage."""
        return self._call_or_fall_back("get", key, default, version, fallback=default)

    def get_many(self, keys: Any, version: int | None = None) -> dict[Any, Any]:
        values: dict[Any, Any] = self._call_or_fall_back("get_many", keys, version, fallback={})
        return values

    def has_key(self, key: Any, version: int | None = None) -> bool:
        return bool(self._call_or_fall_back("has_key", key, version, fallback=False))

    def set(self, key: Any, value: Any, timeout: Any = 300, version: int | None = None) -> None:
        self._call_or_fall_back("set", key, value, timeout, version, fallback=None)

    def add(self, key: Any, value: Any, timeout: Any = 300, version: int | None = None) -> bool:
        return bool(self._call_or_fall_back("add", key, value, timeout, version, fallback=False))

    def delete(self, key: Any, version: int | None = None) -> bool:
        return bool(self._call_or_fall_back("delete", key, version, fallback=False))

    def _call_or_fall_back(self, method: str, *arguments: Any, fallback: Any) -> Any:
        if not _breaker.is_open:
            try:
                return getattr(super(), method)(*arguments)
            except RedisError:
                _breaker.record_failure()
                log.warning("cache_unavailable")
        if str(arguments[0]).startswith(RATE_LIMIT_PREFIX):
            return getattr(self._local_rate_limits, method)(*arguments)
        return fallback
