"""HTTP transport to a tracking server, built on ``mlflow-skinny``. Only workers import it.

Uses only the SDK's HTTP layer: credentials, headers and connection pool. Responses are read as
plain JSON with size and time limits, because the SDK's protobuf conversion is slower than the
server.
"""

import math
import os
import threading
import time
from collections.abc import Iterator, Mapping
from dataclasses import astuple, dataclass, field
from http import HTTPStatus
from http.cookiejar import DefaultCookiePolicy
from typing import Any, Final

os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
os.environ.setdefault("GIT_PYTHON_REFRESH", "quiet")

import requests
from django.core.cache import cache
from django.utils.crypto import salted_hmac
from mlflow.exceptions import MlflowException
from mlflow.utils import request_utils
from mlflow.utils.rest_utils import MlflowHostCreds, http_request

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked
from common.retries import parse_retry_after
from models_registry.clients.base import (
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRateLimited,
    RegistryRejected,
    RegistryServerError,
    RegistryUnavailable,
)
from models_registry.clients.guard import guard_session
from models_registry.clients.registries.mlflow.limits import LIMITS
from models_registry.clients.registries.mlflow.parsing import parse_json_object

CONNECT_TIMEOUT_SECONDS: Final = 5.0
READ_TIMEOUT_SECONDS: Final = 60.0
FILE_DOWNLOAD_TIMEOUT_SECONDS: Final = 240.0
"""Timeout for a file's first byte. Must be shorter than the version lease (MODELS_LEASE_SECONDS)."""
RESPONSE_TIMEOUT_SECONDS: Final = 180.0
"""Timeout for a whole response. A page of 10,000 versions takes seconds, or longer under load."""
MAX_RESPONSE_BYTES: Final = 256 * 1024 * 1024
_CHUNK_BYTES: Final = 1024 * 1024
_MAX_DETAIL_LENGTH: Final = 200
_RETRYABLE_STATUSES: Final = frozenset(
    {HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY, HTTPStatus.TOO_MANY_REQUESTS}
)
# RFC 6585, section 4, and RFC 9110, section 10.2.3.
_RETRY_AFTER_STATUSES: Final = frozenset(
    {HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE}
)
_NOT_FOUND_CODE: Final = "RESOURCE_DOES_NOT_EXIST"
_AUTH_STATUSES: Final = frozenset({HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN})
_NOT_VISIBLE_STATUSES: Final = frozenset({HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND})
# Selects the SDK's per-process session that does not retry.
_NO_RETRY_OPTIONS: Final[dict[str, Any]] = {
    "max_retries": 0,
    "backoff_factor": 0,
    "backoff_jitter": 0.0,
    "retry_codes": frozenset(),
    "raise_on_status": False,
    "respect_retry_after_header": False,
}


_GUARD_LOCK: Final = threading.Lock()


