"""An advisory lock for slow work that sweeps send again while it is still running."""

import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from django.core.cache import cache


@contextmanager
def try_lock(key: str, seconds: float) -> Iterator[bool]:
    """Yield whether the lock was taken. It is kept for as long as the block runs.

    The work must stay correct without the lock: everyone gets it while the cache is unavailable.

    Args:
        seconds: how long the lock outlasts a process that is killed.
    """
    token, finished = secrets.token_hex(8), threading.Event()

    def is_held() -> bool:
        return bool(cache.get(key, token) == token)

    def renew() -> None:
        while not finished.wait(seconds / 3) and is_held():
            cache.set(key, token, seconds)

    if not cache.add(key, token, seconds) and not is_held():
        yield False
        return
    renewal = threading.Thread(target=renew, daemon=True)
    renewal.start()
    try:
        yield True
    finally:
        finished.set()
        renewal.join()
        if is_held():
            cache.delete(key)
