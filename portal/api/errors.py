"""Map exceptions to HTTP statuses and RFC 9457 problem details.

Malformed input and invalid field values both return 400. Status 422 is used only for a reused
idempotency key.
"""

import errno
from collections.abc import Iterator, Mapping
from http import HTTPStatus
from typing import Any

import structlog
from django.conf import settings
from django.core.exceptions import PermissionDenied
from django.db import InterfaceError, OperationalError
from django.http import Http404, HttpResponse
from rest_framework import exceptions as drf
from rest_framework.response import Response

from audit.errors import NotRecordable
from audit.restored import RestoredFromBackup
from catalog import errors as catalog
from catalog.protection.errors import ApprovalRequired
from portal.api.renderers import dumps
from releases import errors as releases

log = structlog.get_logger(__name__)

CONTENT_TYPE = "application/problem+json"

STATUS_OF: dict[type[catalog.DomainError], HTTPStatus] = {
    ApprovalRequired: HTTPStatus.ACCEPTED,
    catalog.InvalidInput: HTTPStatus.BAD_REQUEST,
    catalog.NotPermitted: HTTPStatus.FORBIDDEN,
    catalog.NotFound: HTTPStatus.NOT_FOUND,
    catalog.Conflict: HTTPStatus.CONFLICT,
    catalog.WrongMoment: HTTPStatus.CONFLICT,
    releases.NotAnApprover: HTTPStatus.FORBIDDEN,
    releases.SelfApproval: HTTPStatus.FORBIDDEN,
    catalog.Unavailable: HTTPStatus.SERVICE_UNAVAILABLE,
    releases.EvidenceNotKept: HTTPStatus.INSUFFICIENT_STORAGE,
    releases.EvidenceLost: HTTPStatus.GONE,
}
"""An unlisted error gets the status of its nearest listed base class."""

CODE_OF: dict[int, str] = {
    HTTPStatus.BAD_REQUEST: "malformed",
    HTTPStatus.UNAUTHORIZED: "not_authenticated",
    HTTPStatus.FORBIDDEN: "not_permitted",
    HTTPStatus.NOT_FOUND: "not_found",
    HTTPStatus.METHOD_NOT_ALLOWED: "method_not_allowed",
    HTTPStatus.NOT_ACCEPTABLE: "not_acceptable",
    HTTPStatus.CONFLICT: "conflict",
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "too_large",
    HTTPStatus.UNSUPPORTED_MEDIA_TYPE: "unsupported_media_type",
    HTTPStatus.UNPROCESSABLE_ENTITY: "idempotency_key_reused",
    HTTPStatus.TOO_MANY_REQUESTS: "throttled",
    HTTPStatus.INTERNAL_SERVER_ERROR: "internal_error",
    HTTPStatus.SERVICE_UNAVAILABLE: "unavailable",
    HTTPStatus.INSUFFICIENT_STORAGE: "no_room",
}

NOT_FOUND = "The resource does not exist, or you do not have access to it."
INTERNAL = "An internal server error occurred. The request ID is in the server log."
NO_DATABASE = (
    "The database did not respond in time, so the request may or may not have been applied. "
    "Check the current state before retrying."
)
NO_ROOM = "The server has no disk space for the request body. Nothing was changed. Try again later."
_NO_ROOM: frozenset[int] = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EROFS})


def status_of(error: type[catalog.DomainError]) -> HTTPStatus:
    """Return the HTTP status for a domain error class.

    Raises:
        LookupError: Neither the class nor any of its bases is listed.
    """
    for ancestor in error.__mro__:
        if ancestor in STATUS_OF:
            return STATUS_OF[ancestor]
    raise LookupError(f"No HTTP status is defined for {error.__name__} in portal.api.errors.")


def document(
    status: int,
    code: str,
    detail: str,
    *,
    fields: Mapping[str, list[str]] | None = None,
    extra: Mapping[str, object] | None = None,
) -> dict[str, Any]:
    """Build a problem document. ``fields`` becomes ``errors``; ``extra`` adds top-level fields."""
    problem: dict[str, Any] = {
        "type": f"{settings.PUBLIC_URL}/api/v1/docs/#problem-{code}",
        "title": code.replace("_", " ").capitalize(),
        "status": int(status),
        "detail": detail,
        "code": code,
    }
    if fields:
        problem["errors"] = dict(fields)
    return {**(extra or {}), **problem}


