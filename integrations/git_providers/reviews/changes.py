"""Compare the changes of commits and pull requests, and read files where the diffs leave doubt."""

from collections.abc import Collection, Sequence
from functools import cache

from integrations.git_providers.base import ProviderCommit
from integrations.git_providers.client import ResourceNotFound, ResponseTooLarge
from integrations.git_providers.commit_ranges import COMMIT_ID
from integrations.git_providers.reviews.patches import (
    DELETED,
    FileChange,
    Patch,
    is_part_of,
    is_sum_of,
)
from integrations.git_providers.reviews.positions import have_same_positions
from integrations.git_providers.reviews.reader import (
    MAX_FILES,
    IncompleteData,
    ReviewReader,
    Revision,
)


class ChangeComparer:
    """Reads the diff of each commit once."""

    def __init__(self, reader: ReviewReader) -> None:
        self._reader = reader
        self.fetch_patch = cache(reader.fetch_commit_patch)
        self._fetch_range_patch = cache(reader.fetch_range_patch)

    def applies(self, commit: str, expected: Patch, source: str) -> bool:
        """Return whether the commit makes the expected change, which led to ``source``."""
        actual = self.fetch_patch(commit)
        if not all(
            path in expected and is_part_of(actual[path], expected[path]) for path in actual
        ):
            return False
        unclear = [
            path for path, row in expected.items() if not _is_identical(actual.get(path), row)
        ]
        return all(
            self._applies_to_file(commit, path, expected[path], source) for path in _limit(unclear)
        )

    def find_merge_edits(self, commits: Sequence[ProviderCommit], reviewed: Patch) -> list[str]:
        """Return the files in which a pull request's merge commits may have made changes of their own."""
        merged = {path for row in commits if row.parents[1:] for path in self.fetch_patch(row.id)}
        sources: dict[str, list[str]] = {path: [] for path in reviewed}
        for commit in (row.id for row in commits if not row.parents[1:]):
            for path in self.fetch_patch(commit):
                sources.setdefault(path, []).append(commit)
        # A merge can also discard its second parent's changes. Only the pull request's diff shows that.
        unclear = [
            path
            for path, ids in sources.items()
            if path in merged
            or _merges_own_commits(commits)
            or not is_sum_of(reviewed.get(path), [self.fetch_patch(pk)[path] for pk in ids])
        ]
        return [
            path
            for path in _limit(unclear)
            if path not in reviewed
            or len(sources[path]) != 1
            or self.fetch_patch(sources[path][0])[path] != reviewed[path]
            or not self._applies_to_file(sources[path][0], path, reviewed[path], commits[0].id)
        ]

    def has_same_file(self, path: str, *commits: str) -> bool:
        try:
            ours, theirs = (self._reader.fetch_blob_id(commit, path) for commit in commits)
        except ResourceNotFound:
            return False
        return bool(ours) and ours == theirs

    def has_same_diff(self, ours: Revision, theirs: Revision) -> bool:
        """Equal files are not enough: keeping a file through a rebase reverts the target's changes to it."""
        old, new = (self._fetch_range_patch(row.base, row.head) for row in (ours, theirs))
        if old != new:
            return False
        unclear = [
            path for path, row in new.items() if not (row.lines and _is_identical(old[path], row))
        ]
        return all(
            have_same_positions(
                old[path].edits,
                self._reader.fetch_file(ours.head, path),
                new[path].edits,
                self._reader.fetch_file(theirs.head, path),
            )
            if new[path].edits
            else self.has_same_file(path, ours.head, theirs.head)
            and (
                self.has_same_file(new[path].old_path, ours.base, theirs.base)
                or self._is_absent(new[path].old_path, ours.base, theirs.base)
            )
            for path in _limit(unclear)
        )

    def _is_absent(self, path: str, *commits: str) -> bool:
        for commit in commits:
            try:
                self._reader.fetch_blob_id(commit, path)
            except ResourceNotFound as error:
                if not isinstance(error, ResponseTooLarge):
                    continue
            return False
        return True

    def _applies_to_file(self, commit: str, path: str, expected: FileChange, source: str) -> bool:
        actual = self.fetch_patch(commit).get(path, FileChange())
        if _is_identical(actual, expected):
            return True
        if expected == DELETED:
            return self._is_absent(path, commit)
        if actual != expected or not expected.edits:
            # The file is binary, or the branch had a part of its change already.
            return self.has_same_file(path, commit, source)
        ours, theirs = (self._reader.fetch_file(pk, path) for pk in (commit, source))
        return have_same_positions(actual.edits, ours, expected.edits, theirs)


def _is_identical(actual: FileChange | None, expected: FileChange) -> bool:
    """An abbreviated hash can be forged, so it counts only together with the lines."""
    if actual is None or actual.blob != expected.blob:
        return False
    has_same_lines = expected.lines and (actual, actual.edits) == (expected, expected.edits)
    return bool(has_same_lines or COMMIT_ID.fullmatch(actual.blob))


def _merges_own_commits(commits: Sequence[ProviderCommit]) -> bool:
    return not {row.id for row in commits}.isdisjoint(
        pk for row in commits for pk in row.parents[1:]
    )


def _limit(paths: Collection[str]) -> list[str]:
    if len(paths) > MAX_FILES:
        raise IncompleteData
    return sorted(paths)
