"""The base class and result types for post-deploy checks."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from catalog.models import Environment

PostDeployCheckConfig = Mapping[str, Any]
"""A check's settings: ``{"kind", "name"?, "minutes", …}``.

No floats, because the approval statement has them.
"""


class ProbeOutcome(StrEnum):
    """The outcome of one probe. An inconclusive probe does not count as passing."""

    PASSING = "holds"
    FAILING = "broken"
    INCONCLUSIVE = "inconclusive"


@dataclass(frozen=True)
class ProbeResult:
    """The outcome of one probe, with a message."""

    outcome: ProbeOutcome
    message: str


CHECK_KEY: Final = "check"
"""The key of the check's settings in a deployment step's record."""
MANUAL_RESULT_KEY: Final = "word"
"""The key of a manual verification's result in the record: ``succeeded`` or ``failed``."""


class PostDeployCheckKind(ABC):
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
    required_fields: Mapping[str, str] = {}
    optional_fields: Mapping[str, str] = {}
    is_manual: bool = False

    def validate(self, config: PostDeployCheckConfig) -> str:
        """Return a validation error for settings that have all required fields, or an empty string."""
        return ""

    @abstractmethod
    def probe(
        self, config: PostDeployCheckConfig, environment: Environment, since: datetime
    ) -> ProbeResult:
        """Probe once. Errors of the probed system are returned as a result, never raised."""
