"""Errors in configuring streaming destinations and delivering records."""

from typing import ClassVar


class StreamingError(Exception):
    """A streaming operation is invalid.

    Has the same attributes as the domain errors, which this app cannot import.

    Attributes:
        code: A stable, machine-readable error code.
        message: The human-readable message.
        field: The invalid field, if any.
    """

    code: ClassVar[str] = "invalid"

    def __init__(self, message: str, *, field: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.field = field


class StreamingPermissionDenied(StreamingError):
    """The account lacks permission to manage streaming destinations."""

    code = "not_permitted"


class StreamingInvalidState(StreamingError):
    """The operation is not allowed in the destination's current state."""

    code = "wrong_moment"


class DeliveryError(Exception):
    """Records were not delivered. ``message`` is a human-readable message without secrets."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class TransientDeliveryError(DeliveryError):
    """The destination is unavailable or throttling. The same records are retried later.

    Attributes:
        wait: The delay in seconds that the destination requested, if any.
    """

    def __init__(self, message: str, *, wait: float | None = None) -> None:
        super().__init__(message)
        self.wait = wait


class RecordsRejected(DeliveryError):
    """The destination rejected these specific records."""
