"""Errors raised by actions that need a second person."""

from catalog.errors import DomainError, InvalidState
from catalog.models import ConfigChange


class ApprovalRequired(DomainError):
    """The change was stored as a proposal and has not been applied."""

    code = "approval_required"

    def __init__(self, config_change: ConfigChange) -> None:
        super().__init__(
            "This change needs approval from a second person and has not been applied yet. "
            f"It was saved as {config_change}.",
            extra={"config_change": config_change.pk},
        )
        self.config_change = config_change


class ConfigChangeOutdated(InvalidState):
    """The proposal no longer describes what applying it would do."""

    code = "config_change_outdated"