@dataclass(frozen=True)
class Transport:
    """Sends requests to one tracking server.

    Attributes:
        host: The base URL, without a trailing slash.
        user, password, token: Credentials. All empty if none are required.
        authorities: Path of a PEM CA bundle. Empty to use the default CAs.
        workspace: Empty for the server's default.
    """

    host: str
    user: str = ""
    password: str = field(default="", repr=False)
    token: str = field(default="", repr=False)
    authorities: str = ""
    workspace: str = ""

    def get(self, path: str, parameters: Mapping[str, Any]) -> bytes | None:
        """Return the response body, or None if the resource does not exist."""
        return self._fetch_body("GET", path, params=dict(parameters))

    def post(self, path: str, body: Mapping[str, Any]) -> bytes | None:
        """Post JSON and return the response body, or None if the resource does not exist."""
        return self._fetch_body("POST", path, json=dict(body))

    def delete(self, path: str, body: Mapping[str, Any]) -> bytes | None:
        """Like ``post``, with the method DELETE."""
        return self._fetch_body("DELETE", path, json=dict(body))

    def stream(self, path: str, parameters: Mapping[str, Any]) -> Iterator[bytes]:
        """Stream a file. MLflow downloads the whole file before it starts to respond.

        Raises:
            RegistryRejected: The file is missing or access is denied.
            RegistryUnavailable: The request timed out or was interrupted.
        """
        response = self._call("GET", path, FILE_DOWNLOAD_TIMEOUT_SECONDS, params=dict(parameters))
        with response:
            if response.status_code != HTTPStatus.OK:
                body = _read_body(response, path)
                if _check_response(response.status_code, body, path) is None:
                    raise RegistryObjectNotVisible("The file does not exist in MLflow.")
            yield from _iter_chunks(response, path)

    def fetch_etag(self, path: str, parameters: Mapping[str, Any]) -> str:
        """Return the ETag of a HEAD request, or an empty string if it has none or is refused."""
        with self._call(
            "HEAD", path, FILE_DOWNLOAD_TIMEOUT_SECONDS, params=dict(parameters)
        ) as response:
            _read_body(response, path)  # returns the connection to the pool
        return response.headers.get("ETag", "") if response.status_code == HTTPStatus.OK else ""

    def check_retry_after(self) -> None:
        """Raise ``RegistryRateLimited`` until a Retry-After that any worker received has passed."""
        message, retry_at = cache.get(self._retry_after_key, ("", 0))
        if (seconds := retry_at - time.time()) > 0:
            raise RegistryRateLimited(message, retry_after=seconds)

    @property
    def _retry_after_key(self) -> str:
        """The cache key. It covers the credentials, because a limit may apply to one account."""
        account = salted_hmac("mlflow account", repr(astuple(self)), algorithm="sha256")
        return f"models_registry.retry_after.{account.hexdigest()}"

    def _raise_for_retry_after(self, response: requests.Response) -> None:
        seconds = parse_retry_after(response.headers.get("Retry-After", ""))
        if not seconds or response.status_code not in _RETRY_AFTER_STATUSES:
            return
        response.close()
        message = (
            f"MLflow returned HTTP {response.status_code} with Retry-After. Gatehouse retries "
            "automatically after that delay."
        )
        error = RegistryRateLimited(message, retry_after=seconds)
        retry_at = time.time() + error.retry_after
        cache.set(self._retry_after_key, (message, retry_at), math.ceil(error.retry_after))
        raise error

    def _fetch_body(self, method: str, path: str, **options: Any) -> bytes | None:
        with self._call(method, path, READ_TIMEOUT_SECONDS, **options) as response:
            body = _read_body(response, path)
        return _check_response(response.status_code, body, path)

    def _call(self, method: str, path: str, seconds: float, **options: Any) -> requests.Response:
        _guard_sdk_session()
        try:
            response: requests.Response = http_request(
                self._credentials(),
                path,
                method,
                timeout=(CONNECT_TIMEOUT_SECONDS, seconds),
                extra_headers={"X-MLFLOW-WORKSPACE": self.workspace} if self.workspace else None,
                allow_redirects=False,
                stream=True,
                **_NO_RETRY_OPTIONS,
                **options,
            )
        except MlflowException as error:
            raise _convert_sdk_error(error, self.host) from error
        self._raise_for_retry_after(response)
        return response

    def _credentials(self) -> MlflowHostCreds:
        return MlflowHostCreds(
            self.host,
            username=self.user or None,
            password=self.password or None,
            token=self.token or None,
            server_cert_path=self.authorities or None,
        )


def _guard_sdk_session() -> None:
    """Apply SSRF protection to the SDK's session. All registries share it, so it stores no cookies."""
    session = request_utils._get_request_session(**_NO_RETRY_OPTIONS)  # noqa: SLF001 -- no public way to it
    with _GUARD_LOCK:  # pages are fetched concurrently, and every request must be guarded
        if session.trust_env:
            session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
            guard_session(session)


def _iter_chunks(response: requests.Response, path: str) -> Iterator[bytes]:
    deadline = time.monotonic() + RESPONSE_TIMEOUT_SECONDS
    try:
        for chunk in response.iter_content(_CHUNK_BYTES):
            yield chunk
            deadline += len(chunk) / _CHUNK_BYTES  # a large file gets a second per full chunk
            if time.monotonic() > deadline and len(chunk) < _CHUNK_BYTES:
                raise RegistryUnavailable(
                    f"MLflow's response to {path} was too slow and was aborted."
                )
    except requests.RequestException as error:
        raise RegistryUnavailable(
            f"MLflow's response to {path} was interrupted: {type(error).__name__}."
        ) from error


