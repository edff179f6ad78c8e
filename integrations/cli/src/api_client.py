"""The Gatehouse API client: authentication, retries and error responses."""

from __future__ import annotations

import argparse
import json
import os
import re
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_FORBIDDEN,
    EXIT_UNKNOWN,
    EXIT_USAGE,
    CommandError,
)
from integrations.cli.src.fail_open import FAIL_OPEN_ATTEMPTS, FAIL_OPEN_VARIABLE, WaitBudget
from integrations.cli.src.files import read_text
from integrations.cli.src.oidc import IdentityProvider, describe_identity, detect_identity_provider
from integrations.cli.src.output import Console
from integrations.cli.src.token_cache import get_cache_path, read_cached_token, write_cache
from integrations.cli.src.transport import HttpResponse, send_http_request

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping


MAX_ATTEMPTS = 6
OPTIONS_BY_FIELD = {"fixed_at": "--at", "not_before": "--not-before"}
MAX_BACKOFF_SECONDS = 30.0
RENEW_BEFORE_SECONDS = 180
"""Renew an exchanged API token this many seconds before it expires."""
MIN_CUT_SECONDS = 1.0
"""A long poll that fails sooner was not held, so the failure is an outage."""
LONG_POLL_GRACE_SECONDS = 20.0
"""How late a busy server may respond to a long poll."""
EXPIRY_MESSAGES = {
    "gatehouse-token-expires": "This API token expires on {} UTC. Create its replacement in Gatehouse.",
    "gatehouse-secret-expires": "A stored secret of this project is valid only until {} UTC. A project "
    "administrator can rotate it on the Secrets page.",
}


class PollCutError(Exception):
    """A long poll was open for ``seconds``, and then ended without a response from Gatehouse."""

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds)
        self.seconds = seconds


