"""Handle requests from expired sessions so that they never appear to succeed."""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final
from urllib.parse import urlsplit

from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse

UNSENT_FORM_QUERY_PARAMETER: Final = "unsent"
"""A query parameter that tells the sign-in page that a submitted form was not saved."""


class SessionExpiryMiddleware:
    """Return 401 to htmx requests, and flag lost POSTs, when redirecting to the sign-in page."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        response = self.get_response(request)
        if not _is_sign_in_redirect(response) or request.user.is_authenticated:
            return response
        if request.headers.get("HX-Request"):
            # Otherwise htmx would swap the sign-in page into the current page.
            return HttpResponse("Your session has expired.", status=HTTPStatus.UNAUTHORIZED)
        if request.method == "POST":
            response["Location"] = f"{response['Location']}&{UNSENT_FORM_QUERY_PARAMETER}=1"
        return response


def _is_sign_in_redirect(response: HttpResponse) -> bool:
    if not isinstance(response, HttpResponseRedirect):
        return False
    location = urlsplit(response.url)
    return location.path == reverse("account_login") and "next=" in location.query
