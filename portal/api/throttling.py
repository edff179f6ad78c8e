"""Per-account rate limiting with a sliding window in Valkey, updated in batches."""

import threading
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import redis
import structlog
from django.conf import settings
from redis.exceptions import RedisError
from rest_framework.request import Request
from rest_framework.throttling import SimpleRateThrottle

from common.circuit_breaker import CircuitBreaker
from portal.runtime.redis_connections import get_connection_class

if TYPE_CHECKING:
    from rest_framework.views import APIView  # Avoids a circular import through the settings.

log = structlog.get_logger(__name__)

BATCHES_PER_WINDOW: Final = 200
"""A process reserves this fraction (1/n) of the limit at a time. Unused requests are lost."""
MAX_CACHED_BATCHES: Final = 10_000
"""The maximum number of accounts for which a process caches a batch."""


@dataclass(slots=True)
class _Batch:
    """A batch of requests counted in advance."""

    window: int
    end_count: int
    """The window's request count at the end of this batch."""
    previous_count: int
    remaining: int


_batches: Final[dict[str, _Batch]] = {}


class AccountThrottle(SimpleRateThrottle):
    """Apply the ``account`` rate from ``DEFAULT_THROTTLE_RATES`` to each account.

    The previous window's count decays as the current window advances, which prevents bursts at the
    boundary. If the cache is unavailable, all requests are allowed: the limit guards against
    runaway clients, not attackers.
    """

    scope = "account"
    num_requests: int | None
    duration: int | None
    _client: redis.Redis | None = None
    _client_lock = threading.Lock()
    _breaker = CircuitBreaker()

    def get_cache_key(self, request: Request, view: "APIView") -> str | None:
        """Return the account's key, or None for anonymous users, who can reach no costly endpoint."""
        return f"throttle:{request.user.pk}" if request.user.is_authenticated else None

    def allow_request(self, request: Request, view: "APIView") -> bool:
        """Count the request and return whether it is within the limit."""
        key = self.get_cache_key(request, view)
        if key is None or self.num_requests is None or self._breaker.is_open:
            return True
        try:
            return self._is_within_limit(key, time.time())
        except RedisError:
            self._breaker.record_failure()
            log.warning("throttle_without_cache")
            return True

    def _is_within_limit(self, key: str, now: float) -> bool:
        length = self.duration or 60
        window, elapsed = divmod(now, length)
        self._wait = length - elapsed
        count, previous_count = self._count_request(key, int(window), length)
        return bool(count + previous_count * (1 - elapsed / length) <= (self.num_requests or 0))

    def _count_request(self, key: str, window: int, length: int) -> tuple[int, int]:
        """Return the request counts of the current and previous windows."""
        batch = _batches.get(key)
        if batch is None or batch.window != window or batch.remaining <= 0:
            # Two threads may each reserve a batch. That can overcount, but never undercount.
            batch = self._reserve_batch(key, window, length)
            _batches[key] = batch
        batch.remaining -= 1
        return batch.end_count - batch.remaining, batch.previous_count

    def _reserve_batch(self, key: str, window: int, length: int) -> _Batch:
        """Reserve the account's next batch of requests in one round trip."""
        size = max(1, (self.num_requests or 0) // BATCHES_PER_WINDOW)
        window_key = f"{key}:{window}"
        with self.connection().pipeline(transaction=False) as pipeline:
            pipeline.incrby(window_key, size)
            pipeline.expire(window_key, length * 2)
            pipeline.get(f"{key}:{window - 1}")
            end_count, _, previous_count = pipeline.execute()
        if len(_batches) >= MAX_CACHED_BATCHES:
            _batches.clear()
        return _Batch(
            window,
            end_count=int(end_count),
            previous_count=int(previous_count or 0),
            remaining=size,
        )

    @classmethod
    def connection(cls) -> redis.Redis:
        """Return the process-wide cache client.

        It is created once, because discarding a second client would close connections that threads
        are still using.
        """
        with cls._client_lock:
            if cls._client is None:
                caches: dict[str, Any] = settings.CACHES
                options = caches["default"].get("OPTIONS", {})
                cls._client = redis.Redis.from_url(
                    settings.CACHE_URL,
                    connection_class=get_connection_class(settings.CACHE_URL),
                    **options,
                )
            return cls._client

    def wait(self) -> float:
        """Return the seconds until the window ends."""
        return self._wait
