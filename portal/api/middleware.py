"""Return problem details for all errors under /api/, including those raised before a view runs."""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from django.http import HttpRequest, HttpResponse

from portal.api import errors

_MESSAGES: Final[dict[int, str]] = {
    HTTPStatus.BAD_REQUEST: "The request has an invalid URL, host or header.",
    HTTPStatus.FORBIDDEN: "Request denied. Writes that use a session must include a CSRF token.",
    HTTPStatus.NOT_FOUND: errors.NOT_FOUND_MESSAGE,
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "The request body is too large for this endpoint.",
    HTTPStatus.INTERNAL_SERVER_ERROR: errors.INTERNAL_ERROR_MESSAGE,
}
_MISSING_SLASH_MESSAGE: Final = (
    "Endpoint not found. API paths end with a slash, and write requests are not redirected."
)


class ProblemMiddleware:
    """Convert Django's error pages under /api/ to RFC 9457 problem details."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        response = self.get_response(request)
        if not request.path.startswith("/api/"):
            return response
        if response.status_code == HTTPStatus.MOVED_PERMANENTLY and request.method not in {
            "GET",
            "HEAD",
        }:
            # Clients follow a redirected POST with a GET, which would silently drop the change.
            return errors.build_problem_response(
                HTTPStatus.NOT_FOUND, "not_found", _MISSING_SLASH_MESSAGE
            )
        if response.status_code < HTTPStatus.BAD_REQUEST or _is_json(response):
            return response
        return _convert_to_problem(response)


def _is_json(response: HttpResponse) -> bool:
    return response.get("Content-Type", "").startswith(
        ("application/problem+json", "application/json")
    )


def _convert_to_problem(response: HttpResponse) -> HttpResponse:
    status = response.status_code
    code = errors.CODE_BY_STATUS.get(status, "refused")
    return errors.build_problem_response(
        status, code, _MESSAGES.get(status, "The request was rejected.")
    )
