"""Core middleware: client address, sessions, security headers, body size and audit origin."""

import ipaddress
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final

import structlog
from django.conf import settings
from django.contrib.auth import middleware as auth_middleware
from django.contrib.messages import middleware as message_middleware
from django.contrib.sessions import middleware as session_middleware
from django.http import HttpRequest, HttpResponse
from django.template import loader
from django.utils.csp import CSP, build_policy

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.api.body_limits import drain_request_body
from portal.api import errors
from portal.api.idempotency import authenticate_request
from portal.api.parsers import MAX_JSON_BODY_BYTES
from report_formats.parsing.bounded_read import format_byte_size

_MULTIPART_OVERHEAD_BYTES: Final = 1024 * 1024
"""Allowance for the other fields and boundaries of a multipart upload."""
_GUNICORN_DRAIN_BYTES: Final = 64 * 1024
"""Gunicorn drains this much of an unread body (``_DRAIN_MAX_BYTES`` in its http/parser.py)."""


class ClientAddressMiddleware:
    """Set ``REMOTE_ADDR`` to the client's address instead of the proxy's.

    Sign-in rate limits, the request log and the audit log use this address. Each of the
    ``TRUSTED_PROXIES`` appends its peer to ``X-Forwarded-For``, so the client is that many entries
    from the right. Entries further left can be forged.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        forwarded = request.headers.get("X-Forwarded-For", "").split(",")
        if 0 < settings.TRUSTED_PROXIES <= len(forwarded):
            client_ip = _strip_port(forwarded[-settings.TRUSTED_PROXIES].strip())
            if _is_ip_address(client_ip):
                request.META["REMOTE_ADDR"] = client_ip
        return self.get_response(request)


def _strip_port(entry: str) -> str:
    """Azure Application Gateway appends ``IP:port`` (see its FAQ). IPv6 needs brackets for that."""
    if entry.startswith("["):
        return entry[1:].partition("]")[0]
    return entry.partition(":")[0] if entry.count(":") == 1 else entry


def _is_ip_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def has_bearer_token(request: HttpRequest) -> bool:
    """Return whether this is an API request with a bearer token, which needs no session."""
    authorization = request.META.get("HTTP_AUTHORIZATION", "")
    return request.path.startswith("/api/") and authorization[:7].lower() == "bearer "


class SessionMiddleware(session_middleware.SessionMiddleware):
    """Django's session middleware, skipped for token requests."""

    def __call__(self, request: HttpRequest) -> Any:
        if has_bearer_token(request):
            return self.get_response(request)
        return super().__call__(request)


class AuthenticationMiddleware(auth_middleware.AuthenticationMiddleware):
    """Django's authentication middleware, skipped for token requests."""

    def __call__(self, request: HttpRequest) -> Any:
        if has_bearer_token(request):
            return self.get_response(request)
        return super().__call__(request)


class MessageMiddleware(message_middleware.MessageMiddleware):
    """Django's message middleware, skipped for token requests."""

    def __call__(self, request: HttpRequest) -> Any:
        if has_bearer_token(request):
            return self.get_response(request)
        return super().__call__(request)


class ContentPolicyMiddleware:
    """Add default Content-Security-Policy and Cache-Control headers.

    The policy uses no nonces, so it is built once. Unless the view specifies otherwise, only the
    browser may cache the response, and it must revalidate before reuse.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response
        self._policy = build_policy(settings.SECURE_CSP)

    def __call__(self, request: HttpRequest) -> HttpResponse:
        response = self.get_response(request)
        response.headers.setdefault(CSP.HEADER_ENFORCE.value, self._policy)
        response.headers.setdefault("Cache-Control", "private, no-cache")
        return response


class BodySizeMiddleware:
    """Reject oversized request bodies before any data is stored.

    Otherwise Django would write uploads to disk as they arrive, even from unauthorized clients.
    Django treats a body without Content-Length as empty.

    The body of a rejected request is drained before responding. Otherwise a client that is still
    sending, or that reuses the connection, would get a connection reset.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        content_length = request.META.get("CONTENT_LENGTH") or "0"
        length = int(content_length) if content_length.isdecimal() else 0
        response = (
            _build_too_large_response(request, length)
            if length > _get_max_body_bytes()
            else self.get_response(request)
        )
        is_rejected = response.status_code >= HTTPStatus.BAD_REQUEST
        # Drain large bodies only for authenticated clients.
        if (
            is_rejected
            and length > _GUNICORN_DRAIN_BYTES
            and authenticate_request(request) is not None
        ):
            drain_request_body(request)
        return response


def _build_too_large_response(request: HttpRequest, length: int) -> HttpResponse:
    status = HTTPStatus.REQUEST_ENTITY_TOO_LARGE
    if request.path.startswith("/api/"):
        message = (
            f"The request body ({format_byte_size(length)}) exceeds the limit of "
            f"{format_byte_size(settings.EVIDENCE_MAX_BYTES)} for a report or "
            f"{format_byte_size(MAX_JSON_BODY_BYTES)} for JSON."
        )
        return errors.build_problem_response(status, "too_large", message)
    page = loader.render_to_string("413.html", {"largest": settings.EVIDENCE_MAX_BYTES})
    return HttpResponse(page, status=status)


def _get_max_body_bytes() -> int:
    """Return the largest body size that any endpoint accepts, in bytes."""
    return max(int(settings.EVIDENCE_MAX_BYTES), MAX_JSON_BODY_BYTES) + _MULTIPART_OVERHEAD_BYTES


class OriginMiddleware:
    """Attach the channel, request ID and client address to the request's audit events."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponse]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponse:
        request_id = structlog.contextvars.get_contextvars().get("request_id", "")
        channel = "api" if request.path.startswith("/api/") else "page"
        origin = RequestOrigin(channel, str(request_id), request.META.get("REMOTE_ADDR", ""))
        with use_request_origin(origin):
            return self.get_response(request)
