"""Validation errors of a policy document."""

from collections.abc import Collection
from dataclasses import dataclass
from difflib import get_close_matches


@dataclass(frozen=True, slots=True)
class PolicyProblem:
    """An error message for a JSON path such as `$.gates[0].expression`."""

    path: str
    sentence: str

    def __str__(self) -> str:
        return f"{self.path}: {self.sentence}"


def suggest_similar_name(name: str, known: Collection[str]) -> str:
    """Suggest the closest match for an unknown `name`, or list the valid ones."""
    close = get_close_matches(name, known, n=1)
    return f"did you mean {close[0]}?" if close else f"valid values: {', '.join(sorted(known))}."
