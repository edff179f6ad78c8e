"""Guarded HTTP requests to registries whose downloads redirect to a storage service."""

import time
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urljoin, urlsplit

import orjson
import requests

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked, check_url
from common.rate_limits import get_rate_limit_delay
from common.retries import parse_retry_after
from models_registry.clients.base import (
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRateLimited,
    RegistryRejected,
    RegistryUnavailable,
)
from models_registry.clients.guard import guard_session

TIMEOUT_SECONDS: Final = (5.0, 60.0)
"""For connecting, and for each read."""
RESPONSE_TIMEOUT_SECONDS: Final = 180.0
MAX_JSON_BYTES: Final = 32 * 1024 * 1024
MAX_REDIRECTS: Final = 5
_CHUNK_BYTES: Final = 256 * 1024


@dataclass(frozen=True)
class HttpClient:
    """Sends requests for one registry. Errors never quote a URL, which may be presigned.

    Attributes:
        label: The product's name, for messages.
        url: The registry's URL. ``authorization`` is sent only to its scheme, host and port.
        explain: Returns the error for a product's own failure responses, or None for the default.
        observe: Is called with every response.
        headers: Sent wherever ``authorization`` would be.
        ca_file: Path of a PEM CA bundle. Empty to use the default CAs.
        timeout: Seconds for each read and for a whole JSON response, where a user is waiting.
    """

    label: str
    url: str
    authorization: str = field(default="", repr=False)
    explain: Callable[[requests.Response], RegistryError | None] = lambda _: None
    observe: Callable[[requests.Response], None] = lambda _: None
    headers: Mapping[str, str] = field(default_factory=dict)
    ca_file: str = ""
    timeout: float | None = None

    def fetch_json(self, url: str, body: Mapping[str, Any] | None = None) -> tuple[Any, str]:
        """Return the parsed response and the next page's URL, if any. With a body, send a POST."""
        content = bytearray()
        deadline = time.monotonic() + (self.timeout or RESPONSE_TIMEOUT_SECONDS)
        with self._open(url, body) as response:
            for chunk in response.iter_content(_CHUNK_BYTES):
                content += chunk
                if len(content) > MAX_JSON_BYTES or time.monotonic() > deadline:
                    raise RegistryUnavailable(
                        f"The response from {self.label} was too large or too slow."
                    )
        try:
            return orjson.loads(content), response.links.get("next", {}).get("url", "")
        except orjson.JSONDecodeError:
            raise RegistryUnavailable(
                f"The response from {self.label} is not JSON. Check the registry's URL."
            ) from None

    def stream(self, url: str) -> Generator[bytes]:
        """Stream a file."""
        with self._open(url, None) as response:
            yield from response.iter_content(_CHUNK_BYTES)

    @contextmanager
    def _open(self, url: str, body: Mapping[str, Any] | None) -> Iterator[requests.Response]:
        try:
            with (
                guard_session(requests.Session()) as session,
                self._follow_redirects(session, url, body) as response,
            ):
                self.observe(response)
                if response.status_code != HTTPStatus.OK:
                    raise self.explain(response) or self._convert_status(response)
                yield response
        except OutboundRequestBlocked as error:
            raise RegistryRejected(error.message) from None
        except OutboundHostUnavailable as error:
            raise RegistryUnavailable(error.message) from None
        except (requests.RequestException, ValueError) as error:
            raise RegistryUnavailable(
                f"Cannot reach {self.label}: {type(error).__name__}."
            ) from None

    def _follow_redirects(
        self, session: requests.Session, url: str, body: Mapping[str, Any] | None
    ) -> requests.Response:
        headers = {"Authorization": self.authorization} if self.authorization else {}
        for _ in range(MAX_REDIRECTS + 1):
            check_url(url)
            is_own = urlsplit(url)[:2] == urlsplit(self.url)[:2]
            response = session.request(
                "GET" if body is None else "POST",
                url,
                json=body,
                headers={**self.headers, **headers} if is_own else {},
                timeout=self.timeout or TIMEOUT_SECONDS,
                verify=self.ca_file or None,
                allow_redirects=False,
                stream=True,
            )
            if body is not None or not response.is_redirect:
                return response
            response.close()
            url = urljoin(url, response.headers["Location"])
        raise RegistryUnavailable(f"{self.label} redirected a request too many times.")

    def _convert_status(self, response: requests.Response) -> RegistryError:
        status = response.status_code
        message = f"{self.label} returned HTTP {status}."
        delay = parse_retry_after(response.headers.get("Retry-After", ""))
        if status == HTTPStatus.SERVICE_UNAVAILABLE and delay:
            return RegistryRateLimited(message, retry_after=delay)
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            headers = {name.lower(): value for name, value in response.headers.items()}
            return RegistryRateLimited(
                f"{self.label} is rate limiting requests (HTTP 429). Gatehouse retries automatically.",
                retry_after=get_rate_limit_delay(status, headers, b"", retry_after=delay) or 1,
            )
        if status == HTTPStatus.REQUEST_TIMEOUT or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            return RegistryUnavailable(message)
        if status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            return RegistryRejected(f"{message} Check the registry's credentials.")
        if status == HTTPStatus.NOT_FOUND:
            return RegistryObjectNotVisible(f"{message} Check the registry's URL.")
        return RegistryRejected(message)