def response(status: int, code: str, detail: str, **members: Any) -> HttpResponse:
    """Build a problem response for use outside DRF views."""
    return response_of(document(status, code, detail, **members))


def response_of(problem: Mapping[str, Any]) -> HttpResponse:
    """Wrap a problem document in a Django response."""
    return HttpResponse(dumps(problem), status=problem["status"], content_type=CONTENT_TYPE)


def exception_handler(error: Exception, _context: Mapping[str, Any]) -> Response | None:
    """Convert a view's exception to a problem. Return None to let Django log it and send a 500."""
    if isinstance(error, Http404):
        error = drf.NotFound(NOT_FOUND)
    elif isinstance(error, PermissionDenied):
        error = drf.PermissionDenied()
    if isinstance(error, ApprovalRequired):
        return Response({**error.extra, "detail": error.sentence}, status=status_of(type(error)))
    if isinstance(error, catalog.DomainError):
        status = status_of(type(error))
        problem = document(
            status, error.code, error.sentence, fields=error.fields, extra=error.extra
        )
        return Response(problem, status=status, content_type=CONTENT_TYPE)
    if isinstance(error, NotRecordable):
        problem = document(HTTPStatus.BAD_REQUEST, error.code, error.sentence)
        return Response(problem, status=HTTPStatus.BAD_REQUEST, content_type=CONTENT_TYPE)
    if isinstance(error, drf.APIException):
        return _of_framework(error)
    outage = of_failure(error)
    return Response(outage, status=outage["status"], content_type=CONTENT_TYPE) if outage else None


def of_failure(error: Exception) -> dict[str, Any] | None:
    """Return the problem for a database or disk failure, or None for any other exception."""
    if isinstance(error, RestoredFromBackup):
        status, message = HTTPStatus.SERVICE_UNAVAILABLE, str(error)
    elif isinstance(error, OperationalError | InterfaceError):
        status, message = HTTPStatus.SERVICE_UNAVAILABLE, NO_DATABASE
    elif isinstance(error, OSError) and error.errno in _NO_ROOM:
        status, message = HTTPStatus.INSUFFICIENT_STORAGE, NO_ROOM
    else:
        return None
    log.error("unavailable", exc_info=error)
    return document(status, CODE_OF[status], message)


def _of_framework(error: drf.APIException) -> Response:
    headers: dict[str, str] = {}
    if challenge := getattr(error, "auth_header", None):
        headers["WWW-Authenticate"] = challenge
    wait: float | None = getattr(error, "wait", None)
    if wait is not None:
        headers["Retry-After"] = str(max(1, round(wait)))
    code = CODE_OF.get(error.status_code, "refused")
    if isinstance(error, drf.ValidationError):
        fields = dict(_sentences(error.detail))
        detail = _summary(fields)
        problem = document(error.status_code, catalog.InvalidInput.code, detail, fields=fields)
    else:
        problem = document(error.status_code, code, str(error.detail))
    return Response(problem, status=error.status_code, headers=headers, content_type=CONTENT_TYPE)


def _sentences(detail: Any, path: str = "") -> Iterator[tuple[str, list[str]]]:
    """Flatten DRF's nested errors to ``("source.authors[0].email", [message])``."""
    if isinstance(detail, Mapping):
        for name, child in detail.items():
            yield from _sentences(child, _joined(path, name))
    elif isinstance(detail, list) and any(isinstance(child, Mapping | list) for child in detail):
        for index, child in enumerate(detail):
            if child:
                yield from _sentences(child, f"{path}[{index}]")
    elif isinstance(detail, list):
        yield path or "body", [str(message) for message in detail]
    else:
        yield path or "body", [str(detail)]


def _joined(path: str, name: object) -> str:
    if name == "non_field_errors":
        return path
    if isinstance(name, int):
        return f"{path}[{name}]"
    return f"{path}.{name}" if path else str(name)


def _summary(fields: Mapping[str, list[str]]) -> str:
    if len(fields) == 1:
        field, messages = next(iter(fields.items()))
        return f"{field}: {messages[0]}"
    return f"{len(fields)} fields are invalid: {', '.join(fields)}."
