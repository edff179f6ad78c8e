"""Mask exposed names in responses.

They were copied into error messages, diffs and log entries, which cannot all be rewritten. The references
keep the name too, because it may be that of a real file.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from django.conf import settings
from django.db import DatabaseError
from django.http import HttpRequest, HttpResponse
from django.http.response import HttpResponseBase

from catalog.secrets.models import ExposedSecret
from common.secret_names import mask_name

_RELOAD_SECONDS: Final = 30


class _ExposedNames:
    """This process's copy of the names, so that a request needs no query."""

    def __init__(self) -> None:
        self.masks: dict[str, str] = {}
        self._reload_at = 0.0

    def __contains__(self, name: str) -> bool:
        return name in self.masks

    def reload(self) -> None:
        names = ExposedSecret.objects.masked().values_list("name", flat=True)
        self.masks = {name: mask_name(name) for name in sorted(names, key=len, reverse=True)}
        self._reload_at = time.monotonic() + _RELOAD_SECONDS

    def reload_if_due(self) -> None:
        if settings.RELOAD_EXPOSED_NAMES and time.monotonic() >= self._reload_at:
            with suppress(DatabaseError):  # the view reports the outage
                self.reload()

    def unmask(self, shown: str) -> list[str]:
        """Return the names that are displayed as this text. Use them only to look up rows."""
        return [shown, *(name for name, mask in self.masks.items() if mask == shown)]


exposed_names: Final = _ExposedNames()


class MaskingMiddleware:
    """Leaves out downloads and ``no-transform`` responses, whose bytes are checked against a hash."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        if settings.SESSION_COOKIE_NAME in request.COOKIES or "HTTP_AUTHORIZATION" in request.META:
            exposed_names.reload_if_due()
        response = self.get_response(request)
        if exposed_names.masks and isinstance(response, HttpResponse) and _is_displayed(response):
            for name, mask in exposed_names.masks.items():
                response.content = response.content.replace(name.encode(), mask.encode())
        return response


def _is_displayed(response: HttpResponse) -> bool:
    return (
        any(kind in response.get("Content-Type", "") for kind in ("html", "json"))
        and "Content-Disposition" not in response
        and "no-transform" not in response.get("Cache-Control", "")
    )
