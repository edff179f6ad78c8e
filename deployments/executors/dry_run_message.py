"""A dry run's message with its warnings."""

from typing import Self

from releases.models.target_warnings import TargetWarnings


class DryRunMessage(str):  # noqa: SLOT000 -- it has an attribute
    """A string, because ``Executor.dry_run`` may also return a plain one."""

    warnings: TargetWarnings

    def __new__(cls, text: str, warnings: TargetWarnings | None = None) -> Self:
        message = super().__new__(cls, text)
        message.warnings = warnings or TargetWarnings()
        return message
