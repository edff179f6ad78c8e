"""What every app erases of a person beside the log: ``erase`` in its ``erasure.py``."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from audit.privacy.taking import Taken
from common.plugins import load_app_modules


@dataclass
class Erased:
    """What an app has erased.

    Attributes:
        counts: how much, by kind: words that people read, such as "comments".
        taken: values of the log that went with it although they stood under somebody else's key.
    """

    counts: dict[str, int] = field(default_factory=dict)
    taken: list[Taken] = field(default_factory=list)


class Eraser(Protocol):
    """Erases in the transaction of the erasure; sees the account as the erasers before it left it."""

    def __call__(self, person: Any) -> Erased:
        """Erase what this app knows of the person."""


def erasers() -> Sequence[Eraser]:
    """Return the erasers, from the app that stands highest downwards: names are still known above."""
    return [module.erase for module in reversed(load_app_modules("erasure"))]
