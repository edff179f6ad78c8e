"""What the code review gate needs from a Git provider."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, ClassVar, Final

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.reviews.patches import Patch
from releases.contents.code_reviews import ReviewProblem

MAX_ITEMS: Final = 2000


class IncompleteData(Exception):
    """The provider does not return all of a list, or it is too long to read."""


@dataclass(frozen=True)
class PullRequest:
    """A merged pull request.

    Attributes:
        merge_commit: the tip of the target branch after the merge; empty if the provider does not name it.
    """

    number: int
    url: str
    text: str
    author: str
    assignees: list[str]
    head: str
    merge_commit: str
    merged_at: datetime


@dataclass(frozen=True)
class Review:
    """An approval, unless it has a problem. Comments are left out."""

    login: str
    at: datetime
    problem: ReviewProblem | None = None


@dataclass(frozen=True)
class Push:
    """A push to a pull request. A field is empty if it is unknown."""

    login: str
    commits: frozenset[str] = frozenset()


@dataclass(frozen=True)
class ReviewActivity:
    """A pull request's reviews, oldest first, and its known pushes."""

    reviews: list[Review]
    pushes: list[Push]


class ReviewReader(ABC):
    """Reads one repository. A malformed response raises LookupError, TypeError or ValueError."""

    page_parameter: ClassVar[str] = "per_page"
    page_size: ClassVar[int] = 100

    def __init__(self, client: RepositoryClient) -> None:
        self.client = client

    @abstractmethod
    def fetch_pull_requests(self, commit: str) -> list[PullRequest]:
        """Return the merged pull requests of this repository that the provider associates with a commit."""

    @abstractmethod
    def fetch_commits(self, pull: PullRequest) -> list[ProviderCommit]:
        """Return the commits that were merged, starting with the head."""

    @abstractmethod
    def fetch_activity(self, pull: PullRequest, head: str) -> ReviewActivity:
        """Return the reviews, each compared with the final content."""

    @abstractmethod
    def check_reviewer(self, login: str) -> ReviewProblem | None:
        """Return why the account's reviews do not count."""

    @abstractmethod
    def fetch_pull_patch(self, pull: PullRequest) -> Patch:
        """Return the diff that reviewers see."""

    @abstractmethod
    def fetch_commit_patch(self, commit: str) -> Patch:
        """Return the diff against the first parent."""

    @abstractmethod
    def fetch_blob_id(self, commit: str, path: str) -> str:
        """Return the hash of a file, or raise ResourceNotFound."""

    @abstractmethod
    def fetch_file(self, commit: str, path: str) -> bytes:
        """Return the content of a file."""

    def fetch_all(self, path: str, field: str = "", page_size: int = 0) -> list[Any]:
        """Return the items of every page. ``field`` names the list if the response is an object."""
        items: list[Any] = []
        for page in self.fetch_pages(path, field, page_size):
            items += page
            if self.is_last_page(page, page_size or self.page_size):
                break
        return items

    def fetch_pages(self, path: str, field: str = "", page_size: int = 0) -> Iterator[list[Any]]:
        """Yield pages until the caller stops."""
        size = page_size or self.page_size
        for number in range(1, MAX_ITEMS // size + 1):
            payload = self.client.get(path, **{self.page_parameter: size}, page=number)
            yield (payload[field] if field else payload) or []
        raise IncompleteData

    def is_last_page(self, page: list[Any], size: int) -> bool:
        return len(page) < size
