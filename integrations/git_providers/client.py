"""HTTP client for one repository in a Git provider's API."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode, urljoin, urlsplit

import orjson

from common.github import read_token_expiry
from common.http.guard import OutboundRequestError, OutboundResponse, send
from common.rate_limits import get_rate_limit_delay
from integrations.outbound.client import IntegrationError, TransientError

MAX_RESPONSE_BYTES: Final = 16 * 1024 * 1024
"""Comparison responses are large because they always include the changed files."""
_MAX_REDIRECTS: Final = 3
_REDIRECT_STATUSES: Final = frozenset({301, 302, 307, 308})
_NOT_FOUND_STATUSES: Final = frozenset({404, 409, 410, 422})
"""GitHub returns 409 for an empty repository and 422 for an unknown commit."""


class ResourceNotFound(IntegrationError):
    """The resource does not exist, or is hidden from this token."""


class ResponseTooLarge(ResourceNotFound):
    """The resource exists, but cannot be read."""


class AccessDenied(TransientError):
    """The token cannot read the resource. Transient, because the token can be replaced."""


@dataclass
class RepositoryClient:
    """Sends API requests for one repository.

    Attributes:
        provider_title: the Git provider's display name.
        base_url: the repository's API URL, to which all paths are relative.
        headers: includes the token, if there is one.
        has_moved: whether the provider redirected a request because the repository moved.
        links: the ``Link`` header of the last response.
        token_expires_at: the token's expiry, if a response stated it.
    """

    provider_title: str
    base_url: str
    headers: Mapping[str, str]
    created_at: datetime = field(default_factory=lambda: datetime.now(UTC), init=False)
    has_moved: bool = field(default=False, init=False)
    links: str = field(default="", init=False)
    token_expires_at: datetime | None = field(default=None, init=False)

    def get(self, path: str = "", /, **params: str | int) -> Any:
        """Like ``get_content``, for a JSON response."""
        try:
            return orjson.loads(self.get_content(path, **params))
        except orjson.JSONDecodeError as error:
            raise TransientError(
                f"The response is not JSON. Check that the URL belongs to {self.provider_title}."
            ) from error

    def get_content(self, path: str, /, **params: str | int) -> bytes:
        """Send a GET request and return the response body.

        Raises:
            ResourceNotFound: the resource does not exist or is hidden.
            AccessDenied: the token is invalid or lacks permission.
            TransientError: the provider is unavailable or rate-limited.
        """
        url = f"{self.base_url}{path}" + (f"?{urlencode(params)}" if params else "")
        for _ in range(_MAX_REDIRECTS):
            response = self._send(url)
            if response.status not in _REDIRECT_STATUSES:
                self.links = response.headers.get("link", "")
                self.token_expires_at = read_token_expiry(response.headers) or self.token_expires_at
                return self._parse_response(response)
            url = self._resolve_redirect(url, response)
            self.has_moved = True
        raise TransientError(f"{self.provider_title} returned too many redirects.")

    def _send(self, url: str) -> OutboundResponse:
        default_headers = {"accept": "application/json", "user-agent": "Gatehouse"}
        try:
            return send(
                "GET", url, b"", {**default_headers, **self.headers}, max_bytes=MAX_RESPONSE_BYTES
            )
        except OutboundRequestError as error:
            raise TransientError(error.message) from error

    def _resolve_redirect(self, url: str, response: OutboundResponse) -> str:
        """Return the redirect target. It must be on the same host, so that the token cannot leak."""
        source, target = urlsplit(url), urlsplit(urljoin(url, response.headers.get("location", "")))
        if target.hostname != source.hostname:
            raise TransientError(
                f"{self.provider_title} redirects to {target.hostname or 'another host'}, and Gatehouse "
                "does not follow redirects to other hosts. Update the repository's URL."
            )
        return target._replace(scheme=source.scheme, netloc=source.netloc).geturl()

    def _parse_response(self, response: OutboundResponse) -> bytes:
        if response.status in _NOT_FOUND_STATUSES:
            raise ResourceNotFound(f"{self.provider_title} returned HTTP {response.status}.")
        wait = get_rate_limit_delay(
            response.status,
            response.headers,
            response.content,
            retry_after=response.retry_after_seconds,
        )
        if wait is not None:
            until = datetime.fromtimestamp(time.time() + wait, UTC)
            hint = "" if self.has_token else " Add a token to raise the limit."
            raise TransientError(
                f"The {self.provider_title} rate limit is exceeded until {until:%Y-%m-%d %H:%M} UTC.{hint}",
                wait=wait,
            )
        if response.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            raise AccessDenied(
                (
                    f"{self.provider_title} rejected the token. It is invalid, has expired, or cannot read "
                    "this repository."
                )
                if self.has_token
                else f"{self.provider_title} requires a token for this repository."
            )
        if response.status != HTTPStatus.OK:
            raise TransientError(f"{self.provider_title} returned HTTP {response.status}.")
        if not response.is_complete:
            raise ResponseTooLarge(
                f"The response from {self.provider_title} is larger than {MAX_RESPONSE_BYTES // 1024**2} MiB."
            )
        return response.content

    @property
    def has_token(self) -> bool:
        return bool({"authorization", "private-token"} & self.headers.keys())
