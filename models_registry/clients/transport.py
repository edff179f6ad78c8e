"""HTTP transport to a tracking server, built on ``mlflow-skinny``. Only workers import it.

Uses only the SDK's HTTP layer: credentials, headers and connection pool. Responses are read as
plain JSON with size and time limits, because the SDK's protobuf conversion is slower than the
server.
"""

import os
import threading
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final

os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
os.environ.setdefault("GIT_PYTHON_REFRESH", "quiet")

import requests
from mlflow.exceptions import MlflowException
from mlflow.utils import request_utils
from mlflow.utils.rest_utils import MlflowHostCreds, http_request

from audit.outgoing import OutgoingRefused, OutgoingUnavailable
from models_registry.clients.guard import guard
from models_registry.clients.mlflow_json import document_of
from models_registry.clients.port import (
    NotShown,
    RegistryErred,
    RegistryError,
    RegistryRefused,
    RegistryUnavailable,
)

CONNECT_SECONDS: Final = 5.0
READ_SECONDS: Final = 60.0
FILE_SECONDS: Final = 240.0
"""Timeout for a file's first byte. Must be shorter than the version lease (MODELS_LEASE_SECONDS)."""
WHOLE_SECONDS: Final = 180.0
"""Timeout for a whole response. A page of 10,000 versions takes seconds, or longer under load."""
LARGEST_ANSWER: Final = 256 * 1024 * 1024
_CHUNK: Final = 1024 * 1024
_SHOWN: Final = 200
_AGAIN: Final = frozenset(
    {HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY, HTTPStatus.TOO_MANY_REQUESTS}
)
_ABSENT: Final = "RESOURCE_DOES_NOT_EXIST"
_CREDENTIALS: Final = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN})
_OF_ONE_THING: Final = frozenset({HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND})
# Selects the SDK's per-process session that does not retry.
_RETRIES: Final[dict[str, Any]] = {
    "max_retries": 0,
    "backoff_factor": 0,
    "backoff_jitter": 0.0,
    "retry_codes": frozenset(),
    "raise_on_status": False,
    "respect_retry_after_header": False,
}


_GUARDING: Final = threading.Lock()


@dataclass(frozen=True)
class Transport:
    """Sends requests to one tracking server.

    Attributes:
        host: The base URL, without a trailing slash.
        user, password, token: Credentials. All empty if none are required.
        authorities: Path of a PEM CA bundle. Empty to use the system's.
    """

    host: str
    user: str = ""
    password: str = field(default="", repr=False)
    token: str = field(default="", repr=False)
    authorities: str = ""

    def get(self, path: str, parameters: Mapping[str, Any]) -> bytes | None:
        """Return the response body, or None if the resource does not exist."""
        return self._answer("GET", path, params=dict(parameters))

    def post(self, path: str, body: Mapping[str, Any]) -> bytes | None:
        """Post JSON and return the response body, or None if the resource does not exist."""
        return self._answer("POST", path, json=dict(body))

    def stream(self, path: str, parameters: Mapping[str, Any]) -> Iterator[bytes]:
        """Stream a file. MLflow downloads the whole file before it starts to respond.

        Raises:
            RegistryRejected: The file is missing or access is denied.
            RegistryUnavailable: The request timed out or was interrupted.
        """
        response = self._call("GET", path, FILE_SECONDS, params=dict(parameters))
        with response:
            if response.status_code != HTTPStatus.OK:
                body = _whole(response, path)
                if _judge(response.status_code, body, path) is None:
                    raise NotShown("The file does not exist in MLflow.")
            yield from _chunks(response, path)

    def _answer(self, method: str, path: str, **options: Any) -> bytes | None:
        with self._call(method, path, READ_SECONDS, **options) as response:
            body = _whole(response, path)
        return _judge(response.status_code, body, path)

    def _call(self, method: str, path: str, seconds: float, **options: Any) -> requests.Response:
        _guarded_session()
        try:
            response: requests.Response = http_request(
                self._credentials(),
                path,
                method,
                timeout=(CONNECT_SECONDS, seconds),
                allow_redirects=False,
                stream=True,
                **_RETRIES,
                **options,
            )
        except MlflowException as error:
            raise _of(error, self.host) from error
        return response

    def _credentials(self) -> MlflowHostCreds:
        return MlflowHostCreds(
            self.host,
            username=self.user or None,
            password=self.password or None,
            token=self.token or None,
            server_cert_path=self.authorities or None,
        )


