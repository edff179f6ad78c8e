"""What the code review gate needs from a Git provider."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from datetime import datetime
from typing import Any, ClassVar, Final

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import RepositoryClient
from integrations.git_providers.reviews.patches import Patch
from releases.contents.code_reviews import ReviewProblem

MAX_PAGES: Final = 20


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
class ReviewActivity:
    """A pull request's reviews, oldest first, and the logins that are known to have pushed to it."""

    reviews: list[Review]
    pushers: list[str]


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

    def fetch_all(self, path: str, field: str = "") -> list[Any]:
        """Return the items of every page. ``field`` names the list if the response is an object."""
        items: list[Any] = []
        for number in range(1, MAX_PAGES + 1):
            payload = self.client.get(path, **{self.page_parameter: self.page_size}, page=number)
            page = (payload[field] if field else payload) or []
            items += page
            if self.is_last_page(page):
                return items
        raise IncompleteData

    def is_last_page(self, page: list[Any]) -> bool:
        return len(page) < self.page_size
