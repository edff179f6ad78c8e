"""Collect who wrote and who reviewed a pull request."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Final

from catalog.artifacts.author_accounts import needs_account
from catalog.artifacts.coding_agents import is_coding_agent
from integrations.git_providers.agent_commits import find_requesters
from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.reviews.pushes import fetch_first_pushes, fetch_pull_pushes
from integrations.git_providers.reviews.reader import PullRequest, Push, Review, ReviewReader
from integrations.git_providers.reviews.revisions import RevisionComparer
from releases.contents.code_reviews import Merge, ReviewProblem

_CO_AUTHOR: Final = re.compile(
    r"^[ \t]*co-authored-by:[^<\n]*<([^>\n]{1,254})>", re.IGNORECASE | re.MULTILINE
)
People = list[dict[str, str]]


def add_people(
    merge: Merge,
    reader: ReviewReader,
    pull: PullRequest,
    commits: Sequence[ProviderCommit],
    *,
    updates: set[str],
    revisions: RevisionComparer,
) -> None:
    """Set the authors and reviews. The commits in ``updates`` add nothing, so their authors do not count."""
    log, is_complete = fetch_pull_pushes(reader, pull, commits, revisions)
    activity = reader.fetch_activity(pull, commits, log if is_complete else ())
    written, pushes = _remove_updates(
        pull, commits, log if is_complete else [*log, *activity.pushes[::-1]], updates, revisions
    )
    follow_ups = [push for push in pushes if push.at >= pull.opened_at and push not in log[-1:]]
    opened_with = {
        commits[-1].id,
        *(push.after for push in log if push not in follow_ups and push in pushes),
    }
    later = set(takewhile(lambda pk: pk not in opened_with, (row.id for row in commits)))
    earlier_messages = {row.message for row in commits if row.id not in later}
    has_all_pushes = is_complete or activity.has_all_pushes
    by_commit = [
        get_commit_people(
            row,
            ()
            if row.message in earlier_messages
            else _find_appliers(row, follow_ups if has_all_pushes else ()),
        )
        for row in written
    ]
    first_pushes = fetch_first_pushes(reader, pull, commits, log[-1]) if is_complete else []
    pushers = [push.login for push in (*pushes, *first_pushes)]
    authors = [{"login": login} for login in (pull.author, *pushers)]
    authors += [author for group in by_commit for author in group]
    if any(map(is_coding_agent, authors)):
        assignees = pull.assignees if is_coding_agent(authors[0]) else ()
        authors += [{"login": login} for login in (*find_requesters(pull.text), *assignees)]
    merge.authors = list({tuple(author.items()): author for author in authors}.values())
    # A timeline does not show who pushed before the pull request was opened.
    merge.has_known_pushers = is_complete and {"login": ""} not in authors
    merge.has_agent_commit = any(
        any(map(is_coding_agent, group)) and not any(map(needs_account, group))
        for group in by_commit
    )
    reviews = _get_last_reviews(row for row in activity.reviews if row.at <= pull.merged_at)
    merge.reviews = list(
        _check_reviews(reader, (revisions.check_review(row, commits[0].id) for row in reviews))
    )


def get_commit_people(commit: ProviderCommit, appliers: Sequence[str] = ()) -> People:
    """With ``appliers``, the co-authors made a suggestion.

    GitHub and GitLab name them in a trailer ("Incorporating feedback in your pull request";
    ``lib/gitlab/suggestions/commit_message.rb``). GitLab also makes a single one the commit's author
    (``app/services/suggestions/apply_service.rb``).
    """
    people, emails = list(commit.people), _CO_AUTHOR.findall(commit.message)
    co_authors = [{"email": email} for email in emails]
    if not appliers:
        return people + co_authors
    if people[0]["email"] in emails:
        co_authors.append(people.pop(0))
    return people + [row | {"applied_by": login} for row in co_authors for login in appliers]


def _find_appliers(commit: ProviderCommit, pushes: Sequence[Push]) -> list[str]:
    """Return the logins that may have pushed the commit."""
    exact = [push for push in pushes if commit.id in {push.after, *push.commits}]
    return [push.login for push in exact or pushes] or list(filter(None, [commit.web_author]))


def _remove_updates(
    pull: PullRequest,
    commits: Sequence[ProviderCommit],
    pushes: Sequence[Push],
    updates: set[str],
    revisions: RevisionComparer,
) -> tuple[list[ProviderCommit], list[Push]]:
    """Return the commits and pushes that added content. ``pushes`` starts with the newest."""
    written = {row.id: row for row in commits if row.id not in updates}
    content_pushes = []
    for push in pushes:
        # A rebase before the pull request was opened can hide who pushed the original commits.
        if push.login != pull.author and push.at >= pull.opened_at and revisions.is_update(push):
            old = {row.id: row for row in revisions.fetch_commits(push.before)}
            for row in revisions.fetch_commits(push.after):
                if (
                    row.id not in old
                    and written.pop(row.id, None) is not None
                    and not row.parents[1:]
                ):
                    # A rebase replaces the committer. The original commit has the real one.
                    written[row.id] = replace(row, people=row.people[:1])
                    written = old | written
        elif push.commits & written.keys() or not push.commits & updates:
            content_pushes.append(push)
    return list(written.values()), content_pushes


def _get_last_reviews(reviews: Iterable[Review]) -> Iterable[Review]:
    """Return each account's last review, newest first."""
    latest: dict[str, Review] = {}
    for review in sorted(reviews, key=lambda review: review.at)[::-1]:
        latest.setdefault(review.login, review)
    return latest.values()


def _check_reviews(reader: ReviewReader, reviews: Iterable[Review]) -> Iterator[dict[str, str]]:
    """A writer's request for changes ends the approvals before it."""
    objection = None
    for review in reviews:
        problem = review.problem
        if review.login.endswith("[bot]") or is_coding_agent({"login": review.login}):
            problem = ReviewProblem.BOT_REVIEW
        elif problem in {None, ReviewProblem.CHANGES_REQUESTED}:
            problem = reader.check_reviewer(review.login) or problem or objection
        if problem == ReviewProblem.CHANGES_REQUESTED:
            objection = problem
        row = {"login": review.login, "at": review.at.isoformat(), "problem": problem or ""}
        if problem == ReviewProblem.APPROVAL_TIME_UNKNOWN:
            row |= {"problem": ReviewProblem.TRUNCATED, "cause": problem}
        yield row
