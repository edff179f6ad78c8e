"""The warnings of a dry run or connection test, stored beside its message."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any


@dataclass(frozen=True)
class TargetWarnings:
    """What a target warned about although it accepted the change.

    Attributes:
        risks: the warnings that approvers see as risks, such as another tool that manages a workload.
        has_cluster_warnings: whether the message quotes warnings of the API server.
    """

    risks: Sequence[str] = ()
    has_cluster_warnings: bool = False

    def serialize(self, at: str) -> dict[str, Any]:
        """Include the result's time, because 0.6.0 replaces a result without its warnings."""
        return asdict(self) | {"at": at}


def parse_warnings(stored: Mapping[str, Any] | None, at: str, message: str) -> TargetWarnings:
    """Return the warnings of the result that has this time and message."""
    if stored and stored["at"] == at:
        return TargetWarnings(stored["risks"], stored["has_cluster_warnings"])
    return _parse_legacy_warnings(message)


def _parse_legacy_warnings(message: str) -> TargetWarnings:
    """Read a message of 0.6.0 or earlier."""
    return TargetWarnings(message.split(" Warning: ")[1:], "Warnings:" in message)
