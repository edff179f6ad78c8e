"""Errors raised by CI gates."""

from catalog.errors import NotFound, NotPermitted


class WebhookRejected(NotPermitted):
    """A webhook has an invalid signature or body."""

    code = "call_refused"


class UnknownCiGate(NotFound):
    """No CI system is connected at this URL."""
