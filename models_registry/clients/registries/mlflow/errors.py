"""Convert the failures of requests to an MLflow server to registry errors."""

from contextlib import suppress
from http import HTTPStatus
from typing import Final, NamedTuple

import requests

from models_registry.clients.base import (
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryServerError,
    RegistryUnavailable,
)
from models_registry.clients.registries.mlflow.limits import LIMITS
from models_registry.clients.registries.mlflow.parsing import parse_json_object
from models_registry.clients.values import to_text

_MAX_DETAIL_LENGTH: Final = 300
_NOT_FOUND_CODE: Final = "RESOURCE_DOES_NOT_EXIST"
_RETRYABLE_STATUSES: Final = frozenset(
    {HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY, HTTPStatus.TOO_MANY_REQUESTS}
)
_AUTH_STATUSES: Final = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN})
_NOT_VISIBLE_STATUSES: Final = frozenset({HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND})


class Failure(NamedTuple):
    """A response other than HTTP 200.

    Attributes:
        code: The ``error_code`` in the body, if any.
        detail: The server's message, shortened and without a final period.
    """

    endpoint: str
    status: int
    code: str
    detail: str

    def describe(self, service: str = "MLflow") -> str:
        detail = self.detail
        if not detail and self.status in _AUTH_STATUSES:
            detail = "the registry's credentials were rejected"
        suffix = f": {detail}." if detail else "."
        return f"The {service} request to {self.endpoint} returned HTTP {self.status}{suffix}"


def parse_failure(path: str, status: int, body: bytes) -> Failure:
    """Extract the JSON or plain text error message, ignoring HTML pages."""
    text = body.decode("utf-8", "replace").strip()
    code, message = "", "" if text.startswith(("<", "{", "[")) else text
    with suppress(RegistryUnavailable):
        document = parse_json_object(body, path)
        code = to_text(document.get("error_code"))
        message = to_text(document.get("message") or document.get("Message"))  # AWS uses both
    detail = "".join(filter(str.isprintable, message[:_MAX_DETAIL_LENGTH])).strip(" .")
    endpoint = path.partition("?")[0].rpartition("/2.0/")[2].strip("/")
    return Failure(endpoint, status, code, detail)


def convert_failure(failure: Failure, body: bytes) -> RegistryError | None:
    """Return the error as the open source server means it, or None if the resource does not exist."""
    if failure.status == HTTPStatus.NOT_FOUND and failure.code == _NOT_FOUND_CODE:
        if failure.detail.startswith("Workspace "):  # must not pass for a deleted model
            return RegistryRejected(
                f"MLflow reported: {failure.detail}. Check the registry's workspace."
            )
        return None
    if HTTPStatus.MULTIPLE_CHOICES <= failure.status < HTTPStatus.BAD_REQUEST:
        return RegistryRejected(
            f"MLflow redirected the request to {failure.endpoint}, and redirects are not followed. "
            "Use the tracking server's direct URL."
        )
    for limit in LIMITS:
        if limit.error_text in body:
            return RegistryRejected(limit.message)
    return _get_error_class(failure.status)(failure.describe())


def _get_error_class(status: int) -> type[RegistryError]:
    if status in _RETRYABLE_STATUSES:
        return RegistryUnavailable
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return RegistryServerError
    # For a list endpoint this rejects the whole request. Otherwise it applies to one object.
    return RegistryObjectNotVisible if status in _NOT_VISIBLE_STATUSES else RegistryRejected


def convert_request_error(error: Exception, host: str) -> RegistryUnavailable:
    """Never quotes the error, which may contain a header with the secret."""
    if isinstance(error, requests.Timeout):
        return RegistryUnavailable(f"The request to MLflow at {host} timed out.")
    if isinstance(error, requests.exceptions.SSLError):
        cause = "its certificate is not trusted"
    elif isinstance(error, requests.exceptions.ProxyError):
        cause = "the proxy in OUTGOING_PROXY is unreachable or refused the connection"
    elif isinstance(error, requests.ConnectionError):
        cause = "the connection failed"
    else:
        cause = type(error).__name__
    return RegistryUnavailable(f"Cannot reach MLflow at {host}: {cause}.")