class ApiClient:
    """A client for the Gatehouse REST API, with retries."""

    def __init__(self, args: argparse.Namespace, console: Console) -> None:
        self.url = validate_base_url(args.url)
        self.ca_file: str = args.ca_file
        self.console = console
        self.timeout = 60.0
        self.authenticator = Authenticator(args, self)
        self.fail_open = WaitBudget() if getattr(args, "fail_open", False) else None
        self._project: str = args.project
        self._has_responded = False
        self._announced: set[str] = set()

    def wait(self, function: Callable[[], Any]) -> Any:
        """Call a function that waits for the server, within the time limit of ``--fail-open``."""
        return self.fail_open.spend(function) if self.fail_open else function()

    def pause(self, seconds: float) -> None:
        self.wait(lambda: time.sleep(seconds))

    def retry(self, deadline: float, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call the function again after each outage, until the monotonic time.

        Only Gatehouse sends a problem code. Once it has responded, an error without one is from a proxy.
        """
        delay = 1.0
        while True:
            try:
                return function(*arguments)
            except CommandError as error:
                is_temporary = self._has_responded or error.status == EXIT_UNKNOWN
                if self.fail_open or "code" in error.problem or not is_temporary:
                    raise
                if (remaining := deadline - time.monotonic()) <= 0:
                    raise CommandError(EXIT_UNKNOWN, error.message) from error
                self.console.warn(f"{error.message} Retrying.")
            time.sleep(min(delay, remaining))
            delay = min(delay * 2, MAX_BACKOFF_SECONDS)

    def check_fail_open(
        self, subject: Mapping[str, Any], name: str, *, is_gate: bool = True
    ) -> None:
        """Stop failing open once an environment or change request is known to be enforced.

        Args:
            is_gate: whether a deployment depends on this command, which then refuses the option.
        """
        if not self.fail_open or subject.get("report_only") is True:
            return
        self.fail_open = None
        message = (
            f"The policy of {name} is enforced. Remove --fail-open and {FAIL_OPEN_VARIABLE} from the "
            "pipeline, and run it again."
        )
        if is_gate:
            raise CommandError(EXIT_FAILURE, message, {"code": "environment_enforced"})
        self.console.warn(message)

    @property
    def project_path(self) -> str:
        """The path prefix of the project's endpoints."""
        if not re.fullmatch(r"[\w-]+", self._project):
            raise CommandError(
                EXIT_USAGE, "No project specified. Use --project or set GATEHOUSE_PROJECT."
            )
        return f"projects/{self._project}/"

    def get(self, path: str, **query: str) -> Any:
        """Send a GET request and return the JSON response."""
        return self.request("GET", with_query(path, query)).json()

    def paginate(self, path: str, **query: str) -> Iterator[Any]:
        """Yield every item of a paginated list."""
        url: str | None = with_query(path, query)
        while url:
            page = self.request("GET", url).json()
            yield from page["results"]
            url = (page.get("next") or "").partition("/api/v1/")[2]

    def post(self, path: str, document: Mapping[str, Any], *, key: str | None = "") -> Any:
        """Send a POST request. All retries use the same idempotency key."""
        body = json.dumps(document).encode()
        return self.request("POST", path, body=body, key=key).json()

    def request(  # noqa: PLR0913 -- independent keyword options
        self,
        method: str,
        path: str,
        *,
        body: bytes | None = None,
        content_type: str = "application/json",
        key: str | None = "",
        etag: str = "",
        anonymous: bool = False,
        is_csv: bool = False,
        is_empty: bool = False,
        hold: float = 0,
    ) -> HttpResponse:
        """Send a request with retries, and raise ``CommandError`` unless it succeeds.

        Args:
            key: the idempotency key; generated if empty. None for a request that is safe to repeat.
            etag: the ETag of the cached response.
            anonymous: send the request without a token.
            is_csv: expect CSV instead of JSON.
            is_empty: expect 204 No Content.
            hold: the seconds for which the server may hold the request. If a proxy ends such a
                request, this raises ``PollCutError`` instead of retrying.
        """
        headers = {"Content-Type": content_type} if body is not None else {}
        if method == "POST" and key is not None:
            headers["Idempotency-Key"] = key or os.urandom(16).hex()
        if etag:
            headers["If-None-Match"] = etag
        if not anonymous:
            headers["Authorization"] = f"Bearer {self.authenticator.get_token()}"
        response: HttpResponse = self.wait(
            lambda: self._send_with_retries(method, path, body, headers, hold)
        )
        self._announce_expiry(response)
        is_expected = (
            response.headers.get("content-type", "").startswith("text/csv")
            if is_csv
            else response.json() is not None or (is_empty and response.status == 204)
        )
        if response.status == 304 or (response.status < 300 and is_expected):
            self._has_responded = True
            return response
        error = build_api_error(response, self.url)
        # A proxy without a backend may answer 404 or redirect; only Gatehouse sends a code.
        error.is_outage = "code" not in error.problem and response.status not in {401, 403, 413}
        raise error

    def _announce_expiry(self, response: HttpResponse) -> None:
        """Print each warning once."""
        for header, message in EXPIRY_MESSAGES.items():
            if header in response.headers and header not in self._announced:
                self._announced.add(header)
                self.console.warn(message.format(response.headers[header][:16].replace("T", " ")))

    def _send_with_retries(
        self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], hold: float
    ) -> HttpResponse:
        from http.client import HTTPException

        last_error, delay = "", 0.0
        attempts = FAIL_OPEN_ATTEMPTS if self.fail_open else MAX_ATTEMPTS
        for attempt in range(attempts):
            time.sleep(delay)
            delay = float(min(2**attempt, MAX_BACKOFF_SECONDS))
            sent_at = time.monotonic()
            try:
                url = f"{self.url}/api/v1/{path}"
                response = send_http_request(
                    method,
                    url,
                    body=body,
                    headers=headers,
                    ca_file=self.ca_file,
                    timeout=max(self.timeout, hold + LONG_POLL_GRACE_SECONDS),
                )
            except (OSError, HTTPException) as error:
                if "CERTIFICATE" in str(error):
                    raise CommandError(
                        EXIT_UNKNOWN, f"{error}. Use --ca-file to specify the CA certificate."
                    ) from error
                raise_if_cut(hold, sent_at)
                last_error = f"{type(error).__name__}: {error}"
                continue
            if is_proxy_error(response):
                raise_if_cut(hold, sent_at)
            if not is_retryable(response):
                return response
            last_error = f"HTTP {response.status}"
            problem = response.json()
            if isinstance(problem, dict) and problem.get("code") == "unavailable":
                last_error += f": {str(problem.get('detail')).rstrip('.')}"
            delay = min(
                max(delay, parse_retry_after(response.headers.get("retry-after"))),
                MAX_BACKOFF_SECONDS,
            )
        raise CommandError(
            EXIT_UNKNOWN,
            f"Request to {self.url} failed after {attempts} attempts. Last error: {last_error}.",
        )


def validate_base_url(url: str) -> str:
    """Validate the Gatehouse URL and return it without a trailing slash."""
    if not re.match(r"https?://[^/]", url):
        raise CommandError(
            EXIT_USAGE,
            "No valid Gatehouse URL specified. Use --url or set GATEHOUSE_URL, such as "
            "https://gatehouse.example.com.",
        )
    return url.rstrip("/")


def with_query(path: str, query: Mapping[str, str]) -> str:
    """Append a query string to the path."""
    from urllib.parse import urlencode

    return f"{path}?{urlencode(query)}" if query else path


def is_retryable(response: HttpResponse) -> bool:
    """Return whether a retry may succeed."""
    problem = response.json() if response.status in {404, 409} else None
    fields = problem if isinstance(problem, dict) else {}
    if response.status == 404:  # as from Traefik without a backend (traefik/traefik#10406)
        return not fields.keys() & {"code", "detail"}
    if response.status == 409:
        return fields.get("code") == "still_in_progress"
    return response.status == 429 or response.status >= 500


