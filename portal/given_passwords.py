"""Require users with a temporary password to change it before doing anything else."""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect

from catalog.errors import NotPermitted
from catalog.passwords import TEMPORARY_PASSWORD
from portal.api import errors
from portal.middleware import bears_a_token

WITHOUT: Final = ("/accounts/", "/cli/", "/livez", "/readyz", "/metrics")
"""Paths for signing in and out and changing the password, and paths that are not pages."""


class GivenPasswordMiddleware:
    """Redirect users with a temporary password to the password page, and deny them API access."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response
        self._without = (*WITHOUT, settings.STATIC_URL)

    def __call__(self, request: HttpRequest) -> HttpResponse:
        if bears_a_token(request) or request.path.startswith(self._without):
            return self.get_response(request)
        if not getattr(request.user, "password_is_given", False):
            return self.get_response(request)
        if request.path.startswith("/api/"):
            return errors.response(HTTPStatus.FORBIDDEN, NotPermitted.code, TEMPORARY_PASSWORD)
        return redirect("account_change_password")
