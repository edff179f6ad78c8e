"""Find the authors of what an approval rule's condition matches."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from releases.contents.author_credits import VALUES, Part
from releases.contents.changed_paths import Paths, join_paths
from releases.policy.document.conditions import RuleCondition

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Work(NamedTuple):
    """A user's work on one part of a change. ``paths`` is None if its files are unknown."""

    user_id: int
    part: Part
    paths: Paths


def list_work(context: "ChangeContext") -> Iterator[Work]:
    paths = _get_paths_by_commit(context)
    for user_id, credit in context.people.listed_authors.matches:
        files = join_paths(map(paths.get, credit.commits)) if credit.commits else None
        yield Work(user_id, credit.part, files)
    for user, part, merge in context.people.provider.writers:
        yield Work(user.pk, part, join_paths([merge.files]))


def _get_paths_by_commit(context: "ChangeContext") -> Mapping[str, Collection[str]]:
    """Only CI says which files a commit changes."""
    paths = defaultdict(set)
    for row in context.release_history.included:
        if row.node.is_claim or not row.node.has_list or row.version.token_commit:
            continue
        for commit in (*row.commits, *row.version.commit_list.outside_commits):
            if "paths" in commit:
                paths[commit["id"]].update(commit["paths"])
    return dict(paths)


def select_matching(context: "ChangeContext", condition: RuleCondition) -> frozenset[int] | None:
    """Return None if the match has no known author. A gate's result can come from anyone's work."""
    differences, work = context.differences, context.people.work
    if condition.gates:
        return None
    matching: list[Work] = []
    imported, matches_import = _find_exempt_parts(context), False
    for part in differences.parts:
        own = [row for row in work if row.part in part.sources]
        paths = differences.paths.get(part.label, ()) if condition.paths else ()
        if condition.matches_item(part.kind, part.names) or paths is None:
            if not own and imported.isdisjoint(part.sources):
                return None
            matching += own
            matches_import |= not own
        elif any(map(condition.matches_path, paths)):
            matching += [row for row in own if _may_match(row, condition)]
    if not (matching or matches_import):
        return None
    # An item that keeps its digest is no part of its own, but can have commits.
    sources = {source for part in differences.parts for source in part.sources}
    matching += [row for row in work if row.part not in sources]
    return frozenset(row.user_id for row in matching)


def _find_exempt_parts(context: "ChangeContext") -> set[Part]:
    """Content that ran before its first import needs no known author, and neither do its values."""
    digests = (context.change_request.imported or {}).get("exempt", ())
    exempt: set[Part] = {row.to.artifact_id for row in context.steps if row.to.digest in digests}
    return exempt | {VALUES} if len(exempt) == len(context.steps) else exempt


def _may_match(work: Work, condition: RuleCondition) -> bool:
    return work.paths is None or any(map(condition.matches_path, work.paths))
