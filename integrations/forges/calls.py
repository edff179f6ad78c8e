"""HTTP client for one repository in a Git provider's API."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode, urljoin, urlsplit

import orjson

from audit.outgoing import Answer, OutgoingError, send
from common.rate_limits import rate_limit_wait
from integrations.calling import Away, NotDone

LARGEST: Final = 16 * 1024 * 1024
"""Comparison responses are large because they always include the changed files."""
_MOST_MOVES: Final = 3
_MOVED: Final = frozenset({301, 302, 307, 308})
_MISSING: Final = frozenset({404, 409, 410, 422})
"""GitHub returns 409 for an empty repository and 422 for an unknown commit."""


class Missing(NotDone):
    """The resource does not exist, or is hidden from this token."""


class Denied(Away):
    """The token cannot read the resource. Transient, because the token can be replaced."""


@dataclass
class Calls:
    """Sends API requests for one repository.

    Attributes:
        provider_title: the Git provider's display name.
        base_url: the repository's API URL, to which all paths are relative.
        headers: includes the token, if there is one.
        has_moved: whether the provider redirected a request because the repository moved.
    """

    forge: str
    home: str
    headers: Mapping[str, str]
    has_moved: bool = field(default=False, init=False)

    def get(self, path: str = "", **params: str | int) -> Any:
        """Send a GET request and return the JSON response.

        Raises:
            ResourceNotFound: the resource does not exist or is hidden.
            AccessDenied: the token is invalid or lacks permission.
            TransientError: the provider is unavailable or rate-limited.
        """
        url = f"{self.home}{path}" + (f"?{urlencode(params)}" if params else "")
        for _ in range(_MOST_MOVES):
            response = self._send(url)
            if response.status not in _MOVED:
                return self._read(response)
            url = self._onward(url, response)
            self.has_moved = True
        raise Away(f"{self.forge} returned too many redirects.")

    def _send(self, url: str) -> Answer:
        default_headers = {"accept": "application/json", "user-agent": "Gatehouse"}
        try:
            return send("GET", url, b"", {**default_headers, **self.headers}, largest=LARGEST)
        except OutgoingError as error:
            raise Away(error.sentence) from error

    def _onward(self, url: str, response: Answer) -> str:
        """Return the redirect target. It must be on the same host, so that the token cannot leak."""
        source, target = urlsplit(url), urlsplit(urljoin(url, response.headers.get("location", "")))
        if target.hostname != source.hostname:
            raise Away(
                f"{self.forge} redirects to {target.hostname or 'another host'}, and Gatehouse "
                "does not follow redirects to other hosts. Update the repository's URL."
            )
        return target._replace(scheme=source.scheme, netloc=source.netloc).geturl()

    def _read(self, response: Answer) -> Any:
        if response.status in _MISSING:
            raise Missing(f"{self.forge} returned HTTP {response.status}.")
        wait = rate_limit_wait(
            response.status, response.headers, response.content, retry_after=response.wait
        )
        if wait is not None:
            until = datetime.fromtimestamp(time.time() + wait, UTC)
            hint = "" if self._has_token else " Add a token to raise the limit."
            raise Away(
                f"The {self.forge} rate limit is exceeded until {until:%Y-%m-%d %H:%M} UTC.{hint}",
                wait=wait,
            )
        if response.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            raise Denied(
                (
                    f"{self.forge} rejected the token. It is invalid, has expired, or cannot read "
                    "this repository."
                )
                if self._has_token
                else f"{self.forge} requires a token for this repository."
            )
        if response.status != HTTPStatus.OK:
            raise Away(f"{self.forge} returned HTTP {response.status}.")
        if not response.is_whole:
            raise Missing(
                f"The response from {self.forge} is larger than {LARGEST // 1024**2} MiB."
            )
        try:
            return orjson.loads(response.content)
        except orjson.JSONDecodeError as error:
            raise Away(
                f"The response is not JSON. Check that the URL belongs to {self.forge}."
            ) from error

    @property
    def _has_token(self) -> bool:
        return bool({"authorization", "private-token"} & self.headers.keys())