def _read_body(response: requests.Response, path: str) -> bytes:
    parts: list[bytes] = []
    size = 0
    for chunk in _iter_chunks(response, path):
        parts.append(chunk)
        size += len(chunk)
        if size > MAX_RESPONSE_BYTES:
            raise RegistryUnavailable(
                f"MLflow's response to {path} exceeds the limit of {MAX_RESPONSE_BYTES} bytes."
            )
    return b"".join(parts)


def _check_response(status: int, body: bytes, path: str) -> bytes | None:
    """Return the body of a successful response, or None if the resource does not exist."""
    endpoint = path.rpartition("/2.0/")[2].strip("/")
    if status == HTTPStatus.OK:
        return body
    if status == HTTPStatus.NOT_FOUND and _get_error_code(body, endpoint) == _NOT_FOUND_CODE:
        detail = _format_error_detail(body, status)
        if detail.startswith(": Workspace "):  # must not pass for a deleted model
            raise RegistryRejected(f"MLflow reported{detail} Check the registry's workspace.")
        return None
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        raise RegistryRejected(
            f"MLflow redirected the request to {endpoint}, and redirects are not followed. Use "
            "the tracking server's direct URL."
        )
    for limit in LIMITS:
        if limit.error_text in body:
            raise RegistryRejected(limit.message)
    raise _get_error_class(status)(
        f"The MLflow request to {endpoint} returned HTTP {status}{_format_error_detail(body, status)}"
    )


def _get_error_class(status: int) -> type[RegistryError]:
    if status in _RETRYABLE_STATUSES:
        return RegistryUnavailable
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return RegistryServerError
    # For a list endpoint this rejects the whole request. Otherwise it applies to one object.
    return RegistryObjectNotVisible if status in _NOT_VISIBLE_STATUSES else RegistryRejected


def _get_error_code(body: bytes, endpoint: str) -> str:
    try:
        return str(parse_json_object(body, endpoint).get("error_code", ""))
    except RegistryUnavailable:
        return ""


def _format_error_detail(body: bytes, status: int) -> str:
    """Extract MLflow's JSON or plain text error message, ignoring HTML pages."""
    try:
        message = str(parse_json_object(body, "").get("message", ""))
    except RegistryUnavailable:
        text = body.decode("utf-8", "replace").strip()
        message = "" if text.startswith(("<", "{", "[")) else text
    printable = "".join(char for char in message[:_MAX_DETAIL_LENGTH] if char.isprintable()).strip(
        " ."
    )
    if not printable and status in _AUTH_STATUSES:
        printable = "the registry's credentials were rejected"
    return f": {printable}." if printable else "."


def _convert_sdk_error(error: MlflowException, host: str) -> RegistryUnavailable | RegistryRejected:
    """Convert an SDK exception by its cause. The SDK wraps all errors, including the SSRF guard's."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, OutboundRequestBlocked):
            return RegistryRejected(cause.message)
        if isinstance(cause, OutboundHostUnavailable):
            return RegistryUnavailable(cause.message)
        if isinstance(cause, requests.Timeout):
            return RegistryUnavailable(f"The request to MLflow at {host} timed out.")
        if isinstance(cause, requests.RequestException):
            return RegistryUnavailable(
                f"Cannot reach MLflow at {host}: {_describe_request_error(cause)}."
            )
        cause = cause.__cause__ or cause.__context__
    return RegistryUnavailable(f"Cannot reach MLflow at {host}: {type(error).__name__}.")


def _describe_request_error(error: requests.RequestException) -> str:
    if isinstance(error, requests.exceptions.SSLError):
        return "its certificate is not trusted"
    if isinstance(error, requests.exceptions.ProxyError):
        return "the proxy in OUTGOING_PROXY is unreachable or refused the connection"
    return {"ConnectionError": "the connection failed"}.get(
        type(error).__name__, type(error).__name__
    )
