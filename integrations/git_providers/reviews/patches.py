"""Reduce diffs to what stays the same when a pull request is squashed, rebased or merged."""

import codecs
import re
from collections import Counter
from collections.abc import Iterable
from typing import Final, NamedTuple

_HEADER: Final = re.compile(r'"?a/(.+)"? ("?)b/(\1)"?')
_RENAME: Final = re.compile(r'^rename (?:from|to) ("?)(.+)\1$', re.MULTILINE)
_MODE: Final = re.compile(r"^new (?:file )?mode (\d+)", re.MULTILINE)


class FileChange(NamedTuple):
    """The change of one file.

    Attributes:
        lines: the changed lines, each block with one line of context. Git reports a conflict if the target
            branch changed that line. Empty if the provider shows none, as for a binary file.
        mode: the new file mode, if it is reported.
    """

    lines: tuple[str, ...] = ()
    mode: str = ""


DELETED: Final = FileChange(("deleted",))
Patch = dict[str, FileChange]
"""By path. A rename deletes the old path."""


def parse_file(
    path: str, hunks: str, *, old_path: str = "", mode: str = "", is_deleted: bool
) -> Patch:
    lines = ["@@" if line.startswith("@@") else line for line in hunks.split("\n")]
    changed = {index for index, line in enumerate(lines) if line.startswith(("+", "-"))}
    kept = (line for i, line in enumerate(lines) if line and changed & {i - 1, i, i + 1})
    return {
        old_path or path: DELETED,
        path: DELETED if is_deleted else FileChange(tuple(kept), mode),
    }


def combine_files(files: Iterable[Patch]) -> Patch:
    """A path appears twice if its type changes, or if a new file replaces a renamed one."""
    patch: Patch = {}
    for file in files:
        patch |= {path: row for path, row in file.items() if row != DELETED or path not in patch}
    return patch


def parse_git_diff(content: bytes) -> Patch:
    """Parse the output of ``git diff``; see "Generating patch text with -p" in git-diff(1)."""
    sections = f"\n{content.decode(errors='surrogateescape')}".split("\ndiff --git ")
    return combine_files(map(_parse_section, sections[1:]))


def _parse_section(section: str) -> Patch:
    header, separator, hunks = section.partition("\n@@")
    title = header.partition("\n")[0]
    same, mode = _HEADER.fullmatch(title), _MODE.search(header)
    names = _RENAME.findall(header) or [same.group(2, 3) if same else ("", title)]
    paths = [_unquote(name, is_quoted=bool(quote)) for quote, name in names]
    return parse_file(
        paths[-1],
        separator + hunks,
        old_path=paths[0],
        mode=mode[1] if mode else "",
        is_deleted="\ndeleted file mode " in header,
    )


def _unquote(name: str, *, is_quoted: bool) -> str:
    raw = name.encode(errors="surrogateescape")
    if is_quoted:
        raw = codecs.decode(raw, "unicode_escape").encode("latin-1")
    return raw.decode(errors="backslashreplace")


def is_part_of(change: FileChange, whole: FileChange) -> bool:
    """Return whether ``whole`` adds and removes at least the same lines, as far as it shows them."""
    changed = Counter(line for line in change.lines if line[0] in "+-")
    return change.mode in {"", whole.mode} and (not whole.lines or changed <= Counter(whole.lines))


def count_net_lines(patches: Iterable[Patch]) -> Counter[tuple[str, str]]:
    """Return how often each line of each file is added, less how often it is removed."""
    counts: Counter[tuple[str, str]] = Counter()
    for patch in patches:
        for path, change in patch.items():
            counts[path, "\n"] += change == DELETED or not change.lines or bool(change.mode)
            for line in change.lines:
                counts[path, line[1:]] += {"+": 1, "-": -1}.get(line[0], 0)
    return counts
