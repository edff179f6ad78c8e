"""Validate the commits that CI reports for an artifact version."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY, validate_authors
from catalog.db.validation import FieldErrors, check_text, raise_if_errors
from catalog.errors import InvalidInput

MAX_COMMITS: Final = 500
MAX_OTHER_COMMITS: Final = 5000
MAX_CHANGED_PATHS: Final = 3000
PEOPLE_FIELDS: Final = ("authors", "committers")
_OPTIONAL_FIELDS: Final = {*PEOPLE_FIELDS, BEFORE_STARTING_COMMIT_KEY, "reverts", "paths"}
_MAX_TITLE_LENGTH: Final = 300


def get_commit_people(commit: Mapping[str, Any]) -> list[dict[str, str]]:
    """Return the authors and committers of a stored commit."""
    return [person for field in PEOPLE_FIELDS for person in commit.get(field, ())]


def validate_commits(
    value: Any, field: str = "commits"
) -> tuple[list[dict[str, Any]], FieldErrors]:
    """Return the commits, newest first, and any validation errors."""
    if not isinstance(value, Sequence) or isinstance(value, str | bytes):
        return [], {field: ["Expected a list of commits."]}
    if len(value) > MAX_COMMITS:
        return [], {field: [f"Too many commits: {len(value)}. Send only the newest {MAX_COMMITS}."]}
    commits: list[dict[str, Any]] = []
    for index, commit in enumerate(value):
        try:
            commits.append(_parse_commit(commit))
        except InvalidInput as error:
            return [], {f"{field}[{index}]": [error.message]}
    return commits, {}


def _parse_commit(value: Any) -> dict[str, Any]:
    if not isinstance(value, Mapping) or value.keys() - _OPTIONAL_FIELDS != {"id", "title"}:
        raise InvalidInput.for_field(
            "commit", "Each commit must be an object with an id and a title."
        )
    commit: dict[str, Any] = {
        "id": check_text("id", value["id"], max_length=64),
        "title": check_text("title", value["title"], max_length=_MAX_TITLE_LENGTH),
    }
    for field in PEOPLE_FIELDS:
        people, errors = validate_authors(value.get(field, []))
        raise_if_errors(errors)
        if people:
            commit[field] = people
    if reverts := value.get("reverts"):
        commit["reverts"] = [check_text("reverts", row, max_length=64) for row in reverts]
    if "paths" in value:
        commit["paths"] = [check_text("paths", row, max_length=500) for row in value["paths"]]
    if value.get(BEFORE_STARTING_COMMIT_KEY):
        commit[BEFORE_STARTING_COMMIT_KEY] = True
    return commit
