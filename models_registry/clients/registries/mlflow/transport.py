"""Guarded HTTP requests to a tracking server, with limits on the size and time of responses."""

import math
import os
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from http import HTTPStatus
from http.cookiejar import DefaultCookiePolicy
from typing import Any, Final, NoReturn

import requests
from django.core.cache import cache as shared_cache
from django.utils.crypto import salted_hmac

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked
from common.retries import backoff, jitter, parse_retry_after
from models_registry.clients.base import (
    CredentialsRejected,
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRateLimited,
    RegistryRejected,
    RegistryUnavailable,
)
from models_registry.clients.guard import guard_session
from models_registry.clients.registries.mlflow.authentication import Authentication
from models_registry.clients.registries.mlflow.errors import (
    convert_failure,
    convert_request_error,
    parse_failure,
)

CONNECT_TIMEOUT_SECONDS: Final = 5.0
READ_TIMEOUT_SECONDS: Final = 60.0
FILE_DOWNLOAD_TIMEOUT_SECONDS: Final = 240.0
"""Timeout for a file's first byte. Must be shorter than the version lease (MODELS_LEASE_SECONDS)."""
RESPONSE_TIMEOUT_SECONDS: Final = 180.0
"""Timeout for a whole response. A page of 10,000 versions takes seconds, or longer under load."""
MAX_RESPONSE_BYTES: Final = 256 * 1024 * 1024
MAX_PAUSE_SECONDS: Final = 4.0
"""After HTTP 429, a longer Retry-After postpones the work instead of repeating the request."""
_CHUNK_BYTES: Final = 1024 * 1024
# RFC 6585, section 4, and RFC 9110, section 10.2.3.
_RETRY_AFTER_STATUSES: Final = frozenset(
    {HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE}
)


