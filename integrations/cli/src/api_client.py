"""The Gatehouse API client: authentication, retries and error responses."""

from __future__ import annotations

import argparse
import json
import os
import re
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.errors import NO, NOT_ALLOWED, NOT_TOLD, WRONG_USE, Stop
from integrations.cli.src.files import read_text
from integrations.cli.src.oidc import Identity, identity_source, spoken_of
from integrations.cli.src.output import Voice
from integrations.cli.src.token_cache import keep, place_for, read_kept
from integrations.cli.src.transport import Answer, fetch

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping


TRIES = 6
LONGEST_PAUSE = 30.0
RENEW_BEFORE = 180
"""Renew an exchanged API token this many seconds before it expires."""


class Portal:
    """A client for the Gatehouse REST API, with retries."""

    def __init__(self, args: argparse.Namespace, console: Voice) -> None:
        self.url = checked_url(args.url)
        self.ca_file: str = args.ca_file
        self.voice = console
        self.sign_in = SignIn(args, self)
        self._project: str = args.project

    @property
    def project(self) -> str:
        """The path prefix of the project's endpoints."""
        if not re.fullmatch(r"[\w-]+", self._project):
            raise Stop(WRONG_USE, "No project specified. Use --project or set GATEHOUSE_PROJECT.")
        return f"projects/{self._project}/"

    def get(self, path: str, **query: str) -> Any:
        """Send a GET request and return the JSON response."""
        return self.ask("GET", with_query(path, query)).document()

    def pages(self, path: str, **query: str) -> Iterator[Any]:
        """Yield every item of a paginated list."""
        url: str | None = with_query(path, query)
        while url:
            page = self.ask("GET", url).document()
            yield from page["results"]
            url = (page.get("next") or "").partition("/api/v1/")[2]

    def post(self, path: str, document: Mapping[str, Any], *, key: str = "") -> Any:
        """Send a POST request. All retries use the same idempotency key."""
        body = json.dumps(document).encode()
        return self.ask("POST", path, body=body, key=key).document()

    def ask(
        self,
        method: str,
        path: str,
        *,
        body: bytes | None = None,
        content_type: str = "application/json",
        key: str = "",
        known: str = "",
        is_open: bool = False,
    ) -> Answer:
        """Send a request with retries, and raise ``CommandError`` unless it succeeds.

        Args:
            key: the idempotency key; generated if empty.
            etag: the ETag of the cached response.
            anonymous: send the request without a token.
        """
        headers = {"Content-Type": content_type} if body is not None else {}
        if method == "POST":
            headers["Idempotency-Key"] = key or os.urandom(16).hex()
        if known:
            headers["If-None-Match"] = known
        if not is_open:
            headers["Authorization"] = f"Bearer {self.sign_in.token()}"
        response = self._persist(method, path, body, headers)
        if response.status == 304 or (response.status < 300 and response.document() is not None):
            return response
        raise refusal(response, self.url)

    def _persist(
        self, method: str, path: str, body: bytes | None, headers: Mapping[str, str]
    ) -> Answer:
        from http.client import HTTPException

        last_error, delay = "", 0.0
        for attempt in range(TRIES):
            time.sleep(delay)
            delay = float(min(2**attempt, LONGEST_PAUSE))
            try:
                url = f"{self.url}/api/v1/{path}"
                response = fetch(method, url, body=body, headers=headers, ca_file=self.ca_file)
            except (OSError, HTTPException) as error:
                if "CERTIFICATE" in str(error):
                    raise Stop(
                        NOT_TOLD, f"{error}. Use --ca-file to specify the CA certificate."
                    ) from error
                last_error = f"{type(error).__name__}: {error}"
                continue
            if not may_try_again(response):
                return response
            last_error = f"HTTP {response.status}"
            delay = min(max(delay, seconds_in(response.headers.get("retry-after"))), LONGEST_PAUSE)
        raise Stop(
            NOT_TOLD,
            f"Request to {self.url} failed after {TRIES} attempts. Last error: {last_error}.",
        )


def checked_url(url: str) -> str:
    """Validate the Gatehouse URL and return it without a trailing slash."""
    if not re.match(r"https?://[^/]", url):
        raise Stop(
            WRONG_USE,
            "No valid Gatehouse URL specified. Use --url or set GATEHOUSE_URL, such as "
            "https://gatehouse.example.com.",
        )
    return url.rstrip("/")


