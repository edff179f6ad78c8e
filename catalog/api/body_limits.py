"""Handling of oversized request bodies."""

from contextlib import suppress
from typing import Final

from django.http import HttpRequest, UnreadablePostError
from rest_framework.exceptions import APIException

MAX_DRAIN_BYTES: Final = 1024 * 1024 * 1024
_CHUNK_BYTES: Final = 256 * 1024


class RequestTooLarge(APIException):
    """The request body exceeds the endpoint's size limit."""

    status_code = 413
    default_code = "too_large"


def drain_request_body(request: HttpRequest) -> None:
    """Discard the rest of the body. Otherwise a client that is still sending gets a connection reset."""
    remaining = MAX_DRAIN_BYTES
    with suppress(UnreadablePostError):  # the client disconnected
        while remaining > 0 and (chunk := request.read(_CHUNK_BYTES)):
            remaining -= len(chunk)
