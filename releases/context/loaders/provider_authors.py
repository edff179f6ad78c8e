"""Who wrote and pushed a change's commits, according to the Git provider (docs/adr/0054)."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from catalog.artifacts.author_accounts import (
    IDENTITY_KINDS,
    IdentityKey,
    find_accounts,
    find_identity_claims,
    get_identity_keys,
    needs_account,
)
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import User
from releases.contents.author_credits import Part
from releases.contents.code_reviews import Merge, ReviewProblem
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.own_commits import find_own_commits
from releases.contents.source_ranges import (
    MERGED_RANGES,
    MergedRange,
    SourceRange,
    affects_artifact,
)
from releases.context.loaders.code_reviewers import find_accepted_merges
from releases.context.loaders.source_ranges import find_source_ranges
from releases.models import ChangeKind

if TYPE_CHECKING:
    from releases.context.change import ChangeContext

LOOKUP_TIMEOUT: Final = timedelta(minutes=2)
"""How long a request stays in checking for the Git provider's first answer."""
_UNREAD: Final = {ReviewProblem.PENDING, ReviewProblem.PROVIDER_ERROR}


class Writer(NamedTuple):
    """An account that wrote or pushed a part of a merge."""

    user: User
    part: Part
    merge: Merge


class _Selected(NamedTuple):
    source: SourceRange
    answer: MergedRange
    merge: Merge


@dataclass
class ProviderAuthors:
    """What the project's repositories add to the authors that CI reported.

    Attributes:
        gaps: why an author may be missing → the author's identity, or ``{}`` without a name.
        merges: those that count, from confirmed repositories.
        read_parts: the parts whose commits a confirmed repository has shown.
        is_unread: whether a connected repository has not shown a range.
        rests_on_addresses: whether any range lacks a confirmed repository's answer.
        waits_until: when the request stops waiting for that answer.
    """

    writers: list[Writer] = field(default_factory=list)
    gaps: dict[str, dict[str, str]] = field(default_factory=dict)
    merges: list[Merge] = field(default_factory=list)
    accounts: Mapping[IdentityKey, User] = field(default_factory=dict)
    read_parts: set[Part] = field(default_factory=set)
    lookups: list[Mapping[str, Any]] = field(default_factory=list)
    is_unread: bool = False
    rests_on_addresses: bool = True
    waits_until: datetime | None = None

    @property
    def known(self) -> dict[int, str]:
        """User ID → description of the contribution."""
        return {row.user.pk: _describe_work(row.merge) for row in reversed(self.writers)}

    @property
    def mergers(self) -> list[User]:
        logins = [{"login": merge.merged_by} for merge in self.merges]
        return [user for login in logins for user in _get_users(login, self.accounts)]

    @property
    def pull_request_commits(self) -> set[str]:
        """The commits that merging added. The authors of their content are among the ``writers``."""
        merges = [row for row in self.merges if row.number and row.has_known_pushers]
        return {commit for row in merges if not row.problem for commit in row.commits}


def load_provider_authors(context: "ChangeContext") -> ProviderAuthors:
    """Run no query for a project without a repository."""
    result = ProviderAuthors()
    if not _reads_repositories(context) or not (ranges := find_source_ranges(context)):
        return result
    answers = list(zip(ranges, MERGED_RANGES.load()(context.project, ranges), strict=True))
    selected = _select_merges(context, answers)
    result.merges = [merge for _, answer, merge in selected if answer.is_confirmed]
    _add_writers(result, context, selected)
    _add_progress(result, context, answers)
    if context.restored:  # its content ran here before
        result.gaps.clear()
    return result


def _reads_repositories(context: "ChangeContext") -> bool:
    request, effective = context.change_request, context.effective.policy
    if not context.has_repository or request.imported or request.is_report_only:
        return False
    has_rules = any(policy and policy.has_approval_rules for policy in (effective, context.policy))
    return has_rules and not context.people.has_earlier_rules


def _select_merges(
    context: "ChangeContext", answers: Sequence[tuple[SourceRange, MergedRange]]
) -> list[_Selected]:
    """The source paths decide, unless no commit inside them explains a part's change."""
    own_commits = find_own_commits(context.listed_commits)
    merges = [_Selected(source, answer, row) for source, answer in answers for row in answer.merges]
    merges = [row for row in merges if not _is_own(row.merge, own_commits)]
    inside = [row for row in merges if _is_inside(context, row.source, row.merge)]
    unexplained = {row.part for row in context.outside_commits}
    unexplained.update(
        row.artifact_id for row in context.changed if row.artifact.kind not in NON_CUMULATIVE_KINDS
    )
    unexplained.difference_update(row.source.part for row in inside)
    return inside + [row for row in merges if row.source.part in unexplained]


