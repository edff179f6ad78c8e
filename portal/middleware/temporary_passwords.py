"""Require users with a temporary password to change it before doing anything else."""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.accounts.passwords import TEMPORARY_PASSWORD_MESSAGE
from catalog.errors import NotPermitted
from portal.api import errors
from portal.middleware.core import has_bearer_token

EXEMPT_PATHS: Final = ("/accounts/", "/cli/", "/livez", "/readyz", "/metrics")
"""Paths for signing in and out and changing the password, and paths that are not pages."""


class TemporaryPasswordMiddleware:
    """Redirect users with a temporary password to the password page, and deny them API access."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response
        self._exempt_paths = (*EXEMPT_PATHS, settings.STATIC_URL)

    def __call__(self, request: HttpRequest) -> HttpResponse:
        if has_bearer_token(request) or request.path.startswith(self._exempt_paths):
            return self.get_response(request)
        if not getattr(request.user, "password_is_given", False):
            return self.get_response(request)
        if request.path.startswith("/api/"):
            return errors.build_problem_response(
                HTTPStatus.FORBIDDEN, NotPermitted.code, TEMPORARY_PASSWORD_MESSAGE
            )
        return redirect("account_change_password")
