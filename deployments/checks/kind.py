"""The base class and result types for post-deploy checks."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from catalog.models import Environment

Wanted = Mapping[str, Any]
"""A check's settings: ``{"kind", "name"?, "minutes", …}``.

No floats, because the approval statement has them.
"""


class Outcome(StrEnum):
    """The outcome of one probe. An inconclusive probe does not count as passing."""

    HOLDS = "holds"
    BROKEN = "broken"
    INCONCLUSIVE = "inconclusive"


@dataclass(frozen=True)
class Look:
    """The outcome of one probe, with a message."""

    outcome: Outcome
    sentence: str


CHECK: Final = "check"
"""The key of the check's settings in a deployment step's record."""
WORD: Final = "word"
"""The key of a manual verification's result in the record: ``succeeded`` or ``failed``."""


class CheckKind(ABC):
    """A kind of post-deploy check.

    Attributes:
        name: the stable identifier used by targets and API clients.
        title: the display name.
        required_fields: the required fields, with a description of each.
        optional_fields: the optional fields.
        is_manual: whether a user reports the result. ``minutes`` is then a deadline.
    """

    name: str
    title: str
    needs: Mapping[str, str] = {}
    takes: Mapping[str, str] = {}
    is_said: bool = False

    def complaint(self, config: Wanted) -> str:
        """Return a validation error for settings that have all required fields, or an empty string."""
        return ""

    @abstractmethod
    def look(self, config: Wanted, environment: Environment, since: datetime) -> Look:
        """Probe once. Errors of the probed system are returned as a result, never raised."""
