"""Build the diff of two commits from Git trees, because Gitea's API has none."""

from base64 import b64decode
from collections.abc import Iterator
from difflib import unified_diff
from itertools import islice
from typing import Final, NamedTuple

from integrations.git_providers.reviews.patches import Patch, parse_file
from integrations.git_providers.reviews.reader import MAX_FILES, IncompleteData, ReviewReader

_MAX_BYTES: Final = 2 * 1024 * 1024
"""Larger files are compared by hash, like binary ones."""
_PAGE_SIZE: Final = 1000


class _Entry(NamedTuple):
    type: str = ""
    mode: str = ""
    sha: str = ""
    size: int = 0


def compare_trees(reader: ReviewReader, base: str, head: str) -> Patch:
    """A rename appears as a deleted and an added file."""
    files = list(islice(_find_changed_files(reader, base, head, ""), MAX_FILES + 1))
    if len(files) > MAX_FILES:
        raise IncompleteData
    patch: Patch = {}
    for path, old, new in files:
        before, after = _fetch_lines(reader, old), _fetch_lines(reader, new)
        lines = () if before is None or after is None else unified_diff(before, after, lineterm="")
        patch |= parse_file(
            path,
            "\n".join(islice(lines, 2, None)),
            mode="" if old.mode == new.mode else new.mode,
            blob=new.sha,
            is_deleted=not new.sha,
        )
    return patch


def _find_changed_files(
    reader: ReviewReader, base: str, head: str, prefix: str
) -> Iterator[tuple[str, _Entry, _Entry]]:
    if base == head:
        return
    trees = _fetch_tree(reader, base), _fetch_tree(reader, head)
    for name in sorted({*trees[0], *trees[1]}):
        entries = [tree.get(name, _Entry()) for tree in trees]
        old_tree, new_tree = (row.sha if row.type == "tree" else "" for row in entries)
        yield from _find_changed_files(reader, old_tree, new_tree, f"{prefix}{name}/")
        old, new = (_Entry() if row.type == "tree" else row for row in entries)
        if old != new:
            yield prefix + name, old, new


def _fetch_tree(reader: ReviewReader, sha: str) -> dict[str, _Entry]:
    if not sha:
        return {}
    tree = reader.get_once(f"/git/trees/{sha}", per_page=_PAGE_SIZE)
    entries = {
        row["path"]: _Entry(row["type"], row["mode"], row["sha"], row["size"])
        for row in tree["tree"] or ()
    }
    if len(entries) != tree["total_count"]:
        raise IncompleteData
    return entries


def _fetch_lines(reader: ReviewReader, entry: _Entry) -> list[str] | None:
    if not entry.sha:
        return []
    if entry.type != "blob" or entry.size > _MAX_BYTES:
        return None
    content = b64decode(reader.get_once(f"/git/blobs/{entry.sha}")["content"] or "")
    if len(content) != entry.size or b"\0" in content:
        return None
    return content.decode(errors="surrogateescape").split("\n")
