"""Base class for Git provider adapters."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Final
from urllib.parse import urlsplit

from integrations.git_providers.client import RepositoryClient, ResourceNotFound

MAX_COMMITS: Final = 500
"""The same limit as for commits that a pipeline reports."""
MAX_PAGES: Final = 3
"""How many pages of recently updated pull requests are searched per comparison."""


@dataclass(frozen=True)
class ProviderCommit:
    """A commit returned by a Git provider.

    Attributes:
        message: the full commit message.
        committed_at: the timestamp in the provider's format.
        people: the ``email`` and, if the provider knows it, the ``login`` of its author and committer.
        web_author: the author's login, if the provider created and signed the commit.
    """

    id: str
    message: str
    committed_at: str
    parents: tuple[str, ...] = ()
    people: tuple[dict[str, str], ...] = ()
    web_author: str = ""


@dataclass(frozen=True)
class CommitRange:
    """Commits in ``head`` but not ``base``, newest first. ``count`` is the untruncated total."""

    commits: list[ProviderCommit]
    count: int


@dataclass(frozen=True)
class MergedPullRequest:
    """A merged pull request.

    Attributes:
        commits: the SHAs that can represent it after a merge, squash or rebase.
        author: the login of the account that opened it.
    """

    name: str
    title: str
    text: str
    url: str
    commits: frozenset[str]
    author: str = ""


class GitProvider(ABC):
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
    pull_request_term: ClassVar[str] = "pull request"
    reference_prefix: ClassVar[str] = "#"

    @abstractmethod
    def get_api_url(self, url: str) -> str:
        """Return the API URL for a repository's web URL; empty if it is not a repository."""

    @abstractmethod
    def get_headers(self, token: str) -> Mapping[str, str]:
        """Return the request headers, including authentication."""

    @abstractmethod
    def fetch_commit_range(self, client: RepositoryClient, base: str, head: str) -> CommitRange:
        """Return the commits between ``base`` and ``head``.

        Raises:
            ResourceNotFound: one of the commits does not exist.
        """

    @abstractmethod
    def fetch_commit(self, client: RepositoryClient, commit: str) -> Any:
        """Return one commit.

        Raises:
            ResourceNotFound: the commit does not exist.
        """

    @abstractmethod
    def fetch_path_history(
        self, client: RepositoryClient, head: str, path: str, page: int
    ) -> list[str]:
        """Return one page of the IDs of the commits up to ``head`` that changed a path, newest first."""

    @abstractmethod
    def fetch_merged_pull_requests(
        self, client: RepositoryClient, since: str
    ) -> Iterable[MergedPullRequest]:
        """Return merged pull requests updated after ``since``, most recently updated first."""

    def fetch_commit_pull_requests(
        self, client: RepositoryClient, commit: str
    ) -> Iterable[MergedPullRequest]:
        """Return the merged pull requests that contain the commit, if the provider can look them up."""
        return ()

    def fetch_issue(self, client: RepositoryClient, number: int) -> tuple[str, str] | None:
        """Return an issue's title and URL, or None if it does not exist or is hidden."""
        try:
            issue = client.get(f"/issues/{number}")
        except ResourceNotFound:
            return None
        return get_text_field(issue, "title"), get_text_field(issue, "html_url") or get_text_field(
            issue, "web_url"
        )


def split_repository_url(url: str) -> tuple[str, list[str]]:
    """Split a repository URL into its origin and its path segments."""
    parts = urlsplit(url)
    path = parts.path.strip("/").removesuffix(".git")
    return f"{parts.scheme}://{parts.netloc}", [segment for segment in path.split("/") if segment]


def get_text_field(payload: Any, name: str) -> str:
    """Return a string field without NUL characters, which PostgreSQL rejects; else ""."""
    text = payload.get(name) if isinstance(payload, dict) else None
    return text.replace("\0", "") if isinstance(text, str) else ""
