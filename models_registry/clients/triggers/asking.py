"""SSRF-protected HTTP client that classifies the responses of training tools."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode, urlsplit

import orjson

from audit.outgoing import (
    Answer,
    OutgoingRefused,
    OutgoingUnavailable,
    OutgoingUnreached,
    send,
)
from models_registry.clients.triggers.port import ToolAway, ToolRefused, ToolSilent

LARGEST: Final = 4 * 1024 * 1024
"""Fifty workflow runs take about half a megabyte."""
LONGEST_WORDS: Final = 300
LONGEST_URL: Final = 500
_SILENT: Final = frozenset({HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_EARLY})
_JSON: Final = {"content-type": "application/json", "accept": "application/json"}
_FORM: Final = {
    "content-type": "application/x-www-form-urlencoded",
    "accept": "application/json",
}


@dataclass(frozen=True)
class Tool:
    """An HTTP client for one training tool.

    Attributes:
        name: The tool's display name.
        headers: Headers for every request, including credentials.
    """

    name: str
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)

    def get(self, url: str, **query: str) -> Answer:
        """Send a GET request without checking the response status."""
        address = f"{url}?{urlencode(query)}" if query else url
        return self._call("GET", address, {"accept": "application/json"})

    def post_json(self, url: str, body: Any) -> Answer:
        """Send a JSON document."""
        return self._call("POST", url, _JSON, orjson.dumps(body))

    def post_form(self, url: str, fields: Mapping[str, str], **headers: str) -> Answer:
        """Post a form with optional extra headers."""
        return self._call("POST", url, {**_FORM, **headers}, urlencode(fields).encode())

    def send(self, url: str, body: bytes, headers: Mapping[str, str]) -> Answer:
        """Post a raw body."""
        return self._call("POST", url, headers, body)

    def document(self, response: Answer, *allowed: HTTPStatus) -> Any:
        """Check the status and return the parsed JSON body.

        Raises:
            ToolRejected, ToolUnavailable: The status is an error.
            ToolOutcomeUnknown: The status is a server error, or the body is not JSON.
        """
        self.judge(response, *allowed)
        try:
            return orjson.loads(response.content if response.is_whole else b"")
        except orjson.JSONDecodeError:
            raise ToolSilent(
                f"{self.name} returned HTTP {response.status} with {_kind_of(response)} instead "
                "of JSON. Check that the URL points to the REST API and not to a sign-in page."
            ) from None

    def mapping(self, response: Answer, *allowed: HTTPStatus) -> dict[str, Any]:
        """Check the status and return the body, which must be a JSON object."""
        body = self.document(response, *allowed)
        if isinstance(body, dict):
            return body
        raise ToolSilent(f"{self.name} returned JSON in an unexpected format.")

    def judge(self, response: Answer, *allowed: HTTPStatus) -> None:
        """Raise a ``ToolError`` unless the status is 2xx or one of the allowed statuses."""
        status = response.status
        if status in allowed or HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
            return
        message = f"{self.name} returned HTTP {status}{_words(response)}"
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            raise ToolAway(message, wait=response.wait)
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR or status in _SILENT:
            raise ToolSilent(message, wait=response.wait)
        if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
            raise ToolRefused(
                f"{self.name} returned a redirect (HTTP {status}), and redirects are not "
                "followed. Use the final URL, or authenticate with a token."
            )
        raise ToolRefused(message)

    def _call(self, method: str, url: str, headers: Mapping[str, str], body: bytes = b"") -> Answer:
        all_headers = {"user-agent": "Gatehouse", **headers, **self.headers}
        try:
            return send(method, url, body, all_headers, largest=LARGEST)
        except OutgoingRefused as error:
            raise ToolRefused(error.sentence) from error
        except OutgoingUnreached as error:
            raise ToolAway(error.sentence) from error
        except OutgoingUnavailable as error:
            raise ToolSilent(error.sentence) from error
        except UnicodeEncodeError as error:
            raise ToolRefused(
                "The secret or URL contains characters that are not valid in an HTTP request."
            ) from error


def basic(secret: str) -> str:
    """Return the ``Authorization`` header for ``user:password``."""
    return f"Basic {base64.b64encode(secret.encode()).decode()}"


def link(url: object) -> str:
    """Return the URL if it is safe to link to, or an empty string."""
    if not isinstance(url, str) or len(url) > LONGEST_URL:
        return ""
    try:
        parts = urlsplit(url)
    except ValueError:
        return ""
    return url if parts.scheme in {"http", "https"} and parts.hostname else ""


def text_of(response: Answer) -> str:
    """Return a response's error message as one line, or an empty string for an HTML page."""
    try:
        message = _reason(orjson.loads(response.content))
    except orjson.JSONDecodeError:
        message = "" if _kind_of(response) == "a web page" else response.text
    return "".join(char for char in message if char.isprintable()).strip()[:LONGEST_WORDS]


def _words(response: Answer) -> str:
    message = text_of(response)
    return f": {message}" if message else "."


def _reason(document: Any) -> str:
    """Find the message in a JSON error body. Each tool uses a different field."""
    if isinstance(document, str):
        return document
    if isinstance(document, list):
        return ", ".join(filter(None, map(_reason, document)))
    if not isinstance(document, dict):
        return ""
    keys = ("message", "msg", "detail", "reason", "base", "error_description", "error", "title")
    return next((message for key in keys if (message := _reason(document.get(key)))), "")


def _kind_of(response: Answer) -> str:
    kind = response.headers.get("content-type", "").partition(";")[0].strip().lower()
    prefix = response.content[:200].lstrip().lower()
    if "html" in kind or prefix.startswith((b"<!doctype", b"<html")):
        return "a web page"
    return "other content" if response.content else "an empty body"
