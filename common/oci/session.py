"""Authenticated GET and HEAD requests to one registry, through the outgoing request guard.

Token authentication follows https://distribution.github.io/distribution/spec/auth/token/.
"""

import base64
import re
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode, urljoin, urlsplit

import httpx
import orjson

from common.http import guard
from common.http.guard import OutboundResponse
from common.oci.errors import ContentNotFound, RegistryError, RegistryUnavailable, RequestRejected

Credentials = Callable[[str], tuple[str, str]]
"""Returns the username and password for a URL, or raises ``RegistryError`` if they may not go there."""

MAX_REDIRECTS: Final = 5
_REDIRECTS: Final = frozenset({301, 302, 303, 307, 308})
_REJECTIONS: Final = frozenset({400, 405, 406})
_GHCR_HINT: Final = " GHCR needs a classic personal access token with the scope read:packages."
"""See github/docs, data/reusables/package_registry/packages-classic-pat-only.md."""
_CHALLENGE_PARAMETER: Final = re.compile(r'\b(\w{1,20})=(?:"([^"]*)"|([^\s,]*))')


class Session:
    """Sends credentials only to the registry and its token service, never after a redirect elsewhere."""

    def __init__(self, url: str, credentials: Credentials | None = None, scope: str = "") -> None:
        self._origin = _get_origin(url)
        self._credentials = credentials
        self._scope = scope
        self._authorization = ""
        self.host = urlsplit(url).netloc

    def get(
        self, url: str, *, what: str, max_bytes: int, accept: str = "*/*", method: str = "GET"
    ) -> OutboundResponse:
        """Return the complete, successful response. ``what`` names the content in error messages.

        Raises:
            ContentNotFound: the status is 404.
            RegistryUnavailable: a retry may succeed.
            RegistryError: any other failure.
        """
        response, is_own = self._follow(method, url, accept, max_bytes)
        if is_own and response.status == HTTPStatus.UNAUTHORIZED:
            self._authorization = self._authenticate(response, what)
            response, _ = self._follow(method, url, accept, max_bytes)
        if response.status == HTTPStatus.NOT_FOUND:
            raise ContentNotFound(f"{what} does not exist in the registry.")
        self._check_status(response, what)
        if response.is_complete:
            return response
        if len(response.content) < max_bytes:
            raise RegistryUnavailable(f"The download of {what} timed out.")
        raise RegistryError(f"{what} is larger than the limit of {max_bytes // 1024:,} KB.")

    def _follow(
        self, method: str, url: str, accept: str, max_bytes: int
    ) -> tuple[OutboundResponse, bool]:
        """Return the final response, and whether the registry itself sent it."""
        for _ in range(MAX_REDIRECTS + 1):
            is_own = _get_origin(url) == self._origin
            response = _send(method, url, accept, self._authorization if is_own else "", max_bytes)
            if response.status not in _REDIRECTS or "location" not in response.headers:
                return response, is_own
            url = join_url(url, response.headers["location"])
        raise RegistryError(f"{self.host} redirected more than {MAX_REDIRECTS} times.")

    def _authenticate(self, response: OutboundResponse, what: str) -> str:
        scheme, _, rest = response.headers.get("www-authenticate", "").partition(" ")
        if scheme.lower() != "bearer":
            return self._get_basic_authorization(self._origin)
        challenge = {
            name.lower(): quoted or bare
            for name, quoted, bare in _CHALLENGE_PARAMETER.findall(rest)
        }
        realm = join_url(self._origin, challenge.get("realm", ""))
        query = {"service": challenge.get("service", ""), "scope": self._scope}
        url = realm + ("&" if "?" in realm else "?")
        url += urlencode({name: value for name, value in query.items() if value})
        response = _send(
            "GET",
            url,
            "application/json",
            self._get_basic_authorization(realm),
            guard.MAX_RESPONSE_BYTES,
        )
        self._check_status(response, what)
        document = parse_json_object(response.content, f"The token response of {self.host}")
        token = document.get("token") or document.get("access_token")
        if not isinstance(token, str):
            raise RegistryError(f"The token service of {self.host} returned no token.")
        return f"Bearer {token}"

    def _get_basic_authorization(self, url: str) -> str:
        if self._credentials is None:
            return ""
        return "Basic " + base64.b64encode(":".join(self._credentials(url)).encode()).decode()

    def _check_status(self, response: OutboundResponse, what: str) -> None:
        status = response.status
        if status == HTTPStatus.OK:
            return
        if status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            fix = "Check the username and secret" if self._credentials else "Add credentials"
            raise RegistryError(
                f"{self.host} denied access to {what} (HTTP {status}). {fix} on the project's "
                "Registries page, and check that the repository exists."
                + (_GHCR_HINT if self.host == "ghcr.io" else "")
            )
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            delay = response.retry_after_seconds
            when = f"in {delay:.0f} seconds" if delay else "later"
            raise RegistryUnavailable(
                f"{self.host} is rate limiting requests (HTTP 429). Try again {when}.",
                retry_after=delay,
            )
        message = f"{self.host} returned HTTP {status} for {what}."
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status == HTTPStatus.REQUEST_TIMEOUT:
            raise RegistryUnavailable(message, retry_after=response.retry_after_seconds)
        raise (RequestRejected if status in _REJECTIONS else RegistryError)(message)


def parse_json_object(content: bytes, what: str) -> dict[str, Any]:
    """Return the JSON object, or raise ``RegistryError``."""
    try:
        document = orjson.loads(content)
    except orjson.JSONDecodeError:
        document = None
    if not isinstance(document, dict):
        raise RegistryError(f"{what} is not a JSON object. Check the registry's URL.")
    return document


def join_url(base: str, location: str) -> str:
    """Resolve a URL that a server sent, or raise ``RegistryError``."""
    try:
        return urljoin(base, location)
    except ValueError:
        raise RegistryError(f"{urlsplit(base).netloc} sent an invalid URL.") from None


def _get_origin(url: str) -> str:
    try:
        guard.check_url(url)
    except guard.OutboundRequestError as error:
        raise RegistryError(error.message) from error
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.lower()}"


def _send(
    method: str, url: str, accept: str, authorization: str, max_bytes: int
) -> OutboundResponse:
    headers = {"Accept": accept, "User-Agent": "Gatehouse"}
    if authorization:
        headers["Authorization"] = authorization
    try:
        return guard.send(method, url, b"", headers, max_bytes=max_bytes)
    except guard.OutboundHostUnavailable as error:
        if "WRONG_VERSION_NUMBER" in error.message:  # OpenSSL's error for a plain HTTP reply
            host = urlsplit(url).netloc
            raise RegistryError(
                f"{host} does not use HTTPS. To use HTTP, add http://{host} on the project's "
                "Registries page. An operator must also add it to OUTGOING_ALLOWED_HOSTS."
            ) from error
        raise RegistryUnavailable(error.message) from error
    except guard.OutboundRequestError as error:
        raise RegistryError(error.message) from error
    except httpx.InvalidURL:
        raise RegistryError("The registry's URL, or one that it sent, is invalid.") from None
