"""What merging has in common on all providers."""

from abc import ABC, abstractmethod
from collections.abc import Iterable
from datetime import timedelta
from enum import Enum
from http import HTTPStatus
from typing import Any, Final

from deployments.executors.gitops.forges import Forge, ForgeRejected, PullRequest
from deployments.executors.port import PermanentError
from deployments.rendering.comparison import printable

_MAX_DETAIL_LENGTH: Final = 300
_DENIED: Final = {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND}


class Obstacle(Enum):
    """What a merge waits for, and who must act."""

    CHECKING = ("the provider to finish checking it", "")
    CHECKS = ("required checks", "If one fails or never starts, someone must fix or rerun it.")
    REVIEW = ("a review", "A reviewer of the repository must approve the pull request.")
    CONFLICT = ("a conflict to be resolved", "Someone with write access must update its branch.")
    BEHIND = ("its branch to be up to date", "Someone with write access must update its branch.")
    DRAFT = ("its draft status to end", "Someone with write access must mark it as ready.")
    PERMISSION = (
        "permission",
        "A repository administrator must allow the token's account to merge, or merge it.",
    )
    METHOD = ("a merge method", "A repository administrator must allow one for the branch.")
    QUEUE = (
        "a person, because Gatehouse neither joins nor skips a merge queue",
        "Someone with write access must merge it.",
    )
    RESTRICTED = (
        "a person, because a ruleset restricts updates and Gatehouse uses no bypass",
        "Someone who may bypass the ruleset must merge it.",
    )
    RULE = (
        "a rule of the repository",
        "Someone with write access must open the pull request and meet the rule.",
    )

    def __init__(self, subject: str, next_step: str) -> None:
        self.subject, self.next_step = subject, next_step


class MergeBlocked(Exception):
    """The pull request cannot be merged now. ``detail`` is text from the provider."""

    def __init__(self, obstacle: Obstacle, detail: str = "") -> None:
        super().__init__(obstacle.name)
        self.obstacle = obstacle
        self.detail = printable(detail, _MAX_DETAIL_LENGTH).rstrip(".")

    def describe(self, pull: PullRequest) -> str:
        detail = f" ({self.detail})" if self.detail else ""
        summary = f"The merge of pull request {pull} waits for {self.obstacle.subject}{detail}."
        return f"{summary} {self.obstacle.next_step}".strip()


class Merger(ABC):
    """Merges into one branch. Its methods also raise ``PermanentError`` or ``TransientError``."""

    outdated_delay = timedelta()
    """How long the provider needs to notice that a pull request is behind its base."""

    def __init__(self, forge: Forge, branch: str) -> None:
        self.forge, self.branch = forge, branch

    @abstractmethod
    def check_repository(self) -> None:
        """Raise ``MergeBlocked`` if the settings prevent every merge by this token."""

    @abstractmethod
    def prepare(self, pull: PullRequest) -> dict[str, Any]:
        """Return the fields of a request that merges exactly ``pull.head``, or raise ``MergeBlocked``."""

    @abstractmethod
    def merge(self, pull: PullRequest, fields: dict[str, Any]) -> None:
        """Merge at once, or raise ``MergeBlocked``. The provider is never left to merge later."""

    def test(self) -> None:
        """Raise ``PermanentError`` if every merge would need a person."""
        try:
            self.check_repository()
        except MergeBlocked as blocked:
            raise PermanentError(
                f"Every merge into branch {self.branch} would wait for {blocked.obstacle.subject}. "
                "Change that in the repository's settings, or turn off merging in the target."
            ) from blocked


def explain_rejection(rejected: ForgeRejected) -> MergeBlocked:
    """Classify a rejected merge by its status. A conflict status means that a branch has just moved."""
    if rejected.status in _DENIED:
        return MergeBlocked(Obstacle.PERMISSION, rejected.detail)
    if rejected.status == HTTPStatus.CONFLICT:
        return MergeBlocked(Obstacle.CHECKING, rejected.detail)
    return MergeBlocked(Obstacle.RULE, rejected.detail)


def list_names(names: Iterable[str]) -> str:
    return ", ".join(sorted(names))
