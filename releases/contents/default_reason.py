"""The reason of a change request that was submitted without one."""

from itertools import accumulate
from typing import Final

from django.utils.text import Truncator

from catalog.models import Environment
from releases.contents.commits import get_commits_between
from releases.contents.deployed_versions import present_in
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.notes import list_entries
from releases.models import ChangeKind, Release

MAX_ENTRIES: Final = 3
MAX_LENGTH: Final = 140


def build_default_reason(
    release: Release, environment: Environment, kind: str = ChangeKind.PROMOTION
) -> str:
    """Summarize the release notes, or else the commits that are new to the environment."""
    if kind == ChangeKind.ROLLBACK:
        return f"Roll back to {release.version}"
    versions = list(release.artifact_versions.select_related("artifact").order_by("pk"))
    present = present_in([environment.pk], [version.artifact_id for version in versions])
    deployed = {row.version.artifact_id: row.version.pk for row in present if row.is_certain}
    changed = [version for version in versions if deployed.get(version.artifact_id) != version.pk]
    if not changed:
        return f"Redeploy {release.version}"
    entries = list_entries(release.notes, release.version)
    if not entries:
        commits = get_commits_between(
            [
                (version, deployed.get(version.artifact_id))
                for version in changed
                if version.artifact.kind not in NON_CUMULATIVE_KINDS
            ],
            environment.pk,
        )
        entries = [commit.title for commit in commits.descriptive]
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