@dataclass(frozen=True)
class Transport:
    """Sends requests to one tracking server.

    Attributes:
        host: The base URL, without a trailing slash.
        authorities: Path of a PEM CA bundle. Empty to use the default CAs.
        workspace: Empty for the server's default.
        max_pauses: How often a request is repeated after HTTP 429.
        timeout: Replaces the timeouts for reading, where a user is waiting.
    """

    host: str
    authentication: Authentication = field(default_factory=Authentication)
    authorities: str = ""
    workspace: str = ""
    max_pauses: int = 0
    timeout: float | None = None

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
        response = self._open("GET", path, FILE_DOWNLOAD_TIMEOUT_SECONDS, params=dict(parameters))
        if response is None:
            raise RegistryObjectNotVisible("The file does not exist in MLflow.")
        with response:
            yield from self._iter_chunks(response, path)

    def fetch_etag(self, path: str, parameters: Mapping[str, Any]) -> str:
        """Return the ETag of a HEAD request, or an empty string if it has none or is refused."""
        with self._send(
            "HEAD", path, FILE_DOWNLOAD_TIMEOUT_SECONDS, params=dict(parameters)
        ) as response:
            self._read_body(response, path)  # returns the connection to the pool
        return response.headers.get("ETag", "") if response.status_code == HTTPStatus.OK else ""

    def check_retry_after(self) -> None:
        """Raise ``RegistryRateLimited`` until a Retry-After that any worker received has passed."""
        message, retry_at = shared_cache.get(self._retry_after_key, ("", 0))
        if (seconds := retry_at - time.time()) > 0:
            raise RegistryRateLimited(message, retry_after=seconds)

    @property
    def _retry_after_key(self) -> str:
        """The cache key. It covers the credentials, because a limit may apply to one account."""
        account = repr((self.host, self.workspace, self.authentication.account))
        digest = salted_hmac("mlflow account", account, algorithm="sha256").hexdigest()
        return f"models_registry.retry_after.{digest}"

    def _fetch_body(self, method: str, path: str, **options: Any) -> bytes | None:
        response = self._open(method, path, READ_TIMEOUT_SECONDS, **options)
        if response is None:
            return None
        with response:
            return self._read_body(response, path)

    def _open(
        self, method: str, path: str, seconds: float, *, may_renew: bool = True, **options: Any
    ) -> requests.Response | None:
        """Return a successful response, or None if the resource does not exist."""
        response = self._send(method, path, seconds, **options)
        if response.status_code == HTTPStatus.OK:
            return response
        error = self._read_error(response, path)
        if error is None:
            return None
        if isinstance(error, CredentialsRejected) and may_renew and self.authentication.renew():
            return self._open(method, path, seconds, may_renew=False, **options)
        raise error

    def _read_error(self, response: requests.Response, path: str) -> RegistryError | None:
        with response:
            body = self._read_body(response, path)
        failure = parse_failure(path, response.status_code, body)
        return self.authentication.explain(failure) or convert_failure(failure, body)

    def _send(self, method: str, path: str, seconds: float, **options: Any) -> requests.Response:
        """Send a request, and pause or postpone the work if the server limits its rate."""
        pauses = 0
        while True:
            response = self._send_once(method, path, seconds, **options)
            if response.status_code not in _RETRY_AFTER_STATUSES:
                return response
            delay = parse_retry_after(response.headers.get("Retry-After", "")) or 0
            may_pause = pauses < self.max_pauses and delay <= MAX_PAUSE_SECONDS
            if response.status_code == HTTPStatus.TOO_MANY_REQUESTS and may_pause:
                response.close()
                pauses += 1
                time.sleep(delay or jitter(backoff(pauses, initial=0.5, maximum=MAX_PAUSE_SECONDS)))
            elif delay:
                self._postpone(response, delay)
            else:
                return response

    def _postpone(self, response: requests.Response, seconds: float) -> NoReturn:
        response.close()
        message = (
            f"MLflow returned HTTP {response.status_code} with Retry-After. Gatehouse retries "
            "automatically after that delay."
        )
        error = RegistryRateLimited(message, retry_after=seconds)
        retry_at = time.time() + error.retry_after
        shared_cache.set(self._retry_after_key, (message, retry_at), math.ceil(error.retry_after))
        raise error

    def _send_once(
        self, method: str, path: str, seconds: float, **options: Any
    ) -> requests.Response:
        try:
            return get_session(os.getpid()).request(
                method,
                f"{self.host}{path}",
                auth=self.authentication,
                headers={"X-MLFLOW-WORKSPACE": self.workspace} if self.workspace else None,
                timeout=(CONNECT_TIMEOUT_SECONDS, self.timeout or seconds),
                verify=self.authorities or True,
                allow_redirects=False,
                stream=True,
                **options,
            )
        except OutboundRequestBlocked as error:
            raise RegistryRejected(error.message) from error
        except OutboundHostUnavailable as error:
            raise RegistryUnavailable(error.message) from error
        except (OSError, ValueError) as error:  # includes the exceptions of requests
            raise convert_request_error(error, self.host) from None

    def _iter_chunks(self, response: requests.Response, path: str) -> Iterator[bytes]:
        deadline = time.monotonic() + (self.timeout or RESPONSE_TIMEOUT_SECONDS)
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

    def _read_body(self, response: requests.Response, path: str) -> bytes:
        parts: list[bytes] = []
        size = 0
        for chunk in self._iter_chunks(response, path):
            parts.append(chunk)
            size += len(chunk)
            if size > MAX_RESPONSE_BYTES:
                raise RegistryUnavailable(
                    f"MLflow's response to {path} exceeds the limit of {MAX_RESPONSE_BYTES} bytes."
                )
        return b"".join(parts)


@cache
def get_session(_process_id: int) -> requests.Session:
    """Return the process's connection pool. All registries share it, so it stores no cookies."""
    session = guard_session(requests.Session())
    session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
    session.headers["User-Agent"] = "Gatehouse"
    return session
