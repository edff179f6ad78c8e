"""Collect who wrote and who reviewed a pull request."""

import re
from collections.abc import Sequence
from typing import Final

from catalog.artifacts.author_accounts import needs_account
from catalog.artifacts.coding_agents import is_coding_agent
from integrations.git_providers.agent_commits import find_requesters
from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.reviews.reader import PullRequest, Review, ReviewReader
from releases.contents.code_reviews import ReviewProblem

_CO_AUTHOR: Final = re.compile(
    r"^[ \t]*co-authored-by:[^<\n]*<([^>\n]{1,254})>", re.IGNORECASE | re.MULTILINE
)
People = list[dict[str, str]]


def fetch_people(
    reader: ReviewReader, pull: PullRequest, commits: Sequence[ProviderCommit], updates: set[str]
) -> tuple[People, People, bool]:
    """Return ``authors``, ``reviews`` and ``has_agent_commit`` of a ``Merge``.

    Args:
        updates: the commits that add nothing to the pull request. Their authors do not count.
    """
    activity = reader.fetch_activity(pull, commits[0].id)
    by_commit = [
        [*commit.people, *({"email": email} for email in _CO_AUTHOR.findall(commit.message))]
        for commit in commits
        if commit.id not in updates
    ]
    written = {commit.id for commit in commits} - updates
    pushers = [
        push.login
        for push in activity.pushes
        if push.commits & written or not push.commits & updates
    ]
    authors = [{"login": login} for login in (pull.author, *pushers)]
    authors += [author for group in by_commit for author in group]
    if any(map(is_coding_agent, authors)):
        assignees = pull.assignees if is_coding_agent(authors[0]) else ()
        authors += [{"login": login} for login in (*find_requesters(pull.text), *assignees)]
    return (
        list({tuple(author.items()): author for author in authors}.values()),
        _check_reviews(reader, [row for row in activity.reviews if row.at <= pull.merged_at]),
        any(
            any(map(is_coding_agent, group)) and not any(map(needs_account, group))
            for group in by_commit
        ),
    )


def _check_reviews(reader: ReviewReader, reviews: Sequence[Review]) -> People:
    """Return each account's last review. A writer's request for changes ends the approvals before it."""
    latest: dict[str, dict[str, str]] = {}
    objection = None
    for review in sorted(reviews, key=lambda review: review.at)[::-1]:
        if review.login in latest:
            continue
        problem = review.problem
        if review.login.endswith("[bot]") or is_coding_agent({"login": review.login}):
            problem = ReviewProblem.BOT_REVIEW
        elif problem in {None, ReviewProblem.CHANGES_REQUESTED}:
            problem = reader.check_reviewer(review.login) or problem or objection
        if problem == ReviewProblem.CHANGES_REQUESTED:
            objection = problem
        latest[review.login] = {
            "login": review.login,
            "at": review.at.isoformat(),
            "problem": problem or "",
        }
    return list(latest.values())
