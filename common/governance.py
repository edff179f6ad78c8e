"""Declare why an action cannot let one person change a protected environment alone.

Every action that writes a table which the evaluation, the clearance check or an executor reads has a
declaration. ``tests/guarantees/inputs/`` derives those actions and tables.
"""

from collections.abc import Callable
from enum import StrEnum
from typing import Any


class Safeguard(StrEnum):
    """Why the action is safe."""

    ONLY_TIGHTENS = "only tightens"
    """It blocks or delays changes, or has no effect of its own on what may be deployed."""
    SECOND_PERSON = "needs a second person"
    """Where it could weaken a protected environment, it waits for or is done by an independent person."""
    AUTHOR_RESPONSIBLE = "makes its author responsible"
    """Its author counts as involved in the change, and so cannot approve it or lift a block on it alone."""
    SYSTEM_ONLY = "system only"
    """Only Gatehouse calls it, to record what it did or observed."""


class Exemption(StrEnum):
    """An intended exception: a permission suffices. docs/internals/guarantees.md lists each by its value."""

    CALENDAR = "Calendar"
    OPERATIONS = "Operations"
    RESULTS = "Reported results"
    MODEL_CARDS = "Model cards"
    ACCOUNTS = "Accounts"
    ADMINISTRATION = "Administration"


def governed[F: Callable[..., Any]](by: Safeguard | Exemption) -> Callable[[F], F]:
    """Attach the declaration to the action. Its behavior does not change."""

    def declare(action: F) -> F:
        action.__dict__["governed_by"] = by
        return action

    return declare
