"""SSRF-protected HTTP client that classifies the responses of tools."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode, urlsplit

import orjson

from common.http.guard import (
    OutboundConnectError,
    OutboundHostUnavailable,
    OutboundRequestBlocked,
    OutboundResponse,
    send,
)
from common.triggers.base import (
    TriggerOutcomeUnknown,
    TriggerRejected,
    TriggerUnavailable,
)

MAX_RESPONSE_BYTES: Final = 4 * 1024 * 1024
"""Fifty workflow runs take about half a megabyte."""
MAX_DETAIL_LENGTH: Final = 300
MAX_URL_LENGTH: Final = 500
_TIMEOUT_STATUSES: Final = frozenset({HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY})
_JSON_HEADERS: Final = {"content-type": "application/json", "accept": "application/json"}
_FORM_HEADERS: Final = {
    "content-type": "application/x-www-form-urlencoded",
    "accept": "application/json",
}


@dataclass(frozen=True)
class TriggerClient:
    """An HTTP client for one tool.

    Attributes:
        name: The tool's display name.
        headers: Headers for every request, including credentials.
    """

    name: str
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)

    def get(self, url: str, **query: str) -> OutboundResponse:
        """Send a GET request without checking the response status."""
        address = f"{url}?{urlencode(query)}" if query else url
        return self._call("GET", address, {"accept": "application/json"})

    def post_json(self, url: str, body: Any) -> OutboundResponse:
        """Send a JSON document."""
        return self._call("POST", url, _JSON_HEADERS, orjson.dumps(body))

    def post_form(self, url: str, fields: Mapping[str, str], **headers: str) -> OutboundResponse:
        """Post a form with optional extra headers."""
        return self._call("POST", url, {**_FORM_HEADERS, **headers}, urlencode(fields).encode())

    def send(self, url: str, body: bytes, headers: Mapping[str, str]) -> OutboundResponse:
        """Post a raw body."""
        return self._call("POST", url, headers, body)

    def parse_json(self, response: OutboundResponse, *allowed: HTTPStatus) -> Any:
        """Check the status and return the parsed JSON body.

        Raises:
            TriggerRejected, TriggerUnavailable: The status is an error.
            TriggerOutcomeUnknown: The status is a server error, or the body is not JSON.
        """
        self.check_status(response, *allowed)
        try:
            return orjson.loads(response.content if response.is_complete else b"")
        except orjson.JSONDecodeError:
            raise TriggerOutcomeUnknown(
                f"{self.name} returned HTTP {response.status} with {_describe_body(response)} instead "
                "of JSON. Check that the URL points to the REST API and not to a sign-in page."
            ) from None

    def parse_object(self, response: OutboundResponse, *allowed: HTTPStatus) -> dict[str, Any]:
        """Check the status and return the body, which must be a JSON object."""
        body = self.parse_json(response, *allowed)
        if isinstance(body, dict):
            return body
        raise TriggerOutcomeUnknown(f"{self.name} returned JSON in an unexpected format.")

    def check_status(self, response: OutboundResponse, *allowed: HTTPStatus) -> None:
        """Raise a ``TriggerError`` unless the status is 2xx or one of the allowed statuses."""
        status = response.status
        if status in allowed or HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
            return
        message = f"{self.name} returned HTTP {status}{_format_error_detail(response)}"
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            raise TriggerUnavailable(message, wait=response.retry_after_seconds)
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status in _TIMEOUT_STATUSES:
            raise TriggerOutcomeUnknown(message, wait=response.retry_after_seconds)
        if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
            raise TriggerRejected(
                f"{self.name} returned a redirect (HTTP {status}), and redirects are not "
                "followed. Use the final URL, or authenticate with a token."
            )
        raise TriggerRejected(message)

    def _call(
        self, method: str, url: str, headers: Mapping[str, str], body: bytes = b""
    ) -> OutboundResponse:
        all_headers = {"user-agent": "Gatehouse", **headers, **self.headers}
        try:
            return send(method, url, body, all_headers, max_bytes=MAX_RESPONSE_BYTES)
        except OutboundRequestBlocked as error:
            raise TriggerRejected(error.message) from error
        except OutboundConnectError as error:
            raise TriggerUnavailable(error.message) from error
        except OutboundHostUnavailable as error:
            raise TriggerOutcomeUnknown(error.message) from error
        except UnicodeEncodeError as error:
            raise TriggerRejected(
                "The secret or URL contains characters that are not valid in an HTTP request."
            ) from error


def build_basic_auth(secret: str) -> str:
    """Return the ``Authorization`` header for ``user:password``."""
    return f"Basic {base64.b64encode(secret.encode()).decode()}"


def sanitize_link(url: object) -> str:
    """Return the URL if it is safe to link to, or an empty string."""
    if not isinstance(url, str) or len(url) > MAX_URL_LENGTH:
        return ""
    try:
        parts = urlsplit(url)
    except ValueError:
        return ""
    return url if parts.scheme in {"http", "https"} and parts.hostname else ""


def get_error_text(response: OutboundResponse) -> str:
    """Return a response's error message as one line, or an empty string for an HTML page."""
    try:
        message = _find_error_message(orjson.loads(response.content))
    except orjson.JSONDecodeError:
        message = "" if _is_html(response) else response.text
    return "".join(char for char in message if char.isprintable()).strip()[:MAX_DETAIL_LENGTH]


def _format_error_detail(response: OutboundResponse) -> str:
    message = get_error_text(response)
    return f": {message}" if message else "."


def _find_error_message(document: Any) -> str:
    """Find the message in a JSON error body. Each tool uses a different field."""
    if isinstance(document, str):
        return document
    if isinstance(document, list):
        return ", ".join(filter(None, map(_find_error_message, document)))
    if not isinstance(document, dict):
        return ""
    keys = ("message", "msg", "detail", "reason", "base", "error_description", "error", "title")
    return next(
        (message for key in keys if (message := _find_error_message(document.get(key)))), ""
    )


def _is_html(response: OutboundResponse) -> bool:
    kind = response.headers.get("content-type", "").partition(";")[0].strip().lower()
    prefix = response.content[:200].lstrip().lower()
    return "html" in kind or prefix.startswith((b"<!doctype", b"<html"))


def _describe_body(response: OutboundResponse) -> str:
    if _is_html(response):
        return "a web page"
    return "other content" if response.content else "an empty body"
