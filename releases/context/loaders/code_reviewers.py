"""Decide whose pull request reviews count, by matching authors and reviewers to users."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING

from catalog.access.delegations import Delegations
from catalog.access.involvement import Involvement
from catalog.artifacts.author_accounts import get_identity_keys, needs_account
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import User
from releases.contents.author_credits import AuthorCredit
from releases.contents.code_reviews import Merge, ReviewProblem
from releases.context.loaders.code_reviews import ReviewAccounts, get_merge_authors
from releases.gates import Gate

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def find_accepted_merges(context: "ChangeContext") -> set[str]:
    """Return the commits of the merges that pass every code review gate."""
    gates = [gate for gate in context.gates.definitions if gate.code_review]
    if not gates:
        return set()
    matcher = context.gates.reviewer_matcher
    merges = [merge for _, source in context.gates.code_reviews.ranges for merge in source.merges]
    return {
        merge.commit
        for merge in merges
        if isinstance(matcher.find_reviewers(merge), set)
        or all(matcher.is_allowed_push(merge, gate) for gate in gates)
    }


class ReviewerMatcher:
    """Judges the merges of one change."""

    def __init__(
        self, accounts: ReviewAccounts, credited: Sequence[AuthorCredit], delegations: Delegations
    ) -> None:
        self._accounts, self._approvers = accounts
        self._credited, self._delegations = credited, delegations

    def find_reviewers(self, merge: Merge) -> set[int] | ReviewProblem:
        """Return the IDs of the users whose approval counts, or why there are none."""
        if merge.problem:
            return ReviewProblem(merge.problem)
        authors = get_merge_authors(merge, self._credited)
        results = [self._match_review(review, authors) for review in merge.reviews]
        reviewers = {result.pk for result in results if isinstance(result, User)}
        if not reviewers:
            problems = [result for result in results if isinstance(result, ReviewProblem)]
            return min(
                problems,
                key=lambda row: row != ReviewProblem.UNKNOWN_REVIEWER,
                default=ReviewProblem.NOT_APPROVED,
            )
        # An unknown author could be the reviewer's second account.
        if any(
            needs_account(row) and not self._get_users(row) for row in self._get_writers(authors)
        ):
            return ReviewProblem.UNKNOWN_AUTHOR
        has_person = any(user.is_person for author in authors for user in self._get_users(author))
        if any(map(is_coding_agent, authors)) and not has_person:
            return ReviewProblem.UNKNOWN_DIRECTOR
        return reviewers

    def find_authors(self, merge: Merge) -> set[int]:
        """Return the IDs of the people who opened, wrote, pushed or directed a pull request."""
        return {user.pk for row in merge.authors for user in self._get_users(row) if user.is_person}

    def is_allowed_push(self, merge: Merge, gate: Gate) -> bool:
        """Return whether one of the gate's bots pushed it, and changed only its own paths."""
        login = merge.pushed_by.lower()
        return (
            merge.problem == ReviewProblem.DIRECT_PUSH
            and merge.files is not None
            and any(row.login == login for row in gate.bot_paths)
            and all(any(row.allows(login, file) for row in gate.bot_paths) for file in merge.files)
            and not any(user.is_person for user in self._get_users({"login": login}))
        )

    def _get_writers(self, authors: Sequence[Mapping[str, str]]) -> list[Mapping[str, str]]:
        """An eligible person who applies a suggestion has reviewed it, and replaces its author."""
        appliers = ({"login": author.get("applied_by", "")} for author in authors)
        return [
            applier if any(map(self._is_eligible, self._get_users(applier))) else author
            for author, applier in zip(authors, appliers, strict=True)
        ]

    def _is_eligible(self, user: User) -> bool:
        return (
            user.is_person
            and user.is_active
            and (self._approvers is None or user.pk in self._approvers)
        )

    def _match_review(
        self, review: Mapping[str, str], authors: Sequence[Mapping[str, str]]
    ) -> User | ReviewProblem:
        if review["problem"]:
            return ReviewProblem(review.get("cause") or review["problem"])
        user = next(iter(self._get_users(review)), None)
        if user is None or not user.is_active:
            return ReviewProblem.UNKNOWN_REVIEWER
        if not user.is_person:
            return ReviewProblem.BOT_REVIEW
        at = datetime.fromisoformat(review["at"])
        writers = {
            row.pk: "wrote it"
            for author in self._get_writers(authors)
            for row in self._get_users(author)
        }
        if Involvement(writers, self._delegations, [(pk, at) for pk in writers]).reason(
            user.pk, at
        ):
            return ReviewProblem.SELF_REVIEW
        if not self._is_eligible(user):
            return ReviewProblem.NOT_AN_APPROVER
        return user

    def _get_users(self, person: Mapping[str, str]) -> list[User]:
        return [self._accounts[key] for key in get_identity_keys(person) if key in self._accounts]
