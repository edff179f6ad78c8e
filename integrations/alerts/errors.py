"""Errors raised for alerts and alert sources."""

from catalog.errors import InvalidInput, NotPermitted


class InvalidAlertSource(InvalidInput):
    """The alert source's configuration is invalid."""

    code = "source_refused"


class InvalidAlertPayload(InvalidInput):
    """The payload is not valid for the source's type."""

    code = "signal_refused"


class UnknownAlertSource(NotPermitted):
    """The source name, token or signature is invalid."""

    code = "unknown_sender"