def with_query(path: str, query: Mapping[str, str]) -> str:
    """Append a query string to the path."""
    from urllib.parse import urlencode

    return f"{path}?{urlencode(query)}" if query else path


def may_try_again(response: Answer) -> bool:
    """Return whether a retry may succeed."""
    if response.status == 409:
        return (response.document() or {}).get("code") == "still_in_progress"
    return response.status == 429 or response.status >= 500


def seconds_in(header: str | None) -> float:
    """Return the seconds in a Retry-After header, or 0."""
    return float(header) if header and header.isdecimal() else 0.0


def refusal(response: Answer, url: str) -> Stop:
    """Convert an unsuccessful response to a ``CommandError``."""
    problem = response.document()
    if response.status < 300:
        return Stop(
            NOT_TOLD, f"The response from {url} is not from the Gatehouse API. Check the URL."
        )
    if response.status < 400:
        location = response.headers.get("location", "elsewhere")
        return Stop(
            WRONG_USE, f"{url} redirects to {location}. Set GATEHOUSE_URL to the final URL."
        )
    if not isinstance(problem, dict):
        problem = {}
    message = problem.get("detail") or f"{url} returned HTTP {response.status}."
    if response.status == 404:
        message += " If it exists, this account does not have permission to view it."
    exit_codes = {401: NOT_ALLOWED, 403: NOT_ALLOWED, 404: NOT_ALLOWED, 409: NO}
    return Stop(exit_codes.get(response.status, WRONG_USE), message, problem)


class SignIn:
    """Provides the API token: a configured one, or one obtained through OIDC."""

    def __init__(self, args: argparse.Namespace, client: Portal) -> None:
        self.portal = client
        self.given = os.environ.get("GATEHOUSE_TOKEN", "").strip()
        if args.token_file:
            self.given = read_text(args.token_file).strip()
        self.project: str = args.project
        self.uses_identity = not args.no_oidc
        self._exchanged: dict[str, Any] = {}

    def token(self) -> str:
        """Return a valid API token, renewing it if necessary."""
        if self.given:
            return self.given
        source = identity_source() if self.uses_identity else None
        if source is None:
            raise Stop(
                NOT_ALLOWED,
                "No API token found. Set GATEHOUSE_TOKEN, or enable OIDC for this job (GitHub: "
                "permissions: id-token: write; GitLab: id_tokens).",
            )
        cache_path = place_for(f"{self.portal.url} {self.project} {source.of_job}")
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = read_kept(cache_path)
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = self._exchange(source, cache_path)
            keep(cache_path, json.dumps(self._exchanged))
        return str(self._exchanged["token"])

    def _exchange(self, source: Identity, cache_path: str) -> dict[str, Any]:
        audience = self.portal.ask("GET", "ci/audience/", is_open=True).document()["audience"]
        identity = source.token(audience)
        body = {"token": identity, **({"project": self.project} if self.project else {})}
        # Some CI systems issue one identity token per job, so all commands share an idempotency
        # key.
        idempotency_key = keep(f"{cache_path}.word", os.urandom(16).hex(), first=True)
        try:
            response = self.portal.ask(
                "POST",
                "ci/tokens/",
                body=json.dumps(body).encode(),
                key=idempotency_key,
                is_open=True,
            )
        except Stop as error:
            if error.problem.get("code", "").startswith("identity_"):
                self.portal.voice.warn(f"This job's identity: {spoken_of(identity)}.")
            raise
        issued = response.document()
        lifetime = seconds_until(issued["expires_at"], response.headers.get("date"))
        self.portal.voice.say(f"Signed in as {issued['service_account']} using OIDC.")
        return {"token": issued["token"], "renew_at": time.time() + max(lifetime - RENEW_BEFORE, 5)}


def seconds_until(end: str, date: str | None) -> float:
    """Return the token's remaining lifetime by the server's clock. The runner's may be wrong."""
    from datetime import datetime
    from email.utils import parsedate_to_datetime

    now = parsedate_to_datetime(date).timestamp() if date else time.time()
    expires_at = datetime.fromisoformat(end.replace("Z", "+00:00"))  # noqa: FURB162 -- Python 3.9
    return expires_at.timestamp() - now
