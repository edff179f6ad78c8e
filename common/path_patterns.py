"""The path patterns of approval rules and folder exclusions."""

from collections.abc import Iterable
from fnmatch import fnmatchcase
from unicodedata import normalize


def matches_glob(name: str, glob: str) -> bool:
    """Brackets are a character class, or part of a name such as ``Credit [EU]``."""
    name, glob = normalize("NFC", name), normalize("NFC", glob)
    return fnmatchcase(name, glob) or fnmatchcase(name, glob.replace("[", "[[]"))


def matches_any_path_pattern(path: str, patterns: Iterable[str]) -> bool:
    """A path that ends with a slash is a submodule, in which any file may have changed."""
    return any(_matches_path(path, pattern) for pattern in patterns)


def is_valid_path_pattern(pattern: str) -> bool:
    """Reject the syntax of other tools, which would silently match nothing."""
    is_foreign = (
        pattern.startswith("!") or set(pattern) & set("\\{},") or pattern != pattern.strip()
    )
    segments = _split(pattern)
    return not (
        is_foreign
        or {"", ".", ".."} & set(segments)
        or any("**" in row != "**" for row in segments)
    )


def _split(pattern: str) -> list[str]:
    """As in gitignore(5), a pattern without a leading or inner slash matches at any depth."""
    segments = pattern.removeprefix("./").strip("/").split("/")
    return segments if "/" in pattern.rstrip("/") else ["**", *segments]


def _matches_path(path: str, pattern: str) -> bool:
    """Return whether the pattern matches the path or one of its directories."""
    names = path.rstrip("/").split("/")
    positions = {0}
    for segment in _split(pattern):
        if not positions or (len(names) in positions and path.endswith("/")):
            break
        if segment == "**":
            positions = set(range(min(positions), len(names) + 1))
        else:
            positions = {
                i + 1 for i in positions if i < len(names) and matches_glob(names[i], segment)
            }
    return bool(positions)
