"""The `when` section of an approval rule."""

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Final

from releases.gates.gate import matches_glob

CONFIGURATION_KIND: Final = "configuration"
"""In `kinds`, it stands for every change that is not a new artifact."""


@dataclass(frozen=True, slots=True)
class RuleCondition:
    """The changes that a rule applies to. One match is enough."""

    kinds: tuple[str, ...] = ()
    artifacts: tuple[str, ...] = ()
    paths: tuple[str, ...] = ()
    gates: tuple[str, ...] = ()

    @property
    def terms(self) -> frozenset[tuple[str, str]]:
        """Each field's name with each of its values."""
        return frozenset(
            (row.name, value) for row in fields(self) for value in getattr(self, row.name)
        )

    def matches_item(self, kind: str, names: Sequence[str]) -> bool:
        return kind in self.kinds or any(
            matches_glob(name, glob) for name in names for glob in self.artifacts
        )

    def matches_path(self, path: str) -> bool:
        """A path that ends with a slash is a submodule, in which any file may have changed."""
        return any(_matches_path(path, pattern) for pattern in self.paths)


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
