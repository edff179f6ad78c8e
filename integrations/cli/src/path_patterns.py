"""The path patterns of approval rules, which also describe the exclusions of a folder.

A test compares this with ``releases.policy.document.conditions``.
"""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence


def is_path_excluded(path: str, patterns: Sequence[str]) -> bool:
    """Return whether a pattern matches the path or one of its folders."""
    from unicodedata import normalize

    names = normalize("NFC", path).split("/")
    return any(match_path_pattern(names, normalize("NFC", pattern)) for pattern in patterns)


def match_path_pattern(names: Sequence[str], pattern: str) -> bool:
    is_anchored = "/" in pattern.rstrip("/")
    starts = {0} if is_anchored else set(range(len(names)))
    for glob in pattern.removeprefix("./").strip("/").split("/"):
        if glob == "**":
            starts = set(range(min(starts), len(names) + 1))
        else:
            starts = {
                index + 1
                for index, name in enumerate(names)
                if index in starts and match_name(name, glob)
            }
        if not starts:
            return False
    return True


def match_name(name: str, glob: str) -> bool:
    return fnmatchcase(name, glob) or fnmatchcase(name, glob.replace("[", "[[]"))
