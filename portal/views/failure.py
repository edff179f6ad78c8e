"""The server error handler."""

import sys
from http import HTTPStatus
from typing import Final

from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse
from django.template import loader
from django.views.defaults import server_error

from audit.restored import RestoredFromBackup

AGAIN_AFTER: Final = 5


def failed(request: HttpRequest) -> HttpResponse:
    """Render a 503 page for database outages, otherwise a 500 page. Runs no queries."""
    error = sys.exc_info()[1]
    if isinstance(error, OperationalError | InterfaceError):
        restored = str(error) if isinstance(error, RestoredFromBackup) else ""
        page = loader.render_to_string("503.html", {"restored": restored})
        return HttpResponse(
            page,
            status=HTTPStatus.SERVICE_UNAVAILABLE,
            headers={"Retry-After": str(AGAIN_AFTER)},
        )
    return server_error(request)
