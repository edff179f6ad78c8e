import time

import pytest
from django.core.cache import cache

from common.cache_lock import try_lock
from tests.support.unavailable_cache import make_cache_unavailable


def is_free(key):
    with try_lock(key, 30) as is_locked:
        return is_locked


@pytest.mark.integration
def test_lock_lasts_as_long_as_slow_work():
    with try_lock("slow", 3) as is_locked:
        time.sleep(3.5)
        assert (is_locked, is_free("slow"), is_free("other")) == (True, False, True)
    assert is_free("slow")


def test_lock_of_a_successor_is_not_released():
    with try_lock("expired", 30):
        cache.set("expired", "successor")
    assert not is_free("expired")


def test_work_continues_without_the_cache(settings, monkeypatch):
    make_cache_unavailable(settings, monkeypatch)
    assert is_free("any")
