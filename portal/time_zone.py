"""Use the user's time zone on pages. The API, exports and workers always use UTC."""

from collections.abc import Callable
from datetime import tzinfo
from typing import Final
from zoneinfo import ZoneInfo

from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from catalog.models import User
from catalog.zones import TIME_ZONE_COOKIE, find_zone

UTC_ZONE: Final = ZoneInfo("UTC")
_EXEMPT_PATHS: Final = ("/api/", "/livez", "/readyz", "/metrics")
"""Paths that are not pages. Health probes must not query the database for the user."""


class TimeZoneMiddleware:
    """Display and parse times in the user's time zone."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        if request.path.startswith(_EXEMPT_PATHS):
            return self.get_response(request)
        with timezone.override(get_request_time_zone(request)):
            return self.get_response(request)


def get_request_time_zone(request: HttpRequest) -> tzinfo:
    """Return the user's chosen time zone, falling back to the browser's and then UTC."""
    user = request.user
    chosen = user.time_zone if isinstance(user, User) else ""
    return find_zone(chosen) or find_zone(request.COOKIES.get(TIME_ZONE_COOKIE, "")) or UTC_ZONE
