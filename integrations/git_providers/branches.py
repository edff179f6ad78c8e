"""Release branches: a review counts only for commits that reached one."""

import re
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase
from typing import Final

from catalog.errors import InvalidInput

DEFAULT_BRANCH: Final = "HEAD"
"""In a list of release branches, the default branch when the repository was first read."""


MAX_BRANCHES: Final = 20
_BRANCH: Final = re.compile(r"(?!refs/|[/.]|.*\.\.)[^\s~^:?\[\\,]{1,200}(?<![/.])")


def clean_branches(names: Sequence[str]) -> list[str]:
    """Return the distinct names, sorted, or raise InvalidInput."""
    if not 0 < len(names) <= MAX_BRANCHES:
        raise InvalidInput.for_field("release_branches", f"List 1 to {MAX_BRANCHES} branches.")
    for name in names:
        if not (name.isprintable() and _BRANCH.fullmatch(name)):
            raise InvalidInput.for_field(
                "release_branches",
                f"Invalid branch {name[:200]!r}. Enter a name such as main or release/*.",
            )
    return sorted(set(names))


def matches_branch(name: str, patterns: Iterable[str]) -> bool:
    """``*`` is the only wildcard, so a pattern that matches another one also includes it."""
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def format_branches(names: Iterable[str]) -> str:
    return ", ".join("the default branch" if name == DEFAULT_BRANCH else name for name in names)
