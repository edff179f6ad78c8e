"""Backoff, jitter and Retry-After parsing."""

from datetime import UTC, datetime, timedelta
from email.utils import format_datetime

import pytest

from common.retries import backoff, jitter, parse_retry_after


@pytest.mark.parametrize(
    ("failures", "delay"), [(0, 2.5), (1, 2.5), (2, 5), (4, 20), (5, 30), (100_000, 30)]
)
def test_backoff_doubles_up_to_the_maximum(failures, delay):
    assert backoff(failures, initial=2.5, maximum=30) == delay


def test_jitter_shortens_a_delay_by_up_to_half():
    delays = {jitter(10) for _ in range(100)}
    assert 5 <= min(delays) < max(delays) <= 10


@pytest.mark.parametrize(
    ("header", "delay"),
    [
        ("0", 0),
        ("120", 120),
        ("9" * 400, 999_999_999),
        ("Sun, 06 Nov 1994 08:49:37 GMT", 0),
        ("Sun Nov  6 08:49:37 1994", 0),
        ("Sun, 06 Nov 99999999999999999999 08:49:37 GMT", None),
        ("", None),
        ("-1", None),
        ("1.5", None),
        ("\N{ARABIC-INDIC DIGIT THREE}", None),
        ("soon", None),
    ],
)
def test_retry_after_values(header, delay):
    assert parse_retry_after(header) == delay


def test_retry_after_accepts_a_future_date():
    header = format_datetime(datetime.now(UTC) + timedelta(days=1), usegmt=True)
    assert parse_retry_after(header) == pytest.approx(86_400, rel=0.01)
