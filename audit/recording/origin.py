"""The origin of the current request, set by middleware, tasks and commands and recorded with events.

The actor is always passed explicitly. The origin affects no business rule, so a context variable
carries it.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace


@dataclass(frozen=True)
class RequestOrigin:
    """How a request reached Gatehouse."""

    channel: str = "system"
    """One of ``page``, ``api``, ``worker``, ``command``, ``system``."""
    request_id: str = ""
    address: str = ""
    """The client's IP address. Recorded as a commitment because it is personal data."""
    token: int | None = None
    """The ID of the API token used, never its secret."""


_SYSTEM = RequestOrigin()
_current: ContextVar[RequestOrigin] = ContextVar("audit_origin", default=_SYSTEM)


def get_request_origin() -> RequestOrigin:
    return _current.get()


def set_origin_token(token_id: int) -> None:
    """Attach an API token ID to all events recorded for the rest of this request."""
    _current.set(replace(_current.get(), token=token_id))


@contextmanager
def use_request_origin(origin: RequestOrigin) -> Iterator[None]:
    """Record all events inside the block with this origin."""
    token = _current.set(origin)
    try:
        yield
    finally:
        _current.reset(token)
