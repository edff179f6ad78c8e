"""Absolute links to this installation."""

from typing import Final

from django.conf import settings
from django.http import HttpRequest

DEFAULT_PUBLIC_URL: Final = "http://localhost:8000"


def build_public_url(request: HttpRequest, path: str = "") -> str:
    """Return a link to the path, by default the request's own with its query.

    A proxy can replace the request's host, so that is used only if ``PUBLIC_URL`` is not configured.
    """
    if settings.PUBLIC_URL == DEFAULT_PUBLIC_URL:
        return request.build_absolute_uri(path or None)
    return f"{settings.PUBLIC_URL.rstrip('/')}{path or request.get_full_path()}"
