"""Parses numbers and timestamps in JUnit XML attributes."""

import math
import re
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Final

_THOUSANDS: Final = re.compile(r"[1-9][0-9]{0,2}(,[0-9]{3})+(\.[0-9]+)?")
_MIN_VALID_YEAR: Final = 2000
"""Tools without a clock write the year 1, 1970 or 1980."""


def parse_duration_seconds(attributes: Mapping[str, str]) -> float | None:
    """Return the `time` attribute in seconds, or None if it is invalid.

    Surefire writes thousands separators (1,234.567), and some locales a decimal comma (0,25).
    """
    value = attributes.get("time", "").strip()
    if "," in value:
        has_thousands_separator = _THOUSANDS.fullmatch(value)
        value = (
            value.replace(",", "")
            if has_thousands_separator
            else value.replace(".", "").replace(",", ".")
        )
    try:
        seconds = float(value)
    except ValueError:
        return None
    return seconds if 0 <= seconds < math.inf else None


def parse_suite_start(attributes: Mapping[str, str]) -> float | None:
    """Return a suite's start as a Unix timestamp. UTC is the default time zone."""
    try:
        started_at = datetime.fromisoformat(attributes.get("timestamp", "").strip())
    except ValueError:
        return None
    if started_at.year < _MIN_VALID_YEAR:
        return None
    return (started_at if started_at.tzinfo else started_at.replace(tzinfo=UTC)).timestamp()


def count_declared_failures(attributes: Mapping[str, str]) -> int:
    """Return the number of failures and errors that a suite's attributes declare."""
    return sum(
        int(count)
        for name in ("failures", "errors")
        if (count := attributes.get(name, "")).isdecimal() and len(count) < 10  # noqa: PLR2004 -- a plausible count
    )
