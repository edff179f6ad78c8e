"""Read from a forge what a step from one commit to another brings: commits, pull requests and tickets."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final

from integrations.calling import NotDone
from integrations.forges.calls import Calls, Denied, Missing
from integrations.forges.forge import Change, Forge, Merged

MOST_TICKETS: Final = 20
"""That many are asked for by number; the others are in the texts that name them."""
_LONGEST: Final = 300

_NUMBER: Final = re.compile(r"(?<![\w&/])#([0-9]{1,9})\b")
_CLOSED: Final = re.compile(
    r"\b(?:close[sd]?|fix(?:e[sd])?|resolve[sd]?)\b:?\s+#([0-9]{1,9})\b", re.IGNORECASE
)
"""docs.github.com, "Linking a pull request to an issue"; GitLab and Gitea know these words too."""

Named = list[dict[str, str]]


@dataclass
class ForgeAnswer:
    """What the forge told, as a ``Comparison`` keeps it."""

    commits: Named = field(default_factory=list)
    taken_back: Named = field(default_factory=list)
    merged: Named = field(default_factory=list)
    tickets: Named = field(default_factory=list)
    missing: str = ""


def read(forge: Forge, calls: Calls, *, base: str, head: str, tickets: str) -> ForgeAnswer:
    """Ask for the step from ``base`` to ``head``.

    Args:
        forge: how it is asked.
        calls: to the repository.
        base: the commit that runs.
        head: the commit that would run.
        tickets: what the address of a ticket elsewhere begins with.

    Raises:
        Away: it does not answer now.
        Missing: it does not know the repository.
    """
    try:
        new = forge.span(calls, base, head)
        old = forge.span(calls, head, base)
    except Missing as missing:
        calls.get()  # without the repository itself, that is what is missing
        return ForgeAnswer(missing=_what_is_missing(forge, calls, base, head) or missing.sentence)
    answer = ForgeAnswer(_listed(new.changes), _listed(old.changes))
    if new.count > len(new.changes):
        answer.missing = (
            f"{forge.title} counts {new.count:,} commits; the newest {len(new.changes)} are shown."
        )
    if new.changes:
        try:
            merged = _merged(forge, calls, new.changes)
        except (Missing, Denied):
            merged = []
            answer.missing = (
                f"{answer.missing} {forge.title} shows no {forge.merges}s here.".strip()
            )
        answer.merged = [_named(each.name, each.title, each.url) for each in merged]
        answer.tickets = list(_tickets(forge, calls, new.changes, merged, tickets))
    return answer


def _what_is_missing(forge: Forge, calls: Calls, base: str, head: str) -> str:
    for commit, what in ((base, "runs now"), (head, "would run")):
        try:
            forge.commit(calls, commit)
        except Missing:
            return (
                f"{forge.title} does not have commit {commit[:8]}, of what {what}: it was never pushed, "
                "or a forced push took it away. What the pipeline sent is shown."
            )
    return ""


def _merged(forge: Forge, calls: Calls, changes: Sequence[Change]) -> list[Merged]:
    """Return the pull requests by which these commits arrived, in the order of the commits."""
    places = {change.id: place for place, change in enumerate(changes)}
    since = min(change.at for change in changes)
    found = (each for each in forge.merged(calls, since) if not each.commits.isdisjoint(places))
    return sorted(
        found, key=lambda each: min(places[commit] for commit in each.commits & places.keys())
    )


def _tickets(
    forge: Forge, calls: Calls, changes: Iterable[Change], merged: Sequence[Merged], elsewhere: str
) -> Iterator[dict[str, str]]:
    """Yield what the titles name and what the texts close, each once."""
    texts = [(change.text.partition("\n")[0], change.text) for change in changes]
    texts += [(each.title, each.text) for each in merged]
    if elsewhere:
        yield from _elsewhere(elsewhere, texts)
        return
    known = {each.name for each in merged}
    numbers = dict.fromkeys(
        number
        for title, text in texts
        for number in [*_NUMBER.findall(title), *_CLOSED.findall(text)]
        if f"{forge.sign}{number}" not in known
    )
    for number in list(numbers)[:MOST_TICKETS]:
        try:
            found = forge.ticket(calls, int(number))
        except NotDone:
            return  # commits and pull requests are worth more than a title that comes late
        if found and "/pull" not in found[1]:
            yield _named(f"#{number}", *found)


def _elsewhere(address: str, texts: Iterable[tuple[str, str]]) -> Iterator[dict[str, str]]:
    """Yield tickets of another system: a number follows ``…/browse/PAY-``, and ``PAY-`` in a text.

    After ``…/issues/`` it follows ``#`` in a text.
    """
    sign = re.split(r"[/=]", address)[-1] or "#"
    mention = re.compile(rf"(?<!\w){re.escape(sign)}([0-9]{{1,9}})\b", re.IGNORECASE)
    numbers = dict.fromkeys(
        number for title, text in texts for number in mention.findall(f"{title}\n{text}")
    )
    for number in numbers:
        yield _named(f"{sign}{number}", "", f"{address}{number}")


def _listed(changes: Iterable[Change]) -> Named:
    return [
        {"id": change.id, "title": change.text.partition("\n")[0].strip()[:_LONGEST]}
        for change in changes
    ]


def _named(name: str, title: str, url: str) -> dict[str, str]:
    is_address = url.startswith(("https://", "http://"))
    return {"name": name, "title": title.strip()[:_LONGEST], "url": url if is_address else ""}
