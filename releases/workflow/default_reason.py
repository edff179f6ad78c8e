"""The reason of a change request that was submitted without one."""

from itertools import accumulate
from typing import Final

from django.utils.text import Truncator

from releases.contents.notes import list_entries
from releases.context.change import ChangeContext
from releases.models import ChangeKind

MAX_ENTRIES: Final = 3
MAX_LENGTH: Final = 140


def build_default_reason(context: ChangeContext) -> str:
    """Summarize the release notes, or else the commits that are new to the environment."""
    release = context.release
    if context.change_request.kind == ChangeKind.ROLLBACK:
        return f"Roll back to {release.version}"
    changed = [step.to for step in context.steps if step.deployed_id != step.to.pk]
    changed.sort(key=lambda version: version.pk)
    if not changed and context.changes_values:
        return f"Change the Helm values of {release.version}"
    if not changed:
        return f"Redeploy {release.version}"
    entries = list_entries(release.notes, release.version)
    entries = entries or [commit.title for commit in context.reported_commits.descriptive]
    return _summarize(entries) if entries else f"Deploy {_summarize([*map(str, changed)])}"


def _summarize(entries: list[str]) -> str:
    count = max(
        1, sum(total <= MAX_LENGTH for total in accumulate(map(len, entries[:MAX_ENTRIES])))
    )
    *first, last = [Truncator(entry).chars(MAX_LENGTH) for entry in entries[:count]]
    more = f" (and {len(entries) - count} more)" if entries[count:] else ""
    return (
        "".join(f"{entry} " if entry[-1] in ".:!?" else f"{entry}; " for entry in first)
        + last
        + more
    )
