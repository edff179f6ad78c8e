"""Fetch the commits, pull requests and tickets between two commits from a Git provider."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Final

from integrations.git_providers.base import (
    CommitRange,
    GitProvider,
    MergedPullRequest,
    ProviderCommit,
)
from integrations.git_providers.client import AccessDenied, RepositoryClient, ResourceNotFound
from integrations.outbound.client import IntegrationError

MAX_TICKETS: Final = 20
"""Only this many tickets are looked up. The rest remain visible in the commit messages."""
_MAX_TITLE_LENGTH: Final = 300

_ISSUE_REFERENCE: Final = re.compile(r"(?<![\w&/])#([0-9]{1,9})\b")
_CLOSING_REFERENCE: Final = re.compile(
    r"\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?)\b:?\s+#([0-9]{1,9})\b", re.IGNORECASE
)
"""Closing keywords from docs.github.com, "Linking a pull request to an issue".

GitLab and Gitea accept them too.
"""

ComparisonEntries = list[dict[str, str]]


@dataclass
class ComparisonResult:
    """The provider's response, with the fields that ``Comparison`` stores."""

    commits: ComparisonEntries = field(default_factory=list)
    taken_back: ComparisonEntries = field(default_factory=list)
    merged: ComparisonEntries = field(default_factory=list)
    tickets: ComparisonEntries = field(default_factory=list)
    missing: str = ""


def compare_commits(
    provider: GitProvider,
    client: RepositoryClient,
    *,
    base: str,
    head: str,
    tickets: str,
    paths: Sequence[str] = (),
    reported: Collection[str] = (),
) -> ComparisonResult:
    """Compare ``base`` with ``head``.

    Args:
        provider: the Git provider adapter.
        client: the repository's API client.
        base: the deployed commit.
        head: the requested commit.
        tickets: the URL prefix of an external ticket tracker.
        paths: if given, only commits that changed these paths are listed.
        reported: the commits that the pipeline found under the paths. Providers leave merge commits
            out of a path's history, but pull requests are found by them.

    Raises:
        TransientError: the provider is unavailable.
        ResourceNotFound: the repository does not exist.
    """
    try:
        added = provider.fetch_commit_range(client, base, head)
        removed = provider.fetch_commit_range(client, head, base)
    except ResourceNotFound as error:
        client.get()  # raises if the repository itself is missing
        return ComparisonResult(
            missing=_describe_missing_commit(provider, client, base, head) or error.message
        )
    result = ComparisonResult()
    if added.count > len(added.commits):
        result.missing = (
            f"{provider.title} reports {added.count:,} commits. The newest {len(added.commits)} "
            f"are {'searched for the source paths' if paths else 'shown'}."
        )
    if paths:
        added = _limit_to_paths(provider, client, added, head, paths, reported)
        removed = _limit_to_paths(provider, client, removed, base, paths, reported)
    result.commits = _serialize_commits(added.commits)
    result.taken_back = _serialize_commits(removed.commits)
    if added.commits:
        try:
            merged = _find_pull_requests(provider, client, added.commits)
        except ResourceNotFound, AccessDenied:
            merged = []
            result.missing = (
                f"{result.missing} Cannot read {provider.pull_request_term}s from {provider.title}."
            ).strip()
        result.merged = [
            _serialize_reference(pull_request.name, pull_request.title, pull_request.url)
            for pull_request in merged
        ]
        result.tickets = list(_find_tickets(provider, client, added.commits, merged, tickets))
    return result


def _limit_to_paths(
    provider: GitProvider,
    client: RepositoryClient,
    changes: CommitRange,
    head: str,
    paths: Sequence[str],
    reported: Collection[str],
) -> CommitRange:
    """Keep the commits that the provider or the pipeline found under the paths."""
    in_range = {change.id for change in changes.commits}
    unmatched = in_range.difference(reported)
    for path in paths:
        seen: set[str] = set()
        for page in count(1):
            if not unmatched:
                break
            try:
                found = in_range.intersection(provider.fetch_path_history(client, head, path, page))
            except ResourceNotFound:  # Gitea, for a path without commits
                break
            if found <= seen:
                break
            seen |= found
            unmatched -= found
    kept = [change for change in changes.commits if change.id not in unmatched]
    return CommitRange(kept, len(kept))


