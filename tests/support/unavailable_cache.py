"""Simulate an outage of the cache server."""

from django.core.cache import cache
from django.core.cache.backends.locmem import LocMemCache

import portal.runtime.cache
from common.circuit_breaker import CircuitBreaker
from tests.support.closed_port import CLOSED_PORT


def make_cache_unavailable(settings, monkeypatch):
    """Make the cache unreachable and reset this process's fallback state."""
    monkeypatch.setattr(portal.runtime.cache, "_breaker", CircuitBreaker())
    LocMemCache("tries", {}).clear()
    default = settings.CACHES["default"]
    settings.CACHES = {"default": default | {"LOCATION": f"redis://127.0.0.1:{CLOSED_PORT}/0"}}
    cache.set("away", 1)
    assert cache.get("away") is None
