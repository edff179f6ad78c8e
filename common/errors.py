"""Base classes of the errors that are reported to users and API clients."""

from typing import ClassVar


class DomainError(Exception):
    """Base class for errors that reject a request from a user or service account.

    Attributes:
        code: stable, machine-readable error code.
        message: names the rule, the offending value and the fix.
        fields: error messages by field name, for invalid input.
        extra: additional fields of the problem details response.
    """

    code: ClassVar[str] = "refused"

    def __init__(
        self,
        message: str,
        *,
        fields: dict[str, list[str]] | None = None,
        extra: dict[str, object] | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        self.fields = fields or {}
        self.extra = extra or {}


class InvalidInput(DomainError):
    """A field has an invalid value."""

    code = "invalid"

    @classmethod
    def for_field(cls, field: str, message: str) -> InvalidInput:
        """Build the error for a single field."""
        return cls(message, fields={field: [message]})
