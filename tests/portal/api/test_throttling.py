import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from common.circuit_breaker import CircuitBreaker
from portal.api import throttling
from portal.api.throttling import AccountThrottle
from tests.support.api_clients import client_of

ME = "/api/v1/me/"


@pytest.fixture
def three_a_minute(monkeypatch):
    monkeypatch.setattr(AccountThrottle, "THROTTLE_RATES", {"account": "3/min"})
    monkeypatch.setattr(AccountThrottle, "_breaker", CircuitBreaker())
    monkeypatch.setattr(throttling, "_batches", {})


def test_an_account_is_held_to_its_rate_over_all_its_tokens(anybody, three_a_minute):
    one, other = client_of(anybody), client_of(anybody)
    assert [client.get(ME).status_code for client in (one, other, one, other)] == [
        200,
        200,
        200,
        429,
    ]
    answer = one.get(ME)
    assert answer.json()["code"] == "throttled"
    assert 1 <= int(answer["Retry-After"]) <= 60


def test_one_account_does_not_use_up_another_ones_rate(anybody, django_user_model, three_a_minute):
    busy = client_of(anybody)
    for _ in range(4):
        busy.get(ME)
    assert client_of(django_user_model.objects.create_user("quiet")).get(ME).status_code == 200


def test_a_lost_cache_lets_everybody_through_and_is_not_asked_again_at_once(
    anybody, three_a_minute, monkeypatch, caplog
):
    away = redis.Redis(port=1, socket_connect_timeout=0.2)
    monkeypatch.setattr(AccountThrottle, "_client", away)
    client = client_of(anybody)
    assert [client.get(ME).status_code for _ in range(5)] == [200] * 5
    assert caplog.text.count("throttle_without_cache") == 1


def test_the_window_before_fades_out(three_a_minute):
    throttle = AccountThrottle()
    assert [throttle._is_within_limit("throttle:test", 1000.0) for _ in range(4)] == [True] * 3 + [
        False
    ]
    assert not throttle._is_within_limit("throttle:test", 1020.5), (
        "four of the window before still count"
    )
    assert throttle._is_within_limit("throttle:test", 1070.0)


def test_a_process_counts_in_lots_and_two_together_keep_to_the_rate(monkeypatch):
    monkeypatch.setattr(AccountThrottle, "THROTTLE_RATES", {"account": "2000/min"})
    throttle, taken = AccountThrottle(), []
    take = AccountThrottle._reserve_batch
    monkeypatch.setattr(
        AccountThrottle, "_reserve_batch", lambda self, *args: taken.append(1) or take(self, *args)
    )
    allowed = 0
    for _ in range(2):  # two processes
        monkeypatch.setattr(throttling, "_batches", {})
        allowed += sum(throttle._is_within_limit("throttle:many", 1000.0) for _ in range(1500))
    assert 1900 <= allowed <= 2000
    assert len(taken) <= 310, "a round trip for every tenth call"


def test_lots_do_not_grow_without_end(monkeypatch):
    monkeypatch.setattr(throttling, "MAX_CACHED_BATCHES", 5)
    monkeypatch.setattr(throttling, "_batches", lots := {})
    throttle = AccountThrottle()
    for number in range(12):
        throttle._is_within_limit(f"throttle:{number}", 1000.0)
    assert len(lots) <= 5


def test_first_calls_at_the_same_moment_share_one_connection_to_the_cache(monkeypatch):
    """redis-py closes the connections of a client that nobody keeps, in the middle of a call."""
    made, make = [], redis.Redis.from_url

    def slowly(*args, **kwargs):
        time.sleep(0.02)
        made.append(make(*args, **kwargs))
        return made[-1]

    monkeypatch.setattr(redis.Redis, "from_url", slowly)
    monkeypatch.setattr(AccountThrottle, "_client", None)
    with ThreadPoolExecutor(4) as threads:
        asked = [threads.submit(AccountThrottle.connection) for _ in range(4)]
    clients = [each.result() for each in asked]
    assert len(made) == 1
    assert {id(each) for each in clients} == {id(made[0])}
