"""Decide whether someone other than its author approved every commit of a change. Runs no query."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from itertools import combinations
from typing import Any, NamedTuple, NotRequired, TypedDict

from releases.contents.parties import Origin, StoredAuthor
from releases.contents.stored_summary import AuthorSource
from releases.records.authorship import Authorship, get_user_ids, is_unknown, iter_parties
from releases.states import Independence


class Doubt(StrEnum):
    """Why an approver could be an author."""

    UNKNOWN_AUTHOR = "unknown_author"
    BOT = "bot"
    SKIPPED_HISTORY = "skipped_history"


class IndependenceResult(TypedDict):
    """What reports show.

    Attributes:
        doubts: those that remain.
        covered_doubts: those that two people made up for.
        unmatched: the identities of authors without an account, with ``{}`` for one who has no name.
        basis: the ``AuthorSource`` on which independence rests. Absent without commits, and before 0.7.0.
        statements: each unconfirmed author's account, if any, and the user who named them.
    """

    independent: str
    is_self_approved: bool
    is_cross_review: bool
    doubts: list[str]
    covered_doubts: list[str]
    authors: list[int]
    unmatched: list[dict[str, str]]
    merged_by: list[int]
    basis: NotRequired[str]
    rests_on_registry_name: NotRequired[bool]
    statements: NotRequired[list[tuple[int | None, int]]]


class _Contributors(NamedTuple):
    """The people behind the commits.

    Attributes:
        origins: by commit ID.
        authors: with the people behind bots, and without those who only merged.
        judged: those whom an approver must be independent of.
    """

    origins: Mapping[str, Origin]
    authors: list[StoredAuthor]
    mergers: list[StoredAuthor]
    judged: list[StoredAuthor]


class _Reviewers(NamedTuple):
    """The people who approved or endorsed.

    Attributes:
        acts_for: user ID → the user, and everyone whose delegate they were.
        has_two: whether they are at least two people. A delegate counts as their principal.
    """

    approvers: list[int]
    acts_for: dict[int, set[int]]
    has_two: bool


def build_assessment(authorship: Authorship) -> dict[str, Any]:
    """Return the fields of an ``Assessment``."""
    return {
        "authorship": authorship,
        "result": assess_independence(authorship),
        "identities": [
            party["identity"] for party in iter_parties(authorship) if "identity" in party
        ],
    }


def assess_independence(authorship: Authorship) -> IndependenceResult:
    """Two people are independent of any one author, known or not."""
    contributors = _find_contributors(authorship)
    reviewers = _find_reviewers(authorship)
    is_self_approved = _is_self_approved(authorship, contributors, reviewers)
    doubts, covered_doubts = _split_doubts(authorship, contributors, reviewers)
    independent = _decide(authorship, reviewers, doubts, is_self_approved=is_self_approved)
    is_cross_review = independent == Independence.YES and _has_author(reviewers, contributors)
    author_ids = get_user_ids([*contributors.authors, *authorship["skipped"]])
    merger_ids = get_user_ids(contributors.mergers).union(authorship.get("mergers", ()))
    result: IndependenceResult = {
        "independent": independent.value,
        "is_self_approved": is_self_approved,
        "is_cross_review": is_cross_review,
        # An import deploys nothing, and the authors of an image in a cluster cannot be known.
        "doubts": [] if authorship["is_import"] else doubts,
        "covered_doubts": [] if is_self_approved else covered_doubts,
        "authors": sorted(author_ids),
        "unmatched": [row.get("identity", {}) for row in contributors.authors if is_unknown(row)],
        "merged_by": sorted(merger_ids - author_ids),
    }
    _add_basis(result, authorship, contributors, reviewers)
    return result


def _find_contributors(authorship: Authorship) -> _Contributors:
    origins = {commit: row for row in authorship["origins"] for commit in row["commits"]}
    authors, mergers = [], []
    for party in authorship["authors"]:
        if _only_merged(party, origins):
            mergers.append(party)
        else:
            authors.append(party)
    authors += _find_hidden_writers(authorship)
    if authorship["is_rollback"]:
        # A rollback returns to content that ran there, so its authors may approve it.
        return _Contributors(origins, authors, mergers, judged=[])
    return _Contributors(origins, authors, mergers, judged=[*authors, *authorship["skipped"]])


def _find_reviewers(authorship: Authorship) -> _Reviewers:
    approvers, acts_for = [], {}
    for decision in authorship["decisions"]:
        user = decision["user"]
        acts_for[user] = {user, *decision["principals"]}
        if decision["is_approval"]:
            approvers.append(user)
    pairs = combinations(acts_for.values(), 2)
    return _Reviewers(approvers, acts_for, any(one.isdisjoint(other) for one, other in pairs))


def _is_self_approved(
    authorship: Authorship, contributors: _Contributors, reviewers: _Reviewers
) -> bool:
    """Return whether the change needed the approval of someone who was involved in it."""
    if any(pk in authorship["excluded"] for pk in reviewers.approvers):
        return True
    unreviewed = get_user_ids(
        party for party in contributors.judged if not _is_reviewed(party, contributors.origins)
    )
    if reviewers.has_two:
        unreviewed.difference_update(authorship.get("cross_reviewed", ()))
    impartial = [pk for pk in reviewers.approvers if reviewers.acts_for[pk].isdisjoint(unreviewed)]
    if len(impartial) == len(reviewers.approvers):
        return False
    # An author who approved as a delegate does not spoil the absent user's own approval.
    if len(impartial) >= max(authorship["required"], 1):
        return False
    if not reviewers.has_two:
        return True
    has_spare_decision = len(authorship["decisions"]) > authorship["required"]
    return not (has_spare_decision or authorship["needs_two_people"])


def _split_doubts(
    authorship: Authorship, contributors: _Contributors, reviewers: _Reviewers
) -> tuple[list[str], list[str]]:
    """Return the doubts that remain, and those that a second person makes up for."""
    if not contributors.judged:
        return [], []
    doubts = [doubt.value for doubt in _find_doubts(authorship, contributors.origins)]
    if reviewers.has_two:
        return [], doubts
    return doubts, []


def _decide(
    authorship: Authorship, reviewers: _Reviewers, doubts: list[str], *, is_self_approved: bool
) -> Independence:
    if is_self_approved:
        return Independence.NO
    if not reviewers.approvers and not authorship["is_reviewed"]:
        return Independence.NO
    # In report-only mode, the pipeline deploys whatever it has, whether or not that was reviewed.
    if authorship["is_report_only"] or doubts:
        return Independence.UNKNOWN
    return Independence.YES


def _has_author(reviewers: _Reviewers, contributors: _Contributors) -> bool:
    authors = get_user_ids(contributors.judged)
    return any(reviewers.acts_for[pk] & authors for pk in reviewers.approvers)


def _add_basis(
    result: IndependenceResult,
    authorship: Authorship,
    contributors: _Contributors,
    reviewers: _Reviewers,
) -> None:
    """Add the optional fields, which say how the authors are known."""
    if contributors.judged and authorship.get("author_source"):
        result["basis"] = _get_basis(authorship, contributors.origins)
    if contributors.judged and authorship.get("has_unvouched_model") and not reviewers.has_two:
        result["rests_on_registry_name"] = True
    if statements := authorship.get("statements"):
        result["statements"] = [(row["author"].get("user"), row["by"][0]) for row in statements]


def _get_basis(authorship: Authorship, origins: Mapping[str, Origin]) -> str:
    """The Git provider can show the commits after the deployment."""
    named = [party for party in authorship["authors"] if party]
    commits = {commit for party in named for commit in party.get("commits", [""])}
    is_shown = authorship["author_source"] == AuthorSource.PROVIDER or authorship["is_reviewed"]
    if is_shown or (commits and commits <= origins.keys()):
        return AuthorSource.PROVIDER.value
    return AuthorSource.ADDRESSES.value


def get_bot_commits(authorship: Authorship) -> set[str]:
    """Return the commits under a bot's address, with an empty ID for any that CI did not list."""
    bots = (party for party in authorship["authors"] if party.get("is_bot"))
    return {commit for bot in bots for commit in bot.get("own_commits", [""])}


