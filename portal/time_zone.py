"""Use the user's time zone on pages. The API, exports and workers always use UTC."""

from collections.abc import Callable
from datetime import tzinfo
from typing import Final
from zoneinfo import ZoneInfo

from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from catalog.models import User
from catalog.zones import COOKIE, zone_named

UNIVERSAL: Final = ZoneInfo("UTC")
_NO_PAGES: Final = ("/api/", "/livez", "/readyz", "/metrics")
"""Paths that are not pages. Health probes must not query the database for the user."""


class TimeZoneMiddleware:
    """Display and parse times in the user's time zone."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        if request.path.startswith(_NO_PAGES):
            return self.get_response(request)
        with timezone.override(zone_of(request)):
            return self.get_response(request)


def zone_of(request: HttpRequest) -> tzinfo:
    """Return the user's chosen time zone, falling back to the browser's and then UTC."""
    user = request.user
    chosen = user.time_zone if isinstance(user, User) else ""
    return zone_named(chosen) or zone_named(request.COOKIES.get(COOKIE, "")) or UNIVERSAL
