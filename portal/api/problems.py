"""List the API's error codes for the reference page."""

from collections.abc import Iterator
from functools import cache

from catalog.errors import DomainError
from portal.api.errors import CODE_OF, status_of


def every_error(base: type[DomainError] = DomainError) -> Iterator[type[DomainError]]:
    """Yield the domain error classes of all apps."""
    for error in base.__subclasses__():
        yield error
        yield from every_error(error)


@cache
def problems() -> list[tuple[str, int, str]]:
    """Return ``(code, status, description)`` for each error, sorted by code."""
    by_code = {
        code: (int(status), _OF_THE_PROTOCOL.get(code, "")) for status, code in CODE_OF.items()
    }
    by_code["still_in_progress"] = (
        409,
        "A request with this idempotency key is still in progress.",
    )
    for error in every_error():
        description = (error.__doc__ or "").strip().partition("\n")[0]
        by_code[error.code] = (int(status_of(error)), description)
    return [(code, *rest) for code, rest in sorted(by_code.items())]


_OF_THE_PROTOCOL = {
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
