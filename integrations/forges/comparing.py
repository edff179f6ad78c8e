"""Fetch the commits, pull requests and tickets between two commits from a Git provider."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final

from integrations.calling import NotDone
from integrations.forges.calls import Calls, Denied, Missing
from integrations.forges.forge import Change, Forge, Merged

MOST_TICKETS: Final = 20
"""Only this many tickets are looked up. The rest remain visible in the commit messages."""
_LONGEST: Final = 300

_NUMBER: Final = re.compile(r"(?<![\w&/])#([0-9]{1,9})\b")
_CLOSED: Final = re.compile(
    r"\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?)\b:?\s+#([0-9]{1,9})\b", re.IGNORECASE
)
"""Closing keywords from docs.github.com, "Linking a pull request to an issue".

GitLab and Gitea accept them too.
"""

Named = list[dict[str, str]]


@dataclass
class ForgeAnswer:
    """The provider's response, with the fields that ``Comparison`` stores."""

    commits: Named = field(default_factory=list)
    taken_back: Named = field(default_factory=list)
    merged: Named = field(default_factory=list)
    tickets: Named = field(default_factory=list)
    missing: str = ""


def read(provider: Forge, client: Calls, *, base: str, head: str, tickets: str) -> ForgeAnswer:
    """Compare ``base`` with ``head``.

    Args:
        provider: the Git provider adapter.
        client: the repository's API client.
        base: the deployed commit.
        head: the requested commit.
        tickets: the URL prefix of an external ticket tracker.

    Raises:
        TransientError: the provider is unavailable.
        ResourceNotFound: the repository does not exist.
    """
    try:
        added = provider.span(client, base, head)
        removed = provider.span(client, head, base)
    except Missing as error:
        client.get()  # raises if the repository itself is missing
        return ForgeAnswer(missing=_what_is_missing(provider, client, base, head) or error.sentence)
    result = ForgeAnswer(_listed(added.changes), _listed(removed.changes))
    if added.count > len(added.changes):
        result.missing = (
            f"{provider.title} reports {added.count:,} commits. The newest {len(added.changes)} "
            "are shown."
        )
    if added.changes:
        try:
            merged = _merged(provider, client, added.changes)
        except (Missing, Denied):
            merged = []
            result.missing = (
                f"{result.missing} Cannot read {provider.merges}s from {provider.title}.".strip()
            )
        result.merged = [
            _named(pull_request.name, pull_request.title, pull_request.url)
            for pull_request in merged
        ]
        result.tickets = list(_tickets(provider, client, added.changes, merged, tickets))
    return result


def _what_is_missing(provider: Forge, client: Calls, base: str, head: str) -> str:
    for commit, role in ((base, "deployed"), (head, "requested")):
        try:
            provider.commit(client, commit)
        except Missing:
            return (
                f"The {role} commit {commit[:8]} is not in {provider.title}. It was never pushed, "
                "or was removed by a force push. Showing the commits that the pipeline reported."
            )
    return ""


def _merged(provider: Forge, client: Calls, changes: Sequence[Change]) -> list[Merged]:
    """Return the pull requests that introduced these commits, in commit order."""
    positions = {change.id: position for position, change in enumerate(changes)}
    since = min(change.at for change in changes)
    matching = (
        pull_request
        for pull_request in provider.merged(client, since)
        if not pull_request.commits.isdisjoint(positions)
    )
    return sorted(
        matching,
        key=lambda pull_request: min(
            positions[commit] for commit in pull_request.commits & positions.keys()
        ),
    )


def _tickets(
    provider: Forge,
    client: Calls,
    changes: Iterable[Change],
    merged: Sequence[Merged],
    tracker_url: str,
) -> Iterator[dict[str, str]]:
    """Yield the distinct tickets that titles mention or descriptions close."""
    texts = [(change.text.partition("\n")[0], change.text) for change in changes]
    texts += [(pull_request.title, pull_request.text) for pull_request in merged]
    if tracker_url:
        yield from _elsewhere(tracker_url, texts)
        return
    pull_request_names = {pull_request.name for pull_request in merged}
    numbers = dict.fromkeys(
        number
        for title, text in texts
        for number in [*_NUMBER.findall(title), *_CLOSED.findall(text)]
        if f"{provider.sign}{number}" not in pull_request_names
    )
    for number in list(numbers)[:MOST_TICKETS]:
        try:
            ticket = provider.ticket(client, int(number))
        except NotDone:
            return  # return the commits and pull requests without waiting for ticket titles
        if ticket and "/pull" not in ticket[1]:
            yield _named(f"#{number}", *ticket)


def _elsewhere(tracker_url: str, texts: Iterable[tuple[str, str]]) -> Iterator[dict[str, str]]:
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
        yield _named(f"{prefix}{number}", "", f"{tracker_url}{number}")


def _listed(changes: Iterable[Change]) -> Named:
    return [
        {"id": change.id, "title": change.text.partition("\n")[0].strip()[:_LONGEST]}
        for change in changes
    ]


def _named(name: str, title: str, url: str) -> dict[str, str]:
    is_http_url = url.startswith(("https://", "http://"))
    return {"name": name, "title": title.strip()[:_LONGEST], "url": url if is_http_url else ""}
