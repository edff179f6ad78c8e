"""The inputs and problems of the code review gate."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from django.db.models import TextChoices

from catalog.models import ArtifactVersion, Project
from common.hooks import Hook
from releases.states import RETRY_HINT


class ReviewProblem(TextChoices):
    """Why a change does not count as reviewed. Messages never name a person."""

    DIRECT_PUSH = "direct_push", "The commit did not come through a merged pull request."
    CONTENT_DIFFERS = "content_differs", "The merged content differs from the pull request."
    NOT_ON_RELEASE_BRANCH = "not_on_release_branch", "The commit has not reached a release branch."
    NOT_APPROVED = "not_approved", "The pull request was merged without approval."
    CHANGED_AFTER_APPROVAL = (
        "changed_after_approval",
        "The pull request changed after its approval.",
    )
    APPROVAL_TIME_UNKNOWN = (
        "approval_time_unknown",
        "The Git provider does not show whether the approval came between the last push and the merge.",
    )
    CHANGES_REQUESTED = "changes_requested", "A reviewer requested changes."
    DISMISSED = "dismissed", "The review was dismissed."
    BOT_REVIEW = "bot_review", "The reviewer is a bot."
    SELF_REVIEW = (
        "self_review",
        "The reviewer is an author or an author's delegate, or has delegated a role to an author.",
    )
    NO_WRITE_ACCESS = "no_write_access", "The reviewer has no write access to the repository."
    UNKNOWN_REVIEWER = "unknown_reviewer", "The reviewer is not linked to an active Gatehouse user."
    NOT_AN_APPROVER = "not_an_approver", "The reviewer may not approve changes in this environment."
    UNKNOWN_AUTHOR = (
        "unknown_author",
        "An author of the pull request is not linked to a Gatehouse user.",
    )
    UNKNOWN_DIRECTOR = "unknown_director", "The person who directed the coding agent is unknown."
    CLAIMED = "claimed", "The version does not come from confirmed CI."
    NOT_CONNECTED = "not_connected", "The version was not built from a connected repository."
    UNCONFIRMED = "unconfirmed", "No second person has confirmed the repository."
    NO_BASE = (
        "no_base",
        "No commit from confirmed CI is known to be deployed here, so there is nothing to compare with.",
    )
    REPORT_ONLY_BASE = (
        "report_only_base",
        "The current version was deployed in report-only mode, so it may include unreviewed commits.",
    )
    NO_COMMITS = (
        "no_commits",
        "The build differs from the deployed one but adds no commit, so it is older or a rebuild.",
    )
    DIVERGED = "diverged", "The branch does not continue from the deployed commit."
    TRUNCATED = "truncated", "The list of commits or files is incomplete."
    PROVIDER_ERROR = (
        "provider_error",
        "The commits or reviews could not be read from the Git provider.",
    )
    PENDING = "pending", "The reviews have not been read yet."


RECORDED_LABELS: Final = {
    ReviewProblem.SELF_REVIEW: (
        "The reviewer wrote or directed the change, or shares a delegation with an author."
    ),
    ReviewProblem.NO_COMMITS: "No new commit explains the changed content.",
}
"""Audit events keep their released wording."""

FAILURES: Final = frozenset({
    ReviewProblem.DIRECT_PUSH, ReviewProblem.CONTENT_DIFFERS, ReviewProblem.NOT_APPROVED,
    ReviewProblem.CHANGED_AFTER_APPROVAL, ReviewProblem.CHANGES_REQUESTED, ReviewProblem.DISMISSED,
    ReviewProblem.BOT_REVIEW, ReviewProblem.SELF_REVIEW, ReviewProblem.NO_WRITE_ACCESS,
    ReviewProblem.UNKNOWN_REVIEWER, ReviewProblem.NOT_AN_APPROVER, ReviewProblem.NOT_ON_RELEASE_BRANCH,
})  # fmt: skip
"""Every other problem is inconclusive."""

MATCH_USERS_HINT: Final = "Match the Git provider's usernames to Gatehouse users."
REPOSITORY_HINT: Final = "Check the project's repositories."
REMEDIES: Final = {
    ReviewProblem.UNKNOWN_REVIEWER: MATCH_USERS_HINT,
    ReviewProblem.UNKNOWN_AUTHOR: MATCH_USERS_HINT,
    ReviewProblem.UNKNOWN_DIRECTOR: "Add that person as an author on the version's page.",
    ReviewProblem.NOT_ON_RELEASE_BRANCH: "Merge it into one, or edit the repository's release branches.",
    ReviewProblem.NOT_CONNECTED: REPOSITORY_HINT,
    ReviewProblem.UNCONFIRMED: REPOSITORY_HINT,
    ReviewProblem.PROVIDER_ERROR: f"{RETRY_HINT} {REPOSITORY_HINT}",
    ReviewProblem.PENDING: "Gatehouse reads them after the request is submitted.",
}


@dataclass
class Merge:
    """One step of a branch from ``previous`` to ``commit``: a pull request or a direct push.

    The field names are stored.

    Attributes:
        commits: the commits that it added to the branch.
        files: the changed paths; None if they are unknown.
        authors: the ``login`` or ``email`` of everyone who opened, wrote, pushed or directed it.
            The author of a suggestion also has ``applied_by``, the login that pushed it.
        reviews: each reviewer's ``login``, the time ``at``, and the ``problem`` that the provider shows.
            ``cause`` replaces the problem with one that version 0.5.0 cannot read.
        has_agent_commit: whether a commit has a coding agent and no person.
        merged_by: the login that merged the pull request.
        pushed_by: the authenticated login behind a direct push, if there is exactly one.
        has_known_pushers: whether ``authors`` includes everyone who pushed content.
        branches: the branches that it is known to have reached; None if they were not read.
    """

    commit: str
    previous: str
    problem: str = ""
    number: int | None = None
    url: str = ""
    commits: list[str] = field(default_factory=list)
    files: list[str] | None = None
    authors: list[dict[str, str]] = field(default_factory=list)
    reviews: list[dict[str, str]] = field(default_factory=list)
    has_agent_commit: bool = False
    merged_by: str = ""
    pushed_by: str = ""
    has_known_pushers: bool = False
    branches: list[str] | None = None


class CommitOrigin(NamedTuple):
    """The people behind a commit, according to the Git provider.

    Attributes:
        writers: the ``login`` or ``email`` of everyone who opened, wrote, pushed or directed the content.
        merged_by: the login that merged it.
    """

    writers: Sequence[Mapping[str, str]]
    merged_by: str = ""


class ReviewedRange(NamedTuple):
    """The merges between a deployed and a requested commit, and what a worker has yet to look up."""

    problem: ReviewProblem | None
    merges: Sequence[Merge] = ()
    lookup: Mapping[str, Any] | None = None
    connection_error: str = ""
    accepts_other_branch: bool = False
    """Whether a review counts only because the repository's release branches are not set."""


ReviewedRangeLoader = Callable[
    [Project, Sequence[tuple[ArtifactVersion, ArtifactVersion | None]]], Iterable[ReviewedRange]
]
REVIEWED_RANGES: Final = Hook[ReviewedRangeLoader]("reviewed ranges")
"""Returns the stored reviews for each pair of a requested and a deployed version."""
