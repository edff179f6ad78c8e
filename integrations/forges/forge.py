"""Base class for Git provider adapters."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Final
from urllib.parse import urlsplit

from integrations.forges.calls import Calls, Missing

MOST_COMMITS: Final = 500
"""The same limit as for commits that a pipeline reports."""
MOST_PAGES: Final = 3
"""How many pages of recently updated pull requests are searched per comparison."""


@dataclass(frozen=True)
class Change:
    """A commit returned by a Git provider.

    Attributes:
        message: the full commit message.
        committed_at: the timestamp in the provider's format.
    """

    id: str
    text: str
    at: str


@dataclass(frozen=True)
class Span:
    """Commits in ``head`` but not ``base``, newest first. ``count`` is the untruncated total."""

    changes: list[Change]
    count: int


@dataclass(frozen=True)
class Merged:
    """A merged pull request.

    Attributes:
        commits: the SHAs that can represent it after a merge, squash or rebase.
    """

    name: str
    title: str
    text: str
    url: str
    commits: frozenset[str]


class Forge(ABC):
    """Adapts one Git provider's API.

    Attributes:
        name: the key used in the API and the database.
        title: the display name.
        hosts: host name fragments that identify the provider.
        pull_request_term: the provider's name for a pull request.
        reference_prefix: the character before a pull request's number.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    hosts: ClassVar[tuple[str, ...]]
    merges: ClassVar[str] = "pull request"
    sign: ClassVar[str] = "#"

    @abstractmethod
    def home(self, url: str) -> str:
        """Return the API URL for a repository's web URL; empty if it is not a repository."""

    @abstractmethod
    def headers(self, token: str) -> Mapping[str, str]:
        """Return the request headers, including authentication."""

    @abstractmethod
    def span(self, client: Calls, base: str, head: str) -> Span:
        """Return the commits between ``base`` and ``head``.

        Raises:
            ResourceNotFound: one of the commits does not exist.
        """

    @abstractmethod
    def commit(self, client: Calls, commit: str) -> Any:
        """Return one commit.

        Raises:
            ResourceNotFound: the commit does not exist.
        """

    @abstractmethod
    def merged(self, client: Calls, since: str) -> Iterable[Merged]:
        """Return merged pull requests updated after ``since``, most recently updated first."""

    def ticket(self, client: Calls, number: int) -> tuple[str, str] | None:
        """Return an issue's title and URL, or None if it does not exist or is hidden."""
        try:
            issue = client.get(f"/issues/{number}")
        except Missing:
            return None
        return text_of(issue, "title"), text_of(issue, "html_url") or text_of(issue, "web_url")


def parts_of(url: str) -> tuple[str, list[str]]:
    """Split a repository URL into its origin and its path segments."""
    parts = urlsplit(url)
    path = parts.path.strip("/").removesuffix(".git")
    return f"{parts.scheme}://{parts.netloc}", [segment for segment in path.split("/") if segment]


def text_of(payload: Any, name: str) -> str:
    """Return a string field without NUL characters, which PostgreSQL rejects; else ""."""
    text = payload.get(name) if isinstance(payload, dict) else None
    return text.replace("\0", "") if isinstance(text, str) else ""
