"""Errors raised when recording audit events."""


class InvalidAuditEvent(ValueError):
    """An event's data is too large or has no canonical form.

    Has the same attributes as the domain errors, which this app cannot import.

    Attributes:
        code: A stable, machine-readable error code.
        message: The human-readable message.
    """

    code = "not_recordable"

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message
