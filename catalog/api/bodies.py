"""Handling of oversized request bodies."""

from contextlib import suppress
from typing import Final

from django.http import HttpRequest, UnreadablePostError
from rest_framework.exceptions import APIException

DRAINED_AT_MOST: Final = 1024 * 1024 * 1024
_BLOCK: Final = 256 * 1024


class TooLarge(APIException):
    """The request body exceeds the endpoint's size limit."""

    status_code = 413
    default_code = "too_large"


def drain(request: HttpRequest) -> None:
    """Discard the rest of the body. Otherwise a client that is still sending gets a connection reset."""
    remaining = DRAINED_AT_MOST
    with suppress(UnreadablePostError):  # the client disconnected
        while remaining > 0 and (chunk := request.read(_BLOCK)):
            remaining -= len(chunk)
