"""The result of classifying a change request as a standard change."""

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class StandardChangeResult:
    """The inputs of the classification, and the reasons why the change is not standard."""

    inputs: dict[str, Any]
    against: tuple[str, ...]

    @property
    def is_standard(self) -> bool:
        """Whether the change meets every condition."""
        return not self.against

    @property
    def statement_entry(self) -> dict[str, Any]:
        """The result as recorded in the approval statement."""
        return {"result": self.is_standard, "inputs": self.inputs, "against": list(self.against)}
