"""The change request and the commit that a pipeline names."""

import re
from typing import Any, Final

_NAME: Final = re.compile(r"(?:CR-)?([0-9]{1,18})", re.IGNORECASE)
_FIRST: Final = re.compile(r"\s*CR-([0-9]{1,18})\b")
_REPOSITORY: Final = re.compile(r"(.+?)(?:/-/|/commits?/[0-9a-f]{40})")
_COMMIT: Final = re.compile(r"/([0-9a-f]{40}|[0-9a-f]{64})(?![^/?#])")


def number_in(named: Any) -> int | None:
    """Return the number of ``CR-12``, ``"12"`` or 12; None if it is none."""
    if isinstance(named, bool) or not isinstance(named, int | str):
        return None
    found = _NAME.fullmatch(str(named).strip())
    return int(found[1]) if found else None


def named_first(message: Any) -> int | None:
    """Return the number of a change request with which a message begins.

    Further on it may only be spoken of: "Mend what CR-12 broke".
    """
    found = _FIRST.match(message) if isinstance(message, str) else None
    return int(found[1]) if found else None


def repository_in(url: Any) -> str:
    """Return the repository of a commit's or GitLab job's page; empty for any other URL."""
    match = _REPOSITORY.match(url) if isinstance(url, str) else None
    return match[1] if match else ""


def commit_in(address: Any) -> str:
    """Return the commit to whose page an address leads; empty if it leads to none."""
    found = _COMMIT.search(address) if isinstance(address, str) else None
    return found[1] if found else ""