def _guarded_session() -> None:
    """Apply SSRF protection to the session that the SDK will use."""
    session = request_utils._get_request_session(**_RETRIES)  # noqa: SLF001 -- no public way to it
    with _GUARDING:  # pages are fetched concurrently, and every request must be guarded
        if session.trust_env:
            guard(session)


def _chunks(response: requests.Response, path: str) -> Iterator[bytes]:
    deadline = time.monotonic() + WHOLE_SECONDS
    try:
        for chunk in response.iter_content(_CHUNK):
            yield chunk
            if time.monotonic() > deadline and len(chunk) < _CHUNK:
                raise RegistryUnavailable(
                    f"MLflow's response to {path} was too slow and was aborted."
                )
    except requests.RequestException as error:
        raise RegistryUnavailable(
            f"MLflow's response to {path} was interrupted: {type(error).__name__}."
        ) from error


def _whole(response: requests.Response, path: str) -> bytes:
    parts: list[bytes] = []
    size = 0
    for chunk in _chunks(response, path):
        parts.append(chunk)
        size += len(chunk)
        if size > LARGEST_ANSWER:
            raise RegistryUnavailable(
                f"MLflow's response to {path} exceeds the limit of {LARGEST_ANSWER} bytes."
            )
    return b"".join(parts)


def _judge(status: int, body: bytes, path: str) -> bytes | None:
    """Return the body of a successful response, or None if the resource does not exist."""
    endpoint = path.rpartition("/2.0/")[2].strip("/")
    if status == HTTPStatus.OK:
        return body
    if status == HTTPStatus.NOT_FOUND and _code(body, endpoint) == _ABSENT:
        return None
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        raise RegistryRefused(
            f"MLflow redirected the request to {endpoint}, and redirects are not followed. Use "
            "the tracking server's direct URL."
        )
    raise _error_of(status)(
        f"The MLflow request to {endpoint} returned HTTP {status}{_words(body, status)}"
    )


def _error_of(status: int) -> type[RegistryError]:
    if status in _AGAIN:
        return RegistryUnavailable
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return RegistryErred
    # For a list endpoint this rejects the whole request. Otherwise it applies to one object.
    return NotShown if status in _OF_ONE_THING else RegistryRefused


def _code(body: bytes, endpoint: str) -> str:
    try:
        return str(document_of(body, endpoint).get("error_code", ""))
    except RegistryUnavailable:
        return ""


def _words(body: bytes, status: int) -> str:
    """Extract MLflow's JSON or plain text error message, ignoring HTML pages."""
    try:
        message = str(document_of(body, "").get("message", ""))
    except RegistryUnavailable:
        text = body.decode("utf-8", "replace").strip()
        message = "" if text.startswith(("<", "{", "[")) else text
    printable = "".join(char for char in message[:_SHOWN] if char.isprintable()).strip(" .")
    if not printable and status in _CREDENTIALS:
        printable = "the registry's credentials were rejected"
    return f": {printable}." if printable else "."


def _of(error: MlflowException, host: str) -> RegistryUnavailable | RegistryRefused:
    """Convert an SDK exception by its cause. The SDK wraps all errors, including the SSRF guard's."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, OutgoingRefused):
            return RegistryRefused(cause.sentence)
        if isinstance(cause, OutgoingUnavailable):
            return RegistryUnavailable(cause.sentence)
        if isinstance(cause, requests.Timeout):
            return RegistryUnavailable(f"The request to MLflow at {host} timed out.")
        if isinstance(cause, requests.RequestException):
            return RegistryUnavailable(f"Cannot reach MLflow at {host}: {_brief(cause)}.")
        cause = cause.__cause__ or cause.__context__
    return RegistryUnavailable(f"Cannot reach MLflow at {host}: {type(error).__name__}.")


def _brief(error: requests.RequestException) -> str:
    if isinstance(error, requests.exceptions.SSLError):
        return "its certificate is not trusted"
    return {"ConnectionError": "the connection failed"}.get(
        type(error).__name__, type(error).__name__
    )
