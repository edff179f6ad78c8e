"""The commits that a version does not list, but that count for a change.

Source paths keep other services' commits out. If no commit is inside them, the paths do not explain the
change, and all commits of the range count.
"""

from collections.abc import Iterator, Sequence

from releases.contents.change_history import ChangeHistory
from releases.contents.commit_credits import credit_commits, lacks_person
from releases.contents.further_commits import FurtherCommits
from releases.contents.included_versions import IncludedVersion
from releases.contents.version_changes import VersionChange


def find_outside_commits(
    steps: Sequence[VersionChange], history: ChangeHistory
) -> Iterator[FurtherCommits]:
    """An item that keeps its digest needs no commit of its own if another item has one."""
    has_any_commit = any(row.commits for row in history.included)
    for step in steps:
        rows = [row for row in history.get_included(step) if row.node.has_list]
        needs_commit = step.changes_content or not has_any_commit
        if any(map(_omits_commits, rows)):
            gap = f"{step.to} omits commits, although it has no source paths"
            yield FurtherCommits(step.to.artifact_id, step.to.artifact.name, gap=gap)
        elif needs_commit and not any(row.commits for row in rows):
            yield from _collect(step, rows)


def _omits_commits(row: IncludedVersion) -> bool:
    has_reason = row.version.source_paths or row.is_truncated
    return bool(row.version.commit_list.other_commits) and not has_reason


def _collect(step: VersionChange, rows: Sequence[IncludedVersion]) -> Iterator[FurtherCommits]:
    versions = [row.version for row in rows if row.version.commit_list.other_commits]
    if not versions:
        return
    lists = [version.commit_list.outside_commits for version in versions]
    commits = list({commit["id"]: commit for listed in lists for commit in listed}.values())
    gap = ""
    if not all(lists):
        gap = f"{step.to} has no commit inside its source paths, and does not list the others"
    elif unnamed := next(filter(lacks_person, commits), None):
        gap = f"commit {unnamed['id'][:8]} of {step.to} names no person"
    part = step.to.artifact_id
    credited = list(credit_commits(commits, str(step.to), part))
    yield FurtherCommits(part, step.to.artifact.name, versions, commits, credited, gap)