def _is_own(merge: Merge, own_commits: Collection[str]) -> bool:
    """Return whether a GitOps deployment made it, and no second account added to its pull request."""
    logins = {person["login"] for person in merge.authors if person.get("login")}
    is_pushed = merge.commit in own_commits and not merge.number
    is_merged = not {merge.commit, *merge.commits}.isdisjoint(own_commits) and not merge.problem
    return is_pushed or (is_merged and merge.has_known_pushers and len(logins) == 1)


def _is_inside(context: "ChangeContext", source: SourceRange, merge: Merge) -> bool:
    if source.only:
        return not {merge.commit, *merge.commits}.isdisjoint(source.only)
    return source.has_all_paths or affects_artifact(merge, source.version, context.project)


def _add_writers(
    result: ProviderAuthors, context: "ChangeContext", selected: Sequence[_Selected]
) -> None:
    people = [row for *_, merge in selected for row in (*merge.authors, {"login": merge.merged_by})]
    keys = {key for person in people for key in get_identity_keys(person)}
    result.accounts = find_accounts(keys)
    claims = find_identity_claims(keys - result.accounts.keys())
    accepted = find_accepted_merges(context) if selected else set()
    for source, _, merge in selected:
        for person in merge.authors:
            claimants = [
                row.user for key in get_identity_keys(person) for row in claims.get(key, ())
            ]
            users = _get_users(person, result.accounts) or claimants
            result.writers += [Writer(user, source.part, merge) for user in users]
        if merge.commit not in accepted:
            result.gaps |= _find_gaps(source, merge, result.accounts)


def _find_gaps(
    source: SourceRange, merge: Merge, accounts: Mapping[IdentityKey, User]
) -> Iterator[tuple[str, dict[str, str]]]:
    if not merge.has_known_pushers and not source.is_start:
        yield f"the Git provider does not show who pushed {_describe_merge(merge)}", {}
    for person in merge.authors:
        if needs_account(person) and not _get_users(person, accounts):
            names = dict(get_identity_keys(person))
            identity = {part: names[kind] for part, kind in IDENTITY_KINDS.items() if kind in names}
            if name := identity.get("login") or identity.get("email"):
                yield f"{name} wrote or pushed commits, and is not linked to an account", identity
    has_person = any(user.is_person for row in merge.authors for user in _get_users(row, accounts))
    if any(map(is_coding_agent, merge.authors)) and not has_person and not _is_directed(source):
        yield f"{_describe_merge(merge)} has a coding agent and no person", {}


def _is_directed(source: SourceRange) -> bool:
    """Someone may have named the person behind the agent on the version's page."""
    return bool(source.version.authors_named_by)


def _add_progress(
    result: ProviderAuthors,
    context: "ChangeContext",
    answers: Sequence[tuple[SourceRange, MergedRange]],
) -> None:
    unconfirmed = set()
    for source, answer in answers:
        if answer.lookup and answer.lookup not in result.lookups:
            result.lookups.append(answer.lookup)
        if answer.problem or not answer.is_confirmed:
            unconfirmed.add(source.part)
        if answer.problem in _UNREAD:
            result.is_unread = True
            _add_unread(result, context, source, answer)
        elif answer.problem and answer.problem != ReviewProblem.NOT_CONNECTED:
            result.gaps[f"the Git provider cannot show all commits of {source.subject}"] = {}
    result.read_parts = {source.part for source, _ in answers} - unconfirmed
    result.rests_on_addresses = bool(unconfirmed)


def _add_unread(
    result: ProviderAuthors, context: "ChangeContext", source: SourceRange, answer: MergedRange
) -> None:
    """A person's emergency request involves two people in any case."""
    request = context.change_request
    if context.kind == ChangeKind.EMERGENCY and request.requested_by.is_person:
        return
    result.gaps[f"the Git provider has not shown who pushed {source.subject}"] = {}
    if answer.problem != ReviewProblem.PENDING or request.kind != ChangeKind.PROMOTION:
        return
    starts = [request.requested_at, answer.connected_at, *(row.since for row in context.deployed)]
    deadline = max(filter(None, starts)) + LOOKUP_TIMEOUT
    if context.at < deadline:
        result.waits_until = deadline


def _get_users(person: Mapping[str, str], accounts: Mapping[IdentityKey, User]) -> list[User]:
    return [accounts[key] for key in get_identity_keys(person) if key in accounts]


def _describe_work(merge: Merge) -> str:
    return f"{'worked on' if merge.number else 'wrote or pushed'} {_describe_merge(merge)}"


def _describe_merge(merge: Merge) -> str:
    return f"pull request #{merge.number}" if merge.number else f"commit {merge.commit[:8]}"