def is_proxy_error(response: HttpResponse) -> bool:
    """Return whether a proxy gave up on the server. Most send 504, Heroku 503 and Cloudflare 524."""
    if response.status < 500 and response.status != 408:
        return False
    problem = response.json()
    return not (isinstance(problem, dict) and "code" in problem)


def raise_if_cut(hold: float, sent_at: float) -> None:
    """Raise ``PollCutError`` if a shorter hold could have avoided the request's failure."""
    seconds = time.monotonic() - sent_at
    if min(hold, seconds) > MIN_CUT_SECONDS:
        raise PollCutError(seconds)


def parse_retry_after(header: str | None) -> float:
    """Return the seconds in a Retry-After header, or 0."""
    return float(header) if header and header.isdecimal() else 0.0


def build_api_error(response: HttpResponse, url: str) -> CommandError:
    """Convert an unsuccessful response to a ``CommandError``."""
    problem = response.json()
    if response.status < 300:
        return CommandError(
            EXIT_UNKNOWN, f"The response from {url} is not from the Gatehouse API. Check the URL."
        )
    if response.status < 400:
        location = response.headers.get("location", "elsewhere")
        return CommandError(
            EXIT_USAGE, f"{url} redirects to {location}. Set GATEHOUSE_URL to the final URL."
        )
    if not isinstance(problem, dict):
        problem = {}
    message = problem.get("detail") or f"{url} returned HTTP {response.status}."
    message = describe_invalid_options(problem) or message
    exit_codes = {401: EXIT_FORBIDDEN, 403: EXIT_FORBIDDEN, 404: EXIT_FORBIDDEN, 409: EXIT_FAILURE}
    return CommandError(exit_codes.get(response.status, EXIT_USAGE), message, problem)


def describe_invalid_options(problem: Mapping[str, Any]) -> str:
    """Describe the invalid fields by their options, if one of those has another name than its field."""
    errors = problem.get("errors")
    if not isinstance(errors, dict) or not errors.keys() & OPTIONS_BY_FIELD.keys():
        return ""
    return " ".join(
        f"{OPTIONS_BY_FIELD.get(field, field)}: {messages[0]}" for field, messages in errors.items()
    )


class Authenticator:
    """Provides the API token: a configured one, or one obtained through OIDC."""

    def __init__(self, args: argparse.Namespace, client: ApiClient) -> None:
        self.client = client
        self.static_token = os.environ.get("GATEHOUSE_TOKEN", "").strip()
        if args.token_file:
            self.static_token = read_text(args.token_file).strip()
        self.project: str = args.project
        self.uses_oidc = not args.no_oidc
        self._exchanged: dict[str, Any] = {}

    def get_token(self) -> str:
        """Return a valid API token, renewing it if necessary."""
        if self.static_token:
            return self.static_token
        source = detect_identity_provider() if self.uses_oidc else None
        if source is None:
            raise CommandError(
                EXIT_FORBIDDEN,
                "No API token found. Set GATEHOUSE_TOKEN, or enable OIDC for this job (GitHub: "
                "permissions: id-token: write; GitLab: id_tokens).",
            )
        cache_path = get_cache_path(f"{self.client.url} {self.project} {source.job_key}")
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = read_cached_token(cache_path)
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = self._exchange(source, cache_path)
            write_cache(cache_path, json.dumps(self._exchanged))
        return str(self._exchanged["token"])

    def _exchange(self, source: IdentityProvider, cache_path: str) -> dict[str, Any]:
        audience = self.client.request("GET", "ci/audience/", anonymous=True).json()["audience"]
        identity = source.get_token(audience)
        body = {"token": identity, **({"project": self.project} if self.project else {})}
        # Some CI systems issue one identity token per job, so all commands share an idempotency
        # key.
        idempotency_key = write_cache(f"{cache_path}.word", os.urandom(16).hex(), first=True)
        try:
            response = self.client.request(
                "POST",
                "ci/tokens/",
                body=json.dumps(body).encode(),
                key=idempotency_key,
                anonymous=True,
            )
        except CommandError as error:
            if error.problem.get("code", "").startswith("identity_"):
                self.client.console.warn(f"This job's identity: {describe_identity(identity)}.")
            raise
        issued = response.json()
        lifetime = seconds_until(issued["expires_at"], response.headers.get("date"))
        self.client.console.info(f"Signed in as {issued['service_account']} using OIDC.")
        return {
            "token": issued["token"],
            "renew_at": time.time() + max(lifetime - RENEW_BEFORE_SECONDS, 5),
        }


def seconds_until(end: str, date: str | None) -> float:
    """Return the token's remaining lifetime by the server's clock. The runner's may be wrong."""
    from datetime import datetime
    from email.utils import parsedate_to_datetime

    now = parsedate_to_datetime(date).timestamp() if date else time.time()
    expires_at = datetime.fromisoformat(end.replace("Z", "+00:00"))
    return expires_at.timestamp() - now
