"""Decide whether someone other than its author approved every commit of a change. Runs no query."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from itertools import combinations
from typing import Any, NotRequired, TypedDict

from releases.contents.parties import Origin, Party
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
    """Two people are independent of any one author, known or not. A delegate counts as their principal."""
    origins = {commit: row for row in authorship["origins"] for commit in row["commits"]}
    mergers = [party for party in authorship["authors"] if _only_merged(party, origins)]
    authors = [party for party in authorship["authors"] if party not in mergers]
    writers = _find_hidden_writers(authorship)
    decisions = authorship["decisions"]
    people = {row["user"]: {row["user"], *row["principals"]} for row in decisions}
    approvers = [row["user"] for row in decisions if row["is_approval"]]
    has_two = any(first.isdisjoint(second) for first, second in combinations(people.values(), 2))

    # A rollback returns to content that ran there, so its authors may approve it.
    judged = [] if authorship["is_rollback"] else [*authors, *writers, *authorship["skipped"]]
    unreviewed = get_user_ids(party for party in judged if not _is_reviewed(party, origins))
    if has_two:
        unreviewed.difference_update(authorship.get("cross_reviewed", ()))
    impartial = [pk for pk in approvers if people[pk].isdisjoint(unreviewed)]
    has_own_approval = len(impartial) < len(approvers)
    # An author who approved as a delegate does not spoil the absent user's own approval.
    is_met_without_authors = len(impartial) >= max(authorship["required"], 1)
    has_spare = is_met_without_authors or (
        has_two and (len(decisions) > authorship["required"] or authorship["needs_two_people"])
    )
    is_self_approved = (has_own_approval and not has_spare) or any(
        pk in authorship["excluded"] for pk in approvers
    )
    doubts = [doubt.value for doubt in _find_doubts(authorship, origins)] if judged else []

    if is_self_approved or not (approvers or authorship["is_reviewed"]):
        independent = Independence.NO
    elif authorship["is_report_only"] or (doubts and not has_two):
        # In report-only mode, the pipeline deploys whatever it has, whether or not that was reviewed.
        independent = Independence.UNKNOWN
    else:
        independent = Independence.YES
    author_ids = get_user_ids([*authors, *writers, *authorship["skipped"]])
    merger_ids = get_user_ids(mergers).union(authorship.get("mergers", ()))
    result: IndependenceResult = {
        "independent": independent.value,
        "is_self_approved": is_self_approved,
        "is_cross_review": independent == Independence.YES
        and any(people[pk] & get_user_ids(judged) for pk in approvers),
        # An import deploys nothing, and the authors of an image in a cluster cannot be known.
        "doubts": [] if has_two or authorship["is_import"] else doubts,
        "covered_doubts": doubts if has_two and not is_self_approved else [],
        "authors": sorted(author_ids),
        "unmatched": [
            party.get("identity", {}) for party in (*authors, *writers) if is_unknown(party)
        ],
        "merged_by": sorted(merger_ids - author_ids),
    }
    if authorship.get("author_source") and judged:
        result["basis"] = _get_basis(authorship, origins)
    if authorship.get("has_unvouched_model") and judged and not has_two:
        result["rests_on_registry_name"] = True
    if statements := authorship.get("statements"):
        result["statements"] = [(row["author"].get("user"), row["by"][0]) for row in statements]
    return result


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


def _find_hidden_writers(authorship: Authorship) -> list[Party]:
    """Return the people behind the commits of bots, and behind all that the provider showed too late."""
    commits = get_bot_commits(authorship)
    return [
        {**writer, "commits": origin["commits"]}
        for origin in authorship["origins"]
        if _was_unread(authorship) or commits.intersection(origin["commits"])
        for writer in origin["writers"]
    ]


def _only_merged(party: Party, origins: Mapping[str, Origin]) -> bool:
    return "commits" in party and all(
        commit in origins
        and party.get("user")
        in get_user_ids(origins[commit]["merged_by"]) - get_user_ids(origins[commit]["writers"])
        for commit in party["commits"]
    )


def _is_reviewed(party: Party, origins: Mapping[str, Origin]) -> bool:
    """A review is independent only of the authors that were known when it was checked."""
    return (
        "commits" in party
        and "identity" not in party
        and all(commit in origins and origins[commit]["is_reviewed"] for commit in party["commits"])
    )
