"""Version ranges such as ``>=2.0, <2.17.1 || =1.2.17``."""

import re
from dataclasses import dataclass
from typing import Final

from deployments.inventory.version_order import compare_versions

_CONSTRAINT: Final = re.compile(r"(<=|>=|==|!=|<|>|=|)((?:v|go)?[0-9][0-9A-Za-z.+_~^:!-]*)")
_ACCEPTED_ORDERS: Final = {
    "<": {-1},
    "<=": {-1, 0},
    "": {0},
    "=": {0},
    "==": {0},
    "!=": {-1, 1},
    ">=": {0, 1},
    ">": {1},
}


@dataclass(frozen=True)
class VersionRange:
    """Alternatives, each a list of (operator, version) that must all hold."""

    alternatives: tuple[tuple[tuple[str, str], ...], ...]

    @classmethod
    def parse(cls, text: str) -> "VersionRange":
        """Parse a range.

        Raises:
            ValueError: with a message for the user.
        """
        return cls(tuple(_parse_alternative(part) for part in text.split("||")))

    def contains(self, ecosystem: str, version: str) -> bool | None:
        """Return whether the version is in the range, or None if it cannot be compared."""
        answers: set[bool | None] = set()
        for constraints in self.alternatives:
            results = {_satisfies(ecosystem, version, *constraint) for constraint in constraints}
            answers.add(False if False in results else None if None in results else True)
        return True if True in answers else None if None in answers else False


def _parse_alternative(text: str) -> tuple[tuple[str, str], ...]:
    constraints = []
    for part in re.sub(r"(?<=[<>=])\s+", "", text).replace(",", " ").split() or [""]:
        match = _CONSTRAINT.fullmatch(part)
        if match is None or part.lower().endswith(".x"):
            raise ValueError(
                f"“{part}” is not a version comparison. Use <, <=, =, !=, >= or >, as in “>=2.0, <2.17.1”."
            )
        constraints.append((match[1], match[2]))
    if len(constraints) > 1 and any(operator in {"", "=", "=="} for operator, _ in constraints):
        raise ValueError(
            f"“{text.strip()}” combines an exact version with another condition. Use || for alternatives."
        )
    return tuple(constraints)


def _satisfies(ecosystem: str, version: str, operator: str, bound: str) -> bool | None:
    try:
        return compare_versions(ecosystem, version, bound) in _ACCEPTED_ORDERS[operator]
    except ValueError:
        return None
