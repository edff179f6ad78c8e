"""Find the commits of each author of a change, in the lists that CI reported."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from django.db.models import QuerySet

from catalog.artifacts.author_accounts import (
    find_accounts,
    get_identity_keys,
    is_dependency_bot,
    needs_account,
)
from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
from catalog.artifacts.commits import MAX_COMMITS, get_commit_people
from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.parties import StoredAuthor
from releases.contents.stored_summary import AuthorSource, StoredSummary, get_summary
from releases.models import ChangeRecord, ChangeRequest, CommitLookup
from releases.records.authorship import Accounts, Authorship, identify, is_unknown
from releases.records.independence import get_bot_commits

type Commit = Mapping[str, Any]


@compiled_query("artifact", "commit_list")
def load_versions(ids: list[int]) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(pk__in=ids).order_by("pk")


def load_accounts(authors: Iterable[Mapping[str, str]]) -> Accounts:
    return find_accounts({key for author in authors for key in get_identity_keys(author)})


def list_authors(
    summary: StoredSummary,
    request: ChangeRequest,
    versions: Sequence[ArtifactVersion],
    accounts: Accounts,
) -> list[StoredAuthor]:
    """Return the authors that an evaluation found, and the dependency bots, with their commits."""
    parties = _index_evaluated_authors(summary, request)
    commits = _group_provider_commits(summary)
    own_commits: dict[str, set[str]] = defaultdict(set)
    has_unlisted_commits = set()
    for author, commit, is_first in _iter_authors(summary, request, versions):
        party = _find_party(author, parties, accounts)
        if not party:
            continue
        key = _get_key(party)
        parties.setdefault(key, {}).update(party)
        commits[key].add(commit)
        if is_first:
            own_commits[key].add(commit)
        if not commit:
            has_unlisted_commits.add(key)

    for key, party in parties.items():
        if commits[key] and key not in has_unlisted_commits:
            party["commits"] = sorted(commits[key])
        if party.get("is_bot") or "identity" in party:
            party["own_commits"] = sorted(own_commits[key])
    return list(parties.values())


def _index_evaluated_authors(
    summary: StoredSummary, request: ChangeRequest
) -> dict[str, StoredAuthor]:
    parties = [identify(author, {}) for author in request.unknown_authors or ()]
    parties += [StoredAuthor(user=pk) for pk in summary.authors]
    return {_get_key(party): party for party in parties}


def _find_party(
    author: Mapping[str, str], parties: Mapping[str, StoredAuthor], accounts: Accounts
) -> StoredAuthor | None:
    """Return who the author of a commit is, if that is one of the parties or a dependency bot."""
    party = identify(author, {})
    if not party or _get_key(party) not in parties:
        party = identify(author, accounts)
    is_listed = bool(party) and _get_key(party) in parties
    if is_dependency_bot(author) and not (is_listed and party.get("is_bot")):
        return {"is_bot": True}  # linking its address to a person does not show who used it
    return party if is_listed else None


def _group_provider_commits(summary: StoredSummary) -> defaultdict[str, set[str]]:
    commits = defaultdict(set)
    for user, commit in summary.provider_commits:
        commits[_get_key({"user": user})].add(commit)
    return commits


def list_skipped_authors(
    summary: StoredSummary, versions: Sequence[ArtifactVersion], accounts: Accounts
) -> list[StoredAuthor]:
    """Return those who may have written the history that the change did not list, or did not check."""
    earlier = [
        author
        for version in (versions if summary.has_former_authors else ())
        for author in version.authors
        if BEFORE_STARTING_COMMIT_KEY in author and needs_account(author)
        if identify(author, accounts).get("user") not in summary.authors
    ]
    unnamed: list[StoredAuthor] = [{}] if summary.skips_history else []
    return [*unnamed, *(identify(author, {}) for author in earlier)]


def list_vouched_names(
    summary: StoredSummary, versions: Mapping[int, ArtifactVersion], accounts: Accounts
) -> list[StoredAuthor]:
    """Return the registry's names that the evaluation matched to no account, and that need none."""
    if summary.is_rollback:
        return []
    names = [versions[pk].authors[position] for pk, position in summary.vouched_names]
    parties = [
        identify(name, {})
        for name in names
        if identify(name, accounts).get("user") not in summary.authors
    ]
    return list({_get_key(party): party for party in parties if party}.values())


