"""List the API's error codes for the reference page."""

from collections.abc import Iterator
from functools import cache

from catalog.errors import DomainError
from portal.api.errors import CODE_BY_STATUS, get_error_status


def iter_error_classes(base: type[DomainError] = DomainError) -> Iterator[type[DomainError]]:
    """Yield the domain error classes of all apps."""
    for error in base.__subclasses__():
        yield error
        yield from iter_error_classes(error)


@cache
def list_error_codes() -> list[tuple[str, int, str]]:
    """Return ``(code, status, description)`` for each error, sorted by code."""
    by_code = {
        code: (int(status), _HTTP_ERROR_DESCRIPTIONS.get(code, ""))
        for status, code in CODE_BY_STATUS.items()
    }
    by_code["still_in_progress"] = (
        409,
        "A request with this idempotency key is still in progress.",
    )
    for error in iter_error_classes():
        description = (error.__doc__ or "").strip().partition("\n")[0]
        by_code[error.code] = (int(get_error_status(error)), description)
    return [(code, *rest) for code, rest in sorted(by_code.items())]


_HTTP_ERROR_DESCRIPTIONS = {
    "malformed": "The request body is not valid JSON.",
    "not_authenticated": "The token is missing or invalid.",
    "method_not_allowed": "The endpoint does not support this method.",
    "not_acceptable": "The API only responds with JSON.",
    "too_large": "The request body is too large.",
    "unsupported_media_type": "The endpoint does not support the content type of the request.",
    "idempotency_key_reused": "The idempotency key was already used with a different path or body.",
    "throttled": "Too many requests. Retry after the number of seconds in Retry-After.",
    "internal_error": "An internal server error occurred.",
    "no_room": "The server's disk is full.",
    "unavailable": "A service that Gatehouse depends on is unavailable.",
}
