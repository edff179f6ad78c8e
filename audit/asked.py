"""Summarize an audit log query for recording, without any free text that the user entered."""

import re
from collections.abc import Mapping
from typing import Any, Final

_PLAIN: Final = (
    *("project", "environment", "type", "person", "stream", "token", "outcome", "seal", "event"),
)
_TIMES: Final = ("since", "until")
_TOKEN: Final = re.compile(r"[A-Za-z0-9._:/-]{1,200}")


def asked_of(wanted: Mapping[str, Any]) -> dict[str, str]:
    """Return the filters in use by name, replacing values that are not plain identifiers.

    Args:
        wanted: Cleaned filter values. Search terms are ignored.
    """
    summary = {name: _plain(str(wanted[name])) for name in _PLAIN if wanted.get(name)}
    return summary | {
        name: f"{wanted[name]:%Y-%m-%dT%H:%M:%SZ}" for name in _TIMES if wanted.get(name)
    }


def in_words(summary: Mapping[str, str], *, has_words: bool) -> str:
    """Format the filters as a phrase for an event description."""
    parts = [f"{name} {value}" for name, value in summary.items()]
    if has_words:
        parts.append("with search terms")
    return ", ".join(parts) or "all events visible to the account"


def _plain(value: str) -> str:
    return value if _TOKEN.fullmatch(value) else "(invalid value)"
