"""The authors of a version, as CI tells of them."""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.errors import InvalidInput
from catalog.validation import Complaints, check_text

MOST_AUTHORS: Final = 500
_KNOWN: Final = ("name", "email", "login")
MLFLOW: Final = "mlflow"
"""An author's name in MLflow; only the sync with MLflow says it."""
BEFORE_START: Final = "before_start"
"""Marks an author whose commits all precede the repository's starting commit."""
_LONGEST: Final = 254

# As git writes people: Dana Doe <dana@example.com>.
_IN_BRACKETS: Final = re.compile(r"(?P<name>[^<>]*)<\s*(?:mailto:)?(?P<email>[^<>]*?)\s*>\s*")

# Source hosts hide addresses behind the login: ID+LOGIN@users.noreply.github.com (GitHub's guide on commit
# e-mail addresses; LOGIN alone before 2017), ID-LOGIN@users.noreply.gitlab.com (GitLab's source,
# lib/gitlab/private_commit_email.rb).
_HIDDEN: Final = re.compile(
    r"(?:\d+\+)?(?P<github>[^@+]+)@users\.noreply\.github\..+|\d+[+-](?P<other>[^@]+)@users\.noreply\..+"
)


def cleaned(author: Mapping[str, str]) -> dict[str, str]:
    """Return the author with a bare address, also where it came as "Dana Doe <dana@example.com>"."""
    clean = {part: value.strip() for part, value in author.items() if value.strip()}
    for part in ("name", "email"):
        found = _IN_BRACKETS.fullmatch(clean.get(part, ""))
        if found is None or not found["email"]:
            continue
        clean.pop(part)
        clean.setdefault("email", found["email"])
        if name := found["name"].strip(' "\t'):
            clean.setdefault("name", name)
    return clean


def login_in(email: str) -> str:
    """Return the login behind an address that a source host made up to hide the real one; else nothing."""
    found = _HIDDEN.fullmatch(email.lower())
    return (found["github"] or found["other"]) if found else ""


def check_authors(given: Any) -> tuple[list[dict[str, str]], Complaints]:
    """Return the authors with their known, non-empty members, and what is wrong with them."""
    if not isinstance(given, Sequence) or isinstance(given, str | bytes):
        return [], {"authors": ["This must be a list of authors."]}
    if len(given) > MOST_AUTHORS:
        return [], {"authors": [f"At most {MOST_AUTHORS} authors; these are {len(given)}."]}
    authors: list[dict[str, str]] = []
    complaints: Complaints = {}
    for number, author in enumerate(given):
        try:
            authors.append(_author(author))
        except InvalidInput as error:
            complaints[f"authors[{number}]"] = [error.sentence]
    return [each for number, each in enumerate(authors) if each not in authors[:number]], complaints


def in_words(authors: Sequence[Mapping[str, str]]) -> str:
    """Return the authors in one line."""
    return ", ".join(
        " ".join(author[part] for part in (*_KNOWN, "mlflow") if part in author)
        for author in authors
    )


def _author(given: Any) -> dict[str, str]:
    if not isinstance(given, Mapping):
        raise InvalidInput.of("author", "An author is an object with name, email or login.")
    if unknown := [str(key) for key in given if key not in _KNOWN]:
        raise InvalidInput.of(
            "author", f"{', '.join(unknown)}: an author has name, email and login only."
        )
    author = {
        part: check_text(part, given[part], longest=_LONGEST)
        for part in _KNOWN
        if given.get(part) is not None
    }
    author = cleaned(author)
    if not author:
        raise InvalidInput.of("author", "An author needs a name, an email or a login.")
    if "email" in author and "@" not in author["email"]:
        raise InvalidInput.of("author", f"{author['email']!r} is no e-mail address.")
    return author
