"""Collect the problems found during verification."""

from collections import Counter
from typing import Final

MAX_MESSAGES_PER_KIND: Final = 5
"""Further problems of the same kind are only counted, to keep the report readable."""


class ProblemCollector:
    """Counts all problems and keeps the first few messages of each kind."""

    def __init__(self) -> None:
        self._messages: list[str] = []
        self._counts: Counter[str] = Counter()

    def add(self, kind: str, message: str) -> None:
        """Add a problem. ``kind`` groups similar problems."""
        self._counts[kind] += 1
        if self._counts[kind] <= MAX_MESSAGES_PER_KIND:
            self._messages.append(message)

    def __bool__(self) -> bool:
        return bool(self._counts)

    def get_messages(self) -> list[str]:
        """Return the messages, followed by the number omitted for each kind."""
        summaries = [
            f"Omitted {count - MAX_MESSAGES_PER_KIND} more problems of type “{kind}”."
            for kind, count in self._counts.items()
            if count > MAX_MESSAGES_PER_KIND
        ]
        return self._messages + summaries
