"""Read one project from a line of a pasted list."""

import re
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import unquote

from django.utils.text import slugify

from integrations.ci_identity.issuers.base import DIGITS_PATTERN, UUID
from portal.configuration.copying.repositories import SHORT_NAME, URL_START, read_repository

MAX_SLUG_LENGTH: Final = 60
"""Leaves room for ``-ci`` in the name of the service account."""

_WORD: Final = re.compile(r"[^\s,;|\"`<>]+")
_CLAIM: Final = re.compile(r"([\w./-]+)=(.+)")
_VERSION: Final = re.compile(r"v?\d+\.\d\S*|(?=\D*\d)(?=\d*[a-f])[\da-f]{7,40}")
# Unicode does not decompose these letters, so slugify() would drop them.
_SLUG_LETTERS: Final = str.maketrans(
    {"æ": "ae", "œ": "oe", "þ": "th"}
    | dict(zip("øłđðħŧŋəɛɔ\u0131._/", "olddhtneeoi---", strict=True))
)


@dataclass
class NewProject:
    """One line of the list.

    Attributes:
        repository: a web URL, ``owner/name`` or empty.
        running_version: the tag or commit that runs today, written as ``running=v1.4.2``.
        ids: the IDs that follow the repository, for its OIDC trust.
        claims: the values written as ``claim=value``.
    """

    line: int
    name: str = ""
    repository: str = ""
    running_version: str = ""
    ids: list[str] = field(default_factory=list)
    claims: dict[str, str] = field(default_factory=dict)

    @property
    def slug(self) -> str:
        return _build_slug(self.name)

    @property
    def account(self) -> str:
        """The username of the project's CI service account."""
        return f"{self.slug}-ci"


def split_words(text: str) -> list[str]:
    """Return the words without the punctuation around them."""
    words = (word.strip("'():*").rstrip(".") for word in _WORD.findall(text))
    return [word for word in words if word.strip("-=\u2013\u2014\u2192")]


def find_repositories(text: str) -> list[str]:
    """Return the URLs or, if there is none, the words of the form ``owner/name``."""
    words = [word for word in split_words(text) if not _CLAIM.fullmatch(word)]
    return list(filter(URL_START.match, words)) or list(filter(SHORT_NAME.fullmatch, words))


def is_claim(cell: str) -> bool:
    """Return whether the cell starts with ``name=value``."""
    return bool(_CLAIM.match(cell))


def read_project(number: int, cells: list[str]) -> tuple[NewProject, list[str]]:
    """Return the project and the unused text.

    The name is the text that matches the repository's name, or else the first text before the repository.

    Raises:
        ValueError: the line is invalid.
    """
    project = NewProject(number)
    before, after = _read_cells(project, cells)
    if not project.repository and before[1:]:
        raise ValueError(
            "Put each project on its own line, and write its repository as a URL or as owner/name."
        )
    _reject_versions(" ".join(before + after))
    default = unquote(project.repository.rpartition("/")[2])
    names = [text for text in before + after if _build_slug(text) == _build_slug(default)]
    names += [
        text for text in before if not (default and (text.isdigit() or SHORT_NAME.fullmatch(text)))
    ]
    project.name = names[0] if names else default
    project.running_version = project.claims.pop("running", "")
    if not project.slug or any(char.isalnum() and not _build_slug(char) for char in project.name):
        raise ValueError("Use a name in Latin letters or digits. You can change it later.")
    if len(project.slug) > MAX_SLUG_LENGTH:
        raise ValueError(f"The name is longer than {MAX_SLUG_LENGTH} characters.")
    return project, [text for text in before + after if text != project.name]


def _read_cells(project: NewProject, cells: list[str]) -> tuple[list[str], list[str]]:
    """Set the repository, IDs and claims. Return the text before the repository and after it."""
    repositories = find_repositories(" ".join(cells))
    if repositories[1:]:
        raise ValueError("There are two repositories. Put each project on its own line.")
    before, after = list[str](), list[str]()
    for cell in cells:
        leading, trailing = list[str](), list[str]()
        for word in split_words(cell):
            is_id = DIGITS_PATTERN.fullmatch(word) or UUID.fullmatch(word)
            if claim := _CLAIM.fullmatch(word):
                project.claims[claim[1]] = claim[2]
            elif word in repositories:
                project.repository = read_repository(word)
            elif project.repository and is_id and not trailing:
                project.ids.append(word)
            else:
                (trailing if project.repository else leading).append(word)
        before.append(" ".join(leading))
        after.append(" ".join(trailing))
    return list(filter(None, before)), list(filter(None, after))


def _reject_versions(text: str) -> None:
    for word in re.split(r"[ @:]", text):
        if _VERSION.fullmatch(word):
            raise ValueError(
                f"{word:.40} looks like a version. If it runs today, write running={word:.40}."
            )


def _build_slug(name: str) -> str:
    return slugify(name.casefold().translate(_SLUG_LETTERS))
