"""The circuit breaker opens on a failure and closes after its timeout."""

from common import circuit_breaker
from common.circuit_breaker import CircuitBreaker


def test_a_failure_opens_only_that_breaker():
    failing, healthy = CircuitBreaker(), CircuitBreaker()
    failing.record_failure()
    assert failing.is_open
    assert not healthy.is_open


def test_the_breaker_closes_after_the_timeout(monkeypatch):
    monkeypatch.setattr(circuit_breaker, "RESET_TIMEOUT_SECONDS", 0)
    breaker = CircuitBreaker()
    breaker.record_failure()
    assert not breaker.is_open
