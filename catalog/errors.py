"""Domain errors. ``portal/api/errors.py`` maps them to HTTP status codes."""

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
        self.sentence = message
        self.fields = fields or {}
        self.extra = extra or {}


class InvalidInput(DomainError):
    """A field has an invalid value."""

    code = "invalid"

    @classmethod
    def of(cls, field: str, message: str) -> "InvalidInput":
        """Build the error for a single field."""
        return cls(message, fields={field: [message]})


class NotPermitted(DomainError):
    """The user can see the object but lacks permission for the action."""

    code = "not_permitted"


class NotFound(DomainError):
    """The object does not exist or the user cannot see it. The two cases are indistinguishable on purpose."""

    code = "not_found"


class Conflict(DomainError):
    """The request conflicts with existing data."""

    code = "conflict"


class Unavailable(DomainError):
    """A required service is unavailable. Nothing was changed."""

    code = "unavailable"


class Held(Conflict):
    """A legal hold prevents the action."""

    code = "held"


class AlreadyExists(Conflict):
    """An object with the same name already exists."""

    code = "already_exists"


class DigestConflict(Conflict):
    """The version label is already registered with a different digest. Labels cannot be reassigned."""

    code = "digest_conflict"


class WrongMoment(DomainError):
    """The action is not allowed in the object's current state."""

    code = "wrong_moment"
