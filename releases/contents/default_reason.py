"""The reason of a change request that was submitted without one."""

from typing import Final

from django.utils.text import Truncator

from catalog.models import Environment
from releases.contents.commits import get_commits_between
from releases.contents.deployed_versions import present_in
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.notes import list_entries
from releases.models import ChangeKind, Release

MAX_ENTRIES: Final = 3
MAX_ENTRY_LENGTH: Final = 120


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
    entries = list_entries(release.notes)
    if not entries:
        commits = get_commits_between(
            (version, deployed.get(version.artifact_id))
            for version in changed
            if version.artifact.kind not in NON_CUMULATIVE_KINDS
        )
        entries = [commit.title for commit in commits.descriptive]
    return _summarize(entries) if entries else f"Deploy {_summarize([*map(str, changed)])}"


def _summarize(entries: list[str]) -> str:
    *first, last = [Truncator(entry).chars(MAX_ENTRY_LENGTH) for entry in entries[:MAX_ENTRIES]]
    more = f" (and {len(entries) - MAX_ENTRIES} more)" if entries[MAX_ENTRIES:] else ""
    return (
        "".join(f"{entry} " if entry[-1] in ".:!?" else f"{entry}; " for entry in first)
        + last
        + more
    )
