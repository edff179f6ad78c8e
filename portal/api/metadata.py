"""Metadata for OPTIONS responses: the endpoint's name and media types."""

from typing import Any

from rest_framework.metadata import SimpleMetadata
from rest_framework.request import Request


class MinimalMetadata(SimpleMetadata):
    """Omit field metadata: it is in the schema, and computing it would run part of the view."""

    def determine_actions(self, request: Request, view: Any) -> dict[str, Any]:
        """Return no actions, so that the response omits the field."""
        return {}
