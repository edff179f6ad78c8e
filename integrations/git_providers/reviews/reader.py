"""What the code review gate needs from a Git provider."""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from functools import cache
from typing import Any, ClassVar, Final, NamedTuple
from urllib.parse import quote

from integrations.git_providers.base import GitProvider, ProviderCommit
from integrations.git_providers.client import AccessDenied, RepositoryClient, ResourceNotFound
from integrations.git_providers.reviews.patches import Patch
from releases.contents.code_reviews import ReviewProblem

READ_ERRORS: Final = (ResourceNotFound, LookupError, TypeError, ValueError, AttributeError)
"""Raised for a missing or malformed response."""
MAX_ITEMS: Final = 2000
MAX_FILES: Final = 100
"""How many files of one diff are read, at two requests each."""


class IncompleteData(Exception):
    """The provider does not return all of a list, or it is too long to read."""


@dataclass(frozen=True)
class PullRequest:
    """A merged pull request.

    Attributes:
        merge_commit: the tip of the target branch after the merge; empty if the provider does not name it.
        source_branch: empty if it is in a fork.
    """

    number: int
    url: str
    text: str
    author: str
    assignees: list[str]
    head: str
    merge_commit: str
    merged_at: datetime
    opened_at: datetime
    source_branch: str
    target_branch: str
    merged_by: str


class Revision(NamedTuple):
    """A state of a pull request. ``base`` is its merge base, if the provider recorded it."""

    head: str
    base: str = ""


@dataclass(frozen=True)
class Review:
    """An approval, unless it has a problem. Comments are left out.

    Attributes:
        approved: the earlier revisions that it applies to. Their diffs must equal the final one.
        possibly_approved: further ones, if its exact time is unknown.
    """

    login: str
    at: datetime
    problem: ReviewProblem | None = None
    approved: Sequence[Revision] = ()
    possibly_approved: Sequence[Revision] = ()


@dataclass(frozen=True)
class Push:
    """A push by an authenticated account. A field is empty if it is unknown.

    Attributes:
        before: the old head; empty for a new branch.
    """

    login: str
    at: datetime
    before: str = ""
    after: str = ""
    branch: str = ""
    commits: frozenset[str] = frozenset()


@dataclass(frozen=True)
class ReviewActivity:
    """A pull request's reviews, and the pushes that its timeline shows."""

    reviews: list[Review]
    pushes: list[Push]
    has_all_pushes: bool


class ReviewReader(ABC):
    """Reads one repository. It caches responses, so use it for one lookup only."""

    provider: ClassVar[GitProvider]
    access_hint: ClassVar[str]
    branches_path: ClassVar[str] = "/branches"
    page_parameter: ClassVar[str] = "per_page"
    page_size: ClassVar[int] = 100

    def __init__(self, client: RepositoryClient) -> None:
        self.client = client
        self.get_once = cache(client.get)
        self.fetch_range = cache(
            lambda base, head: self.provider.fetch_commit_range(client, base, head)
        )

    @abstractmethod
    def fetch_pull_requests(self, commit: str) -> list[PullRequest]:
        """Return the merged pull requests of this repository that the provider associates with a commit."""

    @abstractmethod
    def fetch_commits(self, pull: PullRequest) -> list[ProviderCommit]:
        """Return the commits that were merged, starting with the head."""

    @abstractmethod
    def fetch_activity(
        self, pull: PullRequest, commits: Sequence[ProviderCommit], log: Sequence[Push]
    ) -> ReviewActivity:
        """``log`` has all pushes to the source branch, newest first, or none."""

    @abstractmethod
    def fetch_commit(self, commit: str) -> ProviderCommit:
        """Return one commit, or raise ResourceNotFound."""

    @abstractmethod
    def _fetch_push_log(self, branch: str) -> Iterator[Push]:
        """Yield pushes, newest first. Those to other branches may be left out."""

    @abstractmethod
    def fetch_range_patch(self, base: str, head: str) -> Patch:
        """Return the diff against an ancestor."""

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

    @abstractmethod
    def _probe_access(self) -> None:
        """Call the endpoint that needs the most permissions."""

    def can_read_reviews(self) -> bool:
        try:
            if self.client.has_token:
                with suppress(*READ_ERRORS):
                    self._probe_access()
        except AccessDenied:
            return False
        return self.client.has_token

    def fetch_pushes(self, branch: str = "") -> Iterator[Push]:
        """Yield the pushes to one or all branches, newest first, as far as the provider shows them."""
        with suppress(ResourceNotFound, AccessDenied, IncompleteData):
            yield from (row for row in self._fetch_push_log(branch) if branch in {"", row.branch})

    def fetch_merged_by(self, pull: PullRequest) -> str:
        return pull.merged_by

    def fetch_branch_head(self, branch: str) -> str:
        """Return "" for a missing branch. A comparison by name could pick a tag with the same name."""
        try:
            commit = self.get_once(f"{self.branches_path}/{quote(branch, safe='')}")["commit"]
        except ResourceNotFound:
            return ""
        return str(commit.get("sha") or commit["id"])

    def fetch_all(self, path: str, field: str = "", page_size: int = 0) -> list[Any]:
        """Return the items of every page. ``field`` names the list if the response is an object."""
        items: list[Any] = []
        for page in self.fetch_pages(path, field, page_size):
            items += page
            if self.is_last_page(page, page_size or self.page_size):
                break
        return items

    def fetch_pages(
        self, path: str, field: str = "", page_size: int = 0, **params: str
    ) -> Iterator[list[Any]]:
        """Yield pages until the caller stops."""
        size = page_size or self.page_size
        for number in range(1, MAX_ITEMS // size + 1):
            payload = self.get_once(path, **params, **{self.page_parameter: size}, page=number)
            yield (payload[field] if field else payload) or []
        raise IncompleteData

    def is_last_page(self, page: list[Any], size: int) -> bool:
        return len(page) < size
