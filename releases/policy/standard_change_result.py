"""The result of classifying a change request as a standard change."""

from dataclasses import dataclass
from typing import Any

from releases.reasons import Reason


@dataclass(frozen=True)
class StandardChangeResult:
    """The inputs of the classification, and the reasons why the change is not standard."""

    inputs: dict[str, Any]
    reasons: tuple[Reason, ...]

    @property
    def against(self) -> tuple[str, ...]:
        return tuple(reason.text for reason in self.reasons)

    @property
    def is_standard(self) -> bool:
        """Whether the change meets every condition."""
        return not self.reasons

    @property
    def statement_entry(self) -> dict[str, Any]:
        """The result as recorded in the approval statement."""
        return {"result": self.is_standard, "inputs": self.inputs, "against": list(self.against)}
