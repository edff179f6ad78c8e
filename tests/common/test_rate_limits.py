"""Rate limit responses of Git providers."""

import time

import pytest

from common.rate_limits import get_rate_limit_delay


@pytest.mark.parametrize(
    ("status", "headers", "body", "retry_after", "expected"),
    [
        (200, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "1"}, b"rate limit", 5.0, None),
        (403, {"x-ratelimit-remaining": "7", "x-ratelimit-reset": "1"}, b"Forbidden", None, None),
        (403, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "1"}, b"", 5.0, 5.0),
        (403, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "1"}, b"", None, 1.0),
        (403, {}, b'{"message": "You have exceeded a secondary rate limit."}', None, 60.0),
        (429, {"ratelimit-remaining": "0", "ratelimit-reset": "soon"}, b"", None, 60.0),
    ],
)
def test_wait(status, headers, body, retry_after, expected):
    assert get_rate_limit_delay(status, headers, body, retry_after=retry_after) == expected


@pytest.mark.parametrize("prefix", ["x-ratelimit", "ratelimit"])
def test_an_exhausted_limit_lasts_until_its_reset(prefix):
    reset = int(time.time()) + 1800
    headers = {f"{prefix}-remaining": "0", f"{prefix}-reset": str(reset)}
    wait = get_rate_limit_delay(429, headers, b"", retry_after=None)
    assert reset - time.time() <= wait <= 1800
