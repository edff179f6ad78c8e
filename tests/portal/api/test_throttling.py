import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from common.circuit_breaker import CircuitBreaker
from portal.api import throttling
from portal.api.throttling import AccountThrottle
from tests.support.api_clients import create_api_client

ME = "/api/v1/me/"


@pytest.fixture
def three_a_minute(monkeypatch):
    monkeypatch.setattr(AccountThrottle, "THROTTLE_RATES", {"account": "3/min"})
    monkeypatch.setattr(AccountThrottle, "_breaker", CircuitBreaker())
    monkeypatch.setattr(throttling, "_batches", {})


def test_rate_limit_applies_across_tokens_of_an_account(plain_user, three_a_minute):
    first, second = create_api_client(plain_user), create_api_client(plain_user)
    assert [client.get(ME).status_code for client in (first, second, first, second)] == [
        200,
        200,
        200,
        429,
    ]
    response = first.get(ME)
    assert response.json()["code"] == "throttled"
    assert 1 <= int(response["Retry-After"]) <= 60


def test_accounts_have_separate_rate_limits(plain_user, django_user_model, three_a_minute):
    busy = create_api_client(plain_user)
    for _ in range(4):
        busy.get(ME)
    assert (
        create_api_client(django_user_model.objects.create_user("quiet")).get(ME).status_code == 200
    )


def test_unavailable_cache_allows_requests_and_opens_circuit_breaker(
    plain_user, three_a_minute, monkeypatch, caplog
):
    unavailable = redis.Redis(port=1, socket_connect_timeout=0.2)
    monkeypatch.setattr(AccountThrottle, "_client", unavailable)
    client = create_api_client(plain_user)
    assert [client.get(ME).status_code for _ in range(5)] == [200] * 5
    assert caplog.text.count("throttle_without_cache") == 1


def test_previous_window_weight_decays(three_a_minute):
    throttle = AccountThrottle()
    assert [throttle._is_within_limit("throttle:test", 1000.0) for _ in range(4)] == [True] * 3 + [
        False
    ]
    assert not throttle._is_within_limit("throttle:test", 1020.5), (
        "four requests from the previous window still count"
    )
    assert throttle._is_within_limit("throttle:test", 1070.0)


def test_batched_counting_enforces_rate_across_processes(monkeypatch):
    monkeypatch.setattr(AccountThrottle, "THROTTLE_RATES", {"account": "2000/min"})
    throttle, counter_values = AccountThrottle(), set()
    allowed = 0
    for _ in range(2):  # two processes
        monkeypatch.setattr(throttling, "_batches", {})
        for _ in range(1500):
            allowed += throttle._is_within_limit("throttle:many", 1000.0)
            counter_values.add(int(throttle.connection().get(f"throttle:many:{1000 // 60}")))
    assert 1900 <= allowed <= 2000
    assert len(counter_values) <= 310, "one cache round trip per ten requests"


def test_batch_cache_is_bounded(monkeypatch):
    monkeypatch.setattr(throttling, "MAX_CACHED_BATCHES", 5)
    monkeypatch.setattr(throttling, "_batches", batches := {})
    throttle = AccountThrottle()
    for number in range(12):
        throttle._is_within_limit(f"throttle:{number}", 1000.0)
    assert len(batches) <= 5


def test_concurrent_first_requests_share_one_cache_client(monkeypatch):
    """redis-py closes the connections of an unreferenced client, even during a call."""
    created, create_client = [], redis.Redis.from_url

    def create_client_slowly(*args, **kwargs):
        time.sleep(0.02)
        created.append(create_client(*args, **kwargs))
        return created[-1]

    monkeypatch.setattr(redis.Redis, "from_url", create_client_slowly)
    monkeypatch.setattr(AccountThrottle, "_client", None)
    with ThreadPoolExecutor(4) as threads:
        futures = [threads.submit(AccountThrottle.connection) for _ in range(4)]
    clients = [future.result() for future in futures]
    assert len(created) == 1
    assert {id(client) for client in clients} == {id(created[0])}