def list_lookups(
    record: ChangeRecord, authorship: Authorship, versions: Sequence[ArtifactVersion]
) -> Iterator[CommitLookup]:
    """Yield the commits that the provider has not shown, and that could change the result.

    Without a connection, those are the commits of bots and of people who may only have merged.
    """
    if authorship["is_rollback"] or not authorship["decisions"]:
        return
    listed = {
        commit["id"]: (commit, url) for commit, url in iter_commits(record.change_request, versions)
    }
    wanted = get_bot_commits(authorship)
    if authorship.get("author_source") == AuthorSource.UNREAD:
        wanted.update(*(party.get("commits", ()) for party in authorship["authors"]))
    for party in authorship["authors"]:
        ids = party.get("commits", ())
        if not is_unknown(party) and all(
            pk in listed and _may_be_merge(listed[pk][0]) for pk in ids
        ):
            wanted.update(ids)
    wanted.difference_update(*(origin["commits"] for origin in authorship["origins"]))
    # Old history is slow to read, and settles nothing while some of its authors are unknown.
    reads_history = not any(map(is_unknown, authorship["skipped"]))
    for pk in sorted(wanted & listed.keys()):
        if reads_history or BEFORE_STARTING_COMMIT_KEY not in listed[pk][0]:
            yield CommitLookup(record=record, commit=pk, repository=listed[pk][1])


def iter_commits(
    request: ChangeRequest, versions: Iterable[ArtifactVersion]
) -> Iterator[tuple[Commit, str]]:
    """Yield the commits of the versions and of changed Helm values, each with its repository."""
    source, summary = request.values_source, get_summary(request)
    further = set(summary.further_commits if summary else ())
    for version in versions:
        yield from ((commit, version.repository) for commit in get_commits(version))
        outside = version.commit_list.outside_commits if hasattr(version, "commit_list") else ()
        yield from ((commit, version.repository) for commit in outside if commit["id"] in further)
    if source and summary and summary.has_values_commits:
        yield from ((commit, source["repository"]) for commit in source["commits"])


def get_commits(version: ArtifactVersion) -> Sequence[Commit]:
    commit_list = getattr(version, "commit_list", None)
    return commit_list.commits if commit_list else ()


def _may_be_merge(commit: Commit) -> bool:
    committers = [
        row for row in commit.get("committers", ()) if row not in commit.get("authors", ())[:1]
    ]
    return commit["title"].startswith("Merge ") or any(map(needs_account, committers))


def _iter_authors(
    summary: StoredSummary, request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> Iterator[tuple[Mapping[str, str], str, bool]]:
    """Yield each author with a commit's ID, empty if CI listed none, and whether they may be its first."""
    is_complete = summary.commit_count == len(summary.commits)
    added = set(summary.commits)
    for commit, _ in iter_commits(request, versions):
        if not is_complete or commit["id"] in added:
            for position, author in enumerate(get_commit_people(commit)):
                yield author, commit["id"], position == 0
    for version in versions:
        listed = get_commits(version)
        named = {frozenset(row.items()) for commit in listed for row in get_commit_people(commit)}
        has_code = bool(added) and version.artifact.kind not in NON_CUMULATIVE_KINDS
        for author in version.authors:
            if len(listed) == MAX_COMMITS or frozenset(author.items()) not in named:
                is_new = BEFORE_STARTING_COMMIT_KEY not in author and (
                    not is_complete or version.commit in added
                )
                yield author, "", has_code and is_new


def _get_key(party: StoredAuthor) -> str:
    return str(party.get("user") or party.get("identity") or party.get("is_bot"))