def _describe_missing_commit(
    provider: GitProvider, client: RepositoryClient, base: str, head: str
) -> str:
    for commit, role in ((base, "deployed"), (head, "requested")):
        try:
            provider.fetch_commit(client, commit)
        except ResourceNotFound:
            return (
                f"The {role} commit {commit[:8]} is not in {provider.title}. It was never pushed, "
                "or was removed by a force push. Showing the commits that the pipeline reported."
            )
    return ""


def _find_pull_requests(
    provider: GitProvider, client: RepositoryClient, changes: Sequence[ProviderCommit]
) -> list[MergedPullRequest]:
    """Return the pull requests that introduced these commits, in commit order."""
    positions = {change.id: position for position, change in enumerate(changes)}
    since = min(change.committed_at for change in changes)
    matching = (
        pull_request
        for pull_request in provider.fetch_merged_pull_requests(client, since)
        if not pull_request.commits.isdisjoint(positions)
    )
    return sorted(
        matching,
        key=lambda pull_request: min(
            positions[commit] for commit in pull_request.commits & positions.keys()
        ),
    )


def _find_tickets(
    provider: GitProvider,
    client: RepositoryClient,
    changes: Iterable[ProviderCommit],
    merged: Sequence[MergedPullRequest],
    tracker_url: str,
) -> Iterator[dict[str, str]]:
    """Yield the distinct tickets that titles mention or descriptions close."""
    texts = [(change.message.partition("\n")[0], change.message) for change in changes]
    texts += [(pull_request.title, pull_request.text) for pull_request in merged]
    if tracker_url:
        yield from _find_external_tickets(tracker_url, texts)
        return
    pull_request_names = {pull_request.name for pull_request in merged}
    numbers = dict.fromkeys(
        number
        for title, text in texts
        for number in [*_ISSUE_REFERENCE.findall(title), *_CLOSING_REFERENCE.findall(text)]
        if f"{provider.reference_prefix}{number}" not in pull_request_names
    )
    for number in list(numbers)[:MAX_TICKETS]:
        try:
            ticket = provider.fetch_issue(client, int(number))
        except IntegrationError:
            return  # return the commits and pull requests without waiting for ticket titles
        if ticket and "/pull" not in ticket[1]:
            yield _serialize_reference(f"#{number}", *ticket)


def _find_external_tickets(
    tracker_url: str, texts: Iterable[tuple[str, str]]
) -> Iterator[dict[str, str]]:
    """Yield the external tickets that the texts mention.

    For a prefix such as ``…/browse/PAY-``, mentions start with ``PAY-``. For ``…/issues/``, they
    start with ``#``.
    """
    prefix = re.split(r"[/=]", tracker_url)[-1] or "#"
    mention = re.compile(rf"(?<!\w){re.escape(prefix)}([0-9]{{1,9}})\b", re.IGNORECASE)
    numbers = dict.fromkeys(
        number for title, text in texts for number in mention.findall(f"{title}\n{text}")
    )
    for number in numbers:
        yield _serialize_reference(f"{prefix}{number}", "", f"{tracker_url}{number}")


def _serialize_commits(changes: Iterable[ProviderCommit]) -> ComparisonEntries:
    return [
        {"id": change.id, "title": change.message.partition("\n")[0].strip()[:_MAX_TITLE_LENGTH]}
        for change in changes
    ]


def _serialize_reference(name: str, title: str, url: str) -> dict[str, str]:
    is_http_url = url.startswith(("https://", "http://"))
    return {
        "name": name,
        "title": title.strip()[:_MAX_TITLE_LENGTH],
        "url": url if is_http_url else "",
    }
