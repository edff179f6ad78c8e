"""Validate the commits that CI reports for an artifact version."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.errors import InvalidInput
from catalog.validation import Complaints, check_text

MOST_COMMITS: Final = 500
_LONGEST_TITLE: Final = 300


def check_commits(value: Any) -> tuple[list[dict[str, str]], Complaints]:
    """Return the commits, newest first, and any validation errors."""
    if not isinstance(value, Sequence) or isinstance(value, str | bytes):
        return [], {"commits": ["Expected a list of commits."]}
    if len(value) > MOST_COMMITS:
        return [], {
            "commits": [f"Too many commits: {len(value)}. Send only the newest {MOST_COMMITS}."]
        }
    commits: list[dict[str, str]] = []
    for index, commit in enumerate(value):
        try:
            commits.append(_commit(commit))
        except InvalidInput as error:
            return [], {f"commits[{index}]": [error.sentence]}
    return commits, {}


def _commit(value: Any) -> dict[str, str]:
    if not isinstance(value, Mapping) or value.keys() != {"id", "title"}:
        raise InvalidInput.of("commit", "Each commit must be an object with an id and a title.")
    return {
        "id": check_text("id", value["id"], longest=64),
        "title": check_text("title", value["title"], longest=_LONGEST_TITLE),
    }
