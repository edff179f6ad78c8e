"""The `when` section of an approval rule."""

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Final

from common.path_patterns import matches_any_path_pattern, matches_glob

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
        return matches_any_path_pattern(path, self.paths)
