"""Helpers for matching a tool's runs to requests."""

import re
from datetime import datetime, timedelta
from typing import Final

MAX_CLOCK_SKEW: Final = timedelta(minutes=5)
"""How far the tool's clock may lag behind Gatehouse's."""
_REQUEST_ID: Final = re.compile(
    r"gatehouse-[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"
)


def get_search_start(since: datetime) -> datetime:
    """Return the earliest time of a run that a call at ``since`` could have started."""
    return since - MAX_CLOCK_SKEW


def has_request_id(text: str) -> bool:
    """Return whether the text contains the ID of any request."""
    return _REQUEST_ID.search(text) is not None


def describe_unidentified_runs(tool: str, noun: str, count: int) -> str:
    """Explain why the outcome of an earlier call is unknown."""
    return f"{tool} has {count} recent {noun} without a request ID. One of them may belong to this request."
