"""Load the ``erase`` function from each app's ``erasure.py``."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from audit.privacy.deletion import ErasedCommitment
from common.plugins import load_app_modules


@dataclass
class ErasureResult:
    """The data that one app erased.

    Attributes:
        counts: The number of erased items by human-readable label, such as "comments".
        taken: Log values that were also removed although they used another subject's key.
    """

    counts: dict[str, int] = field(default_factory=dict)
    taken: list[ErasedCommitment] = field(default_factory=list)


class ErasureHandler(Protocol):
    """Runs in the erasure's transaction and sees the changes made by earlier erasers."""

    def __call__(self, person: Any) -> ErasureResult:
        """Erase this app's data about the user."""


def load_erasure_handlers() -> Sequence[ErasureHandler]:
    """Return the erasers in reverse app order, so that higher layers can still read names."""
    return [module.erase for module in reversed(load_app_modules("erasure"))]
