"""What the notifier's process does for other systems: ``ERRAND`` in an app's ``errand.py``."""

from collections.abc import Sequence
from functools import cache
from typing import Protocol

from common.plugins import load_app_modules


class Errand(Protocol):
    """Work for many receivers, none of which waits for another."""

    name: str

    def look(self) -> None:
        """Find out what is new. Called twice a second, so it is one quick statement when nothing is."""

    def due(self) -> Sequence[int]:
        """Return for whom there is something to do now."""

    def run(self, pk: int, *, worker: str) -> None:
        """Do it; in a thread of its own."""


@cache
def errands() -> Sequence[Errand]:
    """Return those of every app."""
    return [module.ERRAND for module in load_app_modules("errand")]
