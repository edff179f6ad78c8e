"""A post-deploy check that requests a URL."""

from datetime import datetime
from typing import Final

from audit.outgoing import OutgoingError, send
from catalog.models import Environment
from deployments.checks.kind import CheckKind, Look, Outcome, Wanted

_OK: Final = 200
_STATUSES: Final = range(100, 600)


class HttpProbe(CheckKind):
    """Requests the URL repeatedly. A connection error counts as a failure."""

    name = "http"
    title = "HTTP check"
    needs = {"address": "the URL to request, such as https://payments.example.com/healthz"}
    takes = {
        "status": "the expected status code (default: 200)",
        "contains": "text that the response must contain",
    }

    def complaint(self, config: Wanted) -> str:
        """Require a valid HTTP status code."""
        status = config.get("status", _OK)
        is_valid = type(status) is int and status in _STATUSES
        return "" if is_valid else "status must be an HTTP status code, such as 200."

    def look(self, config: Wanted, environment: Environment, since: datetime) -> Look:
        """Request the URL and check the response."""
        try:
            response = send("GET", config["address"], b"", {})
        except OutgoingError as error:
            return Look(Outcome.BROKEN, error.sentence)
        if response.status != config.get("status", _OK):
            return Look(Outcome.BROKEN, f"The URL returned HTTP {response.status}.")
        if config.get("contains", "") not in response.text:
            return Look(
                Outcome.BROKEN, f"The response does not contain {config['contains']!r:.100}."
            )
        return Look(Outcome.HOLDS, f"The URL returned HTTP {response.status}.")


KIND: Final = HttpProbe()
