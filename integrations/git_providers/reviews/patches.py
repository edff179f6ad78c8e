"""Reduce diffs to what stays the same when a pull request is squashed, rebased or merged."""

import codecs
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from integrations.git_providers.reviews.positions import Edit, parse_edits

_HEADER: Final = re.compile(r'"?a/(.+)"? ("?)b/(\1)"?')
_RENAME: Final = re.compile(r'^rename (?:from|to) ("?)(.+)\1$', re.MULTILINE)
_MODE: Final = re.compile(r"^new (?:file )?mode (\d+)", re.MULTILINE)
_BLOB: Final = re.compile(r"^index \w+\.\.(\w+)", re.MULTILINE)
_NO_EDITS: Final = ("no edits",)
"""The lines of a file that is known to be only renamed, empty or given another mode."""


@dataclass(frozen=True)
class FileChange:
    """The change of one file.

    Attributes:
        lines: the changed lines, each block with one line of context. Git reports a conflict if the target
            branch changed that line. Empty if the provider shows none, as for a binary file.
        mode: the new file mode, if it is reported.
        blob: the hash of the new content, if it is reported. It may be abbreviated.
    """

    lines: tuple[str, ...] = ()
    mode: str = ""
    old_path: str = ""
    edits: tuple[Edit, ...] = field(default=(), compare=False)
    blob: str = field(default="", compare=False)


DELETED: Final = FileChange(("deleted",))
Patch = dict[str, FileChange]
"""By path. A rename deletes the old path."""


def parse_file(
    path: str,
    hunks: str,
    *,
    old_path: str = "",
    mode: str = "",
    blob: str = "",
    is_deleted: bool,
    is_complete: bool = False,
) -> Patch:
    """``is_complete`` means that the provider has left out no hunks."""
    lines = ["@@" if line.startswith("@@") else line for line in hunks.split("\n")]
    changed = {index for index, line in enumerate(lines) if line.startswith(("+", "-"))}
    kept = (line for i, line in enumerate(lines) if line and changed & {i - 1, i, i + 1})
    shown = tuple(kept) or (_NO_EDITS if is_complete else ())
    change = FileChange(shown, mode, old_path or path, parse_edits(hunks), blob)
    return {change.old_path: DELETED, path: DELETED if is_deleted else change}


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
        blob="".join(_BLOB.findall(header)),
        is_complete="\nBinary files " not in header and "\nGIT binary patch" not in header,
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


def is_sum_of(whole: FileChange | None, parts: Sequence[FileChange]) -> bool:
    """Return whether ``whole`` adds and removes the same lines as its parts do together."""
    return bool(parts) and _count_net_lines(parts) == _count_net_lines([whole] if whole else [])


def _count_net_lines(changes: Iterable[FileChange]) -> Counter[str]:
    counts: Counter[str] = Counter()
    for change in changes:
        for line in change.lines:
            counts[line[1:]] += {"+": 1, "-": -1}.get(line[0], 0)
    return counts