def _find_doubts(authorship: Authorship, origins: Mapping[str, Origin]) -> Iterator[Doubt]:
    late = _find_hidden_writers(authorship) if _was_unread(authorship) else []
    if any(map(is_unknown, [*authorship["authors"], *late])):
        yield Doubt.UNKNOWN_AUTHOR
    # A passed code review had the provider's authors for every commit since the deployed one.
    if authorship["is_reviewed"]:
        return
    if any(
        commit not in origins or any(map(is_unknown, origins[commit]["writers"]))
        for commit in get_bot_commits(authorship)
    ):
        yield Doubt.BOT
    if any(is_unknown(party) or party.get("is_bot") for party in authorship["skipped"]):
        yield Doubt.SKIPPED_HISTORY


def _was_unread(authorship: Authorship) -> bool:
    return authorship.get("author_source") == AuthorSource.UNREAD


def _find_hidden_writers(authorship: Authorship) -> list[StoredAuthor]:
    """Return the people behind the commits of bots, and behind all that the provider showed too late."""
    commits = get_bot_commits(authorship)
    return [
        {**writer, "commits": origin["commits"]}
        for origin in authorship["origins"]
        if _was_unread(authorship) or commits.intersection(origin["commits"])
        for writer in origin["writers"]
    ]


def _only_merged(party: StoredAuthor, origins: Mapping[str, Origin]) -> bool:
    return "commits" in party and all(
        commit in origins
        and party.get("user")
        in get_user_ids(origins[commit]["merged_by"]) - get_user_ids(origins[commit]["writers"])
        for commit in party["commits"]
    )


def _is_reviewed(party: StoredAuthor, origins: Mapping[str, Origin]) -> bool:
    """A review is independent only of the authors that were known when it was checked."""
    return (
        "commits" in party
        and "identity" not in party
        and all(commit in origins and origins[commit]["is_reviewed"] for commit in party["commits"])
    )
