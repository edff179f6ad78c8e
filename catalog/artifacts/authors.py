"""Validate and normalize the authors that CI reports for an artifact version."""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.db.validation import FieldErrors, check_text
from catalog.errors import InvalidInput

MAX_AUTHORS: Final = 500
_AUTHOR_FIELDS: Final = ("name", "email", "login")
MLFLOW: Final = "mlflow"
"""Key for an author's username in a model registry. Only the registry sync sets it."""
BEFORE_STARTING_COMMIT_KEY: Final = "before_start"
"""Marks an author whose commits all precede the repository's starting commit."""
VOUCHED_KEY: Final = "vouched"
"""Marks an unverified name on a version that has a voucher. It can exclude a user, but needs no account."""
_MAX_FIELD_LENGTH: Final = 254

# Git's author format: Dana Doe <dana@example.com>.
_NAME_AND_EMAIL: Final = re.compile(r"(?P<name>[^<>]*)<\s*(?:mailto:)?(?P<email>[^<>]*?)\s*>\s*")

# Git providers issue private commit addresses that contain the login:
# ID+LOGIN@users.noreply.github.com (GitHub's guide to commit email addresses; only LOGIN before
# 2017) and ID-LOGIN@users.noreply.gitlab.com (GitLab's lib/gitlab/private_commit_email.rb). Gitea and
# Forgejo use LOGIN@noreply.DOMAIN (the setting NO_REPLY_ADDRESS), with or without ID+.
_NOREPLY_EMAIL: Final = re.compile(
    r"(?:\d+\+)?(?P<github>[^@+]+)@(?:users\.noreply\.github|noreply)\..+"
    r"|\d+[+-](?P<other>[^@]+)@users\.noreply\..+"
)


def normalize_author(author: Mapping[str, str]) -> dict[str, str]:
    """Strip whitespace and split "Dana Doe <dana@example.com>" into name and email."""
    normalized = {field: value.strip() for field, value in author.items() if value.strip()}
    for field in ("name", "email"):
        match = _NAME_AND_EMAIL.fullmatch(normalized.get(field, ""))
        if match is None or not match["email"]:
            continue
        normalized.pop(field)
        normalized.setdefault("email", match["email"])
        if name := match["name"].strip(' "\t'):
            normalized.setdefault("name", name)
    return normalized


def parse_noreply_login(email: str) -> str:
    """Return the login in a Git provider's no-reply address, or an empty string."""
    match = _NOREPLY_EMAIL.fullmatch(email.lower())
    return (match["github"] or match["other"]) if match else ""


def has_own_name(author: Mapping[str, str]) -> bool:
    """Return whether the author has the name in Gatehouse's commits. Anyone can use it."""
    return author.get("name") == "Gatehouse"


def is_vouched_name(author: object) -> bool:
    return isinstance(author, Mapping) and VOUCHED_KEY in author


def mark_as_vouched(author: Mapping[str, str]) -> dict[str, str]:
    return {**author, VOUCHED_KEY: "true"}


def without_vouched_mark(author: Mapping[str, str]) -> dict[str, str]:
    return {field: value for field, value in author.items() if field != VOUCHED_KEY}


def validate_authors(value: Any) -> tuple[list[dict[str, str]], FieldErrors]:
    """Return the normalized, deduplicated authors and any validation errors."""
    if not isinstance(value, Sequence) or isinstance(value, str | bytes):
        return [], {"authors": ["Expected a list of authors."]}
    if len(value) > MAX_AUTHORS:
        return [], {"authors": [f"Too many authors: {len(value)}. The limit is {MAX_AUTHORS}."]}
    authors: list[dict[str, str]] = []
    errors: FieldErrors = {}
    for index, author in enumerate(value):
        try:
            authors.append(_parse_author(author))
        except InvalidInput as error:
            errors[f"authors[{index}]"] = [error.message]
    return [entry for index, entry in enumerate(authors) if entry not in authors[:index]], errors


def merge_authors(
    authors: Sequence[Mapping[str, str]], more: Sequence[Mapping[str, str]]
) -> list[Mapping[str, str]]:
    """Return the authors followed by those of ``more`` that are new.

    Raises:
        InvalidInput: there are too many.
    """
    merged = {frozenset(author.items()): author for author in (*authors, *more)}
    if len(merged) > MAX_AUTHORS:
        raise InvalidInput.for_field(
            "authors", f"A version can have at most {MAX_AUTHORS} authors."
        )
    return list(merged.values())


def format_authors(authors: Sequence[Mapping[str, str]]) -> str:
    return ", ".join(
        " ".join(author[field] for field in (*_AUTHOR_FIELDS, "mlflow") if field in author)
        for author in authors
    )


def _parse_author(value: Any) -> dict[str, str]:
    if not isinstance(value, Mapping):
        raise InvalidInput.for_field(
            "author", "Each author must be an object with a name, email or login."
        )
    if unknown := [str(key) for key in value if key not in _AUTHOR_FIELDS]:
        raise InvalidInput.for_field(
            "author", f"Unknown author fields: {', '.join(unknown)}. Use name, email and login."
        )
    author = {
        field: check_text(field, value[field], max_length=_MAX_FIELD_LENGTH)
        for field in _AUTHOR_FIELDS
        if value.get(field) is not None
    }
    author = normalize_author(author)
    if not author:
        raise InvalidInput.for_field("author", "Each author needs a name, email or login.")
    if "email" in author and "@" not in author["email"]:
        raise InvalidInput.for_field("author", f"{author['email']!r} is not a valid email address.")
    return author
