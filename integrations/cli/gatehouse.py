#!/usr/bin/env python3
# Generated from integrations/cli/src/ by `python -m devkit.build_programs`. Do not edit.
"""The Gatehouse CLI: register builds and request deployments from a CI pipeline.

    gatehouse register IMAGE@sha256:… --report 'reports/*.xml'   register an artifact and its reports
    gatehouse release                                            create a release from the artifacts
    gatehouse request production --wait                          submit a change request and wait

    gatehouse ship production --artifact IMAGE@sha256:… --report report.xml --wait       all three steps

    gatehouse register --model credit-risk/3                     vouch for a model that you trained
    gatehouse ship staging --model credit-risk/3                 request a model from MLflow

    gatehouse deploy production -- ./deploy.sh                   deploy with your own command

    gatehouse snapshot production /srv/app.jar                   report what runs
    gatehouse config export|plan|apply FILE                      manage the configuration as YAML

Set GATEHOUSE_URL and GATEHOUSE_PROJECT. Authenticate with GATEHOUSE_TOKEN, or with the CI
system's OIDC token if Gatehouse trusts it. The version, commit, authors and build URL are read
from Git and the CI environment. All commands are safe to repeat, except that a second rollback
without --to goes further back.

Exit status: 0 success · 1 failure · 2 usage error · 3 unknown · 4 not permitted · 8 pending.

Requires only Python 3.9 or newer. Gatehouse serves this file at /cli/gatehouse.
"""

from __future__ import annotations

import argparse
import codecs
import errno
import hashlib
import io
import json
import math
import os
import re
import stat
import sys
import time
from fnmatch import fnmatchcase
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TextIO

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
    from threading import Event


# ── errors.py ─────────────────────────────────────────────────────────────────────────────────────
# Exit statuses and the exception that ends a command.

EXIT_SUCCESS, EXIT_FAILURE, EXIT_USAGE, EXIT_UNKNOWN, EXIT_FORBIDDEN, EXIT_PENDING = (
    0,
    1,
    2,
    3,
    4,
    8,
)


class CommandError(Exception):
    """Ends the command with an exit code and an error message."""

    def __init__(self, status: int, message: str, problem: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.message = message
        self.problem = dict(problem or {})
        self.is_outage = status == EXIT_UNKNOWN
        """Whether Gatehouse gave no answer, as opposed to a refusal."""


class MissingBuildError(CommandError):
    """The build cannot be recorded, or an earlier command did not record it because it failed open."""


UNEXPECTED_ERRORS = (OSError, AttributeError, LookupError, TypeError, ValueError)
"""Raised by an unexpected response or a full disk."""


def to_command_error(error: Exception) -> CommandError:
    if isinstance(error, CommandError):
        return error
    return CommandError(EXIT_UNKNOWN, f"Unexpected error: {type(error).__name__}: {error}")


# ── fail_open.py ──────────────────────────────────────────────────────────────────────────────────
# ``--fail-open``: an outage neither fails nor delays a pipeline that deploys in report-only mode.

FAIL_OPEN_SECONDS = 8.0
"""A command's total wait for Gatehouse. With its start-up, the delay stays below ten seconds."""
FAIL_OPEN_ATTEMPTS = 3
FAIL_OPEN_VARIABLE = "GATEHOUSE_FAIL_OPEN"


def add_fail_open_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--fail-open",
        action="store_true",
        default=os.environ.get(FAIL_OPEN_VARIABLE, "").strip().lower()
        in {"1", "true", "yes", "on"},
        help="for report-only environments: continue after an outage or an unreadable report "
        f"(or set {FAIL_OPEN_VARIABLE}=1)",
    )


class WaitBudget:
    """Limits the total time that the main thread waits.

    A socket timeout does not cover name resolution or a response that trickles in, so each wait runs in
    a thread that can be abandoned.
    """

    def __init__(self) -> None:
        self.remaining = FAIL_OPEN_SECONDS

    def spend(self, wait: Callable[[], Any]) -> Any:
        """Return the function's result, or raise ``CommandError`` when the time is used up."""
        from concurrent.futures import Future
        from threading import Thread, current_thread, main_thread

        if current_thread() is not main_thread():  # a heartbeat, or a part of another wait
            return wait()
        result: Future[Any] = Future()

        def run() -> None:
            try:
                result.set_result(wait())
            except Exception as error:  # noqa: BLE001 -- raised again in the main thread
                result.set_exception(error)

        if self.remaining > 0:
            started, thread = time.monotonic(), Thread(target=run, daemon=True)
            thread.start()
            thread.join(self.remaining)
            self.remaining -= time.monotonic() - started
        if not result.done():
            raise CommandError(
                EXIT_UNKNOWN,
                f"Gave up after waiting {FAIL_OPEN_SECONDS:.0f} seconds for Gatehouse.",
            )
        return result.result()


# ── output.py ─────────────────────────────────────────────────────────────────────────────────────
# Text and JSON output.


def sanitize_log_line(text: object) -> str:
    """Return the text as one line that no CI system interprets as a command.

    GitHub and Azure execute log lines such as ``::add-path::…`` and ``##vso[…]``, and reasons and
    comments are user input.
    """
    line = " ".join("".join(char if char.isprintable() else " " for char in str(text)).split())
    line = re.sub(r"##(?=\[|vso\[)", "# #", line)
    return f": {line[1:]}" if line.startswith("::") else line


def escape_unencodable_output() -> None:
    """Write characters that the output's encoding lacks as escapes, instead of failing."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def write_line(line: str, stream: TextIO) -> None:
    """Print a line. If the reader has gone, as in ``status | head``, the command continues silently."""
    try:
        print(line, file=stream, flush=True)
    except BrokenPipeError:
        discard_output(stream)


def discard_output(stream: TextIO) -> None:
    """Send the rest of the stream's output to the null device, including what is flushed at exit."""
    with open(os.devnull, "wb") as null:
        os.dup2(null.fileno(), stream.fileno())


class Console:
    """Writes progress messages, and in JSON mode one result object to standard output."""

    def __init__(self, *, as_json: bool, quiet: bool) -> None:
        self.as_json = as_json
        self.quiet = quiet
        self.progress = sys.stderr if as_json else sys.stdout
        self.result: dict[str, Any] = {}

    def info(self, text: object, *, indent: int = 0) -> None:
        """Print a progress message."""
        if not self.quiet:
            write_line(" " * indent + sanitize_log_line(text), self.progress)

    def item(self, text: object) -> None:
        """Print a list item."""
        if not self.quiet:
            write_line(f"  - {sanitize_log_line(text)}", self.progress)

    def warn(self, text: object) -> None:
        """Print a warning to standard error, even in quiet mode."""
        write_line(f"gatehouse: {sanitize_log_line(text)}", sys.stderr)

    def diagnostic(self, text: object) -> None:
        """Print a message that starts with a file and line to standard error, even in quiet mode."""
        write_line(sanitize_log_line(text), sys.stderr)

    def finish(self, status: int) -> int:
        """Print the JSON result if requested, and return the exit code."""
        if self.as_json:
            is_utf8 = (sys.stdout.encoding or "").lower() in {"utf-8", "utf8"}
            result = {**self.result, "exit_status": status}
            write_line(json.dumps(result, ensure_ascii=not is_utf8), sys.stdout)
        return status


# ── files.py ──────────────────────────────────────────────────────────────────────────────────────
# Reading local files and expanding file patterns.


def read_text(path: str) -> str:
    """Return a file's text; "-" is standard input."""
    if path == "-":
        return sys.stdin.read()
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except (OSError, ValueError) as error:
        raise CommandError(EXIT_USAGE, f"Cannot read {path}: {error}.") from error


def read_bytes(path: str, max_bytes: int = -1) -> bytes:
    """Return a file's bytes."""
    try:
        with open(path, "rb") as file:
            return file.read(max_bytes)
    except OSError as error:
        raise CommandError(EXIT_USAGE, f"Cannot read {path}: {error}.") from error


def expand_file_patterns(
    patterns: Sequence[str], hint: str = "Check that the report was generated."
) -> list[str]:
    """Return the files that match the patterns, expanding globs that the shell did not."""
    from glob import glob

    paths: list[str] = []
    for pattern in patterns:
        matches = [pattern] if os.path.isfile(pattern) else sorted(glob(pattern, recursive=True))
        matches = [path for path in matches if os.path.isfile(path)]
        if not matches:
            raise CommandError(EXIT_USAGE, f"No file matches {pattern}. {hint}")
        paths += matches
    return list(dict.fromkeys(paths))


def write_output(path: str, content: bytes) -> None:
    """Write a file, or standard output if the path is empty or ``-``."""
    if path in ("", "-"):
        try:
            sys.stdout.buffer.write(content)
            sys.stdout.buffer.flush()
        except BrokenPipeError:
            discard_output(sys.stdout)
        return
    try:
        with open(path, "wb") as file:
            file.write(content)
    except OSError as error:
        raise CommandError(EXIT_USAGE, f"Cannot write {path}: {error}.") from error


# ── process.py ────────────────────────────────────────────────────────────────────────────────────
# Running external programs.


def run_process(*command: str) -> Any:
    """Run a program and return the completed process, or None if it cannot be started."""
    import subprocess

    try:
        return subprocess.run(
            command, capture_output=True, text=True, check=False, encoding="utf-8", errors="replace"
        )
    except OSError:
        return None


# ── transport.py ──────────────────────────────────────────────────────────────────────────────────
# HTTP requests, directly or through a proxy.


class HttpResponse:
    """An HTTP response."""

    def __init__(self, status: int, headers: Mapping[str, str], content: bytes) -> None:
        self.status = status
        self.headers = headers
        self.content = content

    def json(self) -> Any:
        """Return the parsed JSON body, or None if it is not JSON."""
        try:
            return json.loads(self.content)
        except ValueError:
            return None


def send_http_request(
    method: str,
    url: str,
    *,
    body: bytes | None = None,
    headers: Mapping[str, str] | None = None,
    ca_file: str = "",
    timeout: float = 60,
) -> HttpResponse:
    """Send one request. Redirects are not followed, because they could leak the token."""
    # urllib.request and requests take longer to import than the whole command should run.
    from http.client import HTTPConnection, HTTPSConnection, IncompleteRead
    from urllib.parse import urlsplit

    parts = urlsplit(url)
    path = parts.path or "/"
    target = f"{path}?{parts.query}" if parts.query else path
    request_headers = {
        "User-Agent": "gatehouse-cli",
        "Accept": "application/json",
        **(headers or {}),
    }
    host, port, proxy = parts.hostname or "", parts.port, get_proxy(url)
    connection: HTTPConnection
    if parts.scheme == "https":
        import ssl

        ssl_context = ssl.create_default_context(cafile=ca_file or None)
        address = (proxy.hostname, proxy.port or 8080) if proxy else (host, port)
        connection = HTTPSConnection(
            address[0] or "", address[1], timeout=timeout, context=ssl_context
        )
        if proxy:
            connection.set_tunnel(host, port or 443, headers=get_proxy_auth_header(proxy))
    elif proxy:
        connection = HTTPConnection(proxy.hostname or "", proxy.port or 8080, timeout=timeout)
        target = f"http://{parts.netloc}{target}"
        request_headers.update(get_proxy_auth_header(proxy))
    else:
        connection = HTTPConnection(host, port, timeout=timeout)
    try:
        connection.request(method, target, body=body, headers=request_headers)
        response = connection.getresponse()
        response_headers = {name.lower(): value for name, value in response.headers.items()}
        has_known_length = response.chunked or response.length is not None
        result = HttpResponse(response.status, response_headers, response.read())
    finally:
        connection.close()
    # http.client takes the end of the connection for the end of the headers, or of such a body.
    if not has_known_length and is_cut_off(result):
        raise IncompleteRead(result.content)
    return result


def is_cut_off(response: HttpResponse) -> bool:
    """Return whether a response without a stated length ended before its body was complete."""
    if "json" in response.headers.get("content-type", ""):
        return response.json() is None
    return not response.content and "location" not in response.headers


def get_proxy(url: str) -> Any:
    """Return the parsed proxy URL that the environment configures for ``url``, or None."""
    if not any(name.lower().endswith("_proxy") for name in os.environ):
        return None
    from urllib.parse import urlsplit
    from urllib.request import getproxies, proxy_bypass

    parts = urlsplit(url)
    proxy_url = getproxies().get(parts.scheme)
    if not proxy_url or proxy_bypass(parts.netloc):
        return None
    return urlsplit(proxy_url if "://" in proxy_url else f"http://{proxy_url}")


def get_proxy_auth_header(proxy: Any) -> dict[str, str]:
    """Return the Proxy-Authorization header if the proxy URL has credentials."""
    if not proxy.username:
        return {}
    from base64 import b64encode
    from urllib.parse import unquote

    credentials = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
    return {"Proxy-Authorization": f"Basic {b64encode(credentials.encode()).decode()}"}


# ── oidc.py ───────────────────────────────────────────────────────────────────────────────────────
# OIDC identity tokens from CI systems.

IDENTITY_CLAIMS = (
    "repository_id", "repository_owner_id", "project_id", "namespace_id", "oidc.circleci.com/org-id",
    "oidc.circleci.com/project-id", "oidc.circleci.com/vcs-origin", "organization_id", "pipeline_id", "sub",
    "prj_id", "def_id", "rpo_ref",
)  # fmt: skip
"""The claims that identify a job, across all supported CI systems."""


def describe_identity(identity: str) -> str:
    """Describe the claims needed to trust this job, without revealing the token."""
    from base64 import urlsafe_b64decode

    try:
        claims = json.loads(urlsafe_b64decode(identity.split(".")[1] + "=="))
    except (ValueError, IndexError):
        return "unknown (the token cannot be decoded)"
    identifying = [f"{name} {claims[name]}" for name in IDENTITY_CLAIMS if claims.get(name)]
    return ", ".join([f"issuer {claims.get('iss')}", *identifying])


class IdentityTokenError(CommandError):
    """The CI system issued no token. Gatehouse is up, so this is no outage for ``--fail-open``."""

    def __init__(self, source: str, reason: str, *, is_refusal: bool = True) -> None:
        super().__init__(
            EXIT_FORBIDDEN if is_refusal else EXIT_UNKNOWN,
            f"Cannot get an identity token from {source}: {reason}.",
            {"code": "identity_not_issued"} if is_refusal else None,
        )
        self.is_outage = False


class IdentityProvider:
    """A CI system's way of providing identity tokens."""

    def __init__(self, job_key: str, token: Callable[[str], str]) -> None:
        self.job_key = job_key
        """A value that is unique to the job. Only its hash is written to disk."""
        self._fetch = token

    def get_token(self, audience: str) -> str:
        try:
            return self._fetch(audience)
        except UNEXPECTED_ERRORS as error:  # such as a variable that is not set
            raise IdentityTokenError("the CI system", f"{type(error).__name__}: {error}") from error


def detect_identity_provider() -> IdentityProvider | None:
    """Return the job's identity token provider, or None if OIDC is unavailable."""
    env = os.environ
    if id_token := env.get("GATEHOUSE_ID_TOKEN"):  # GitLab's id_tokens, Jenkins' withCredentials
        return IdentityProvider(id_token, lambda _: id_token)
    if path := env.get("GATEHOUSE_ID_TOKEN_FILE"):  # Kubernetes renews the file
        return IdentityProvider(path, lambda _: read_text(path).strip())
    fetchers = {
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": fetch_github_token,
        "CIRCLE_WORKFLOW_JOB_ID": fetch_circleci_token,
        "BUILDKITE_JOB_ID": fetch_buildkite_token,
        "SYSTEM_ACCESSTOKEN": fetch_azure_token,
    }
    return next(
        (
            IdentityProvider(env[name], fetcher)
            for name, fetcher in fetchers.items()
            if env.get(name)
        ),
        None,
    )


def fetch_github_token(audience: str) -> str:
    """Request a token from the GitHub runner (docs.github.com, "OpenID Connect reference")."""
    from urllib.parse import quote

    url = f"{os.environ['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience={quote(audience, safe='')}"
    return fetch_identity_token(
        url, "GET", os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN", ""), "value"
    )


def fetch_azure_token(_audience: str) -> str:
    """Request a token as azure-identity's AzurePipelinesCredential does. The audience is fixed."""
    from urllib.parse import quote

    url = f"{os.environ['SYSTEM_OIDCREQUESTURI']}?api-version=7.1"
    if connection := os.environ.get("GATEHOUSE_SERVICE_CONNECTION_ID"):
        url += f"&serviceConnectionId={quote(connection, safe='')}"
    return fetch_identity_token(url, "POST", os.environ["SYSTEM_ACCESSTOKEN"], "oidcToken")


def fetch_identity_token(url: str, method: str, bearer: str, field: str) -> str:
    """Request an identity token from the CI system's token endpoint, with retries."""
    headers = {"Authorization": f"Bearer {bearer}", "X-TFS-FedAuthRedirect": "Suppress"}
    body = b"" if method == "POST" else None
    for delay in (1, 3, 0):
        try:
            response = send_http_request(method, url, headers=headers, body=body)
            if response.status < 300:
                return str(response.json()[field])
            reason = f"HTTP {response.status}"
            if response.status < 500 and response.status not in (408, 429):
                raise IdentityTokenError("the CI system", f"{reason}. Check the job's permissions")
        except (OSError, KeyError, TypeError) as error:
            reason = str(error)
        time.sleep(delay)
    raise IdentityTokenError("the CI system", reason, is_refusal=False)


def fetch_circleci_token(audience: str) -> str:
    """Request a token from the CircleCI agent. Only the audience can be customized."""
    return run_token_command(
        "circleci", "run", "oidc", "get", "--claims", json.dumps({"aud": audience})
    )


def fetch_buildkite_token(audience: str) -> str:
    """Request a token from the Buildkite agent, which includes the IDs only on request."""
    options = (
        "--audience",
        audience,
        "--lifetime",
        "300",
        "--claim",
        "organization_id,pipeline_id",
    )
    return run_token_command("buildkite-agent", "oidc", "request-token", *options)


def run_token_command(*command: str) -> str:
    """Run a CI agent command and return the token that it prints."""
    process = run_process(*command)
    if process is None or process.returncode or not process.stdout.strip():
        reason = process.stderr.strip() if process else "it is not installed"
        raise IdentityTokenError(command[0], reason)
    return str(process.stdout).strip()


# ── token_cache.py ────────────────────────────────────────────────────────────────────────────────
# A private on-disk cache that shares an API token between the commands of one job.


def get_cache_path(key: str) -> str:
    """Return the cache file for a key, in a directory that only the current user can read."""
    from hashlib import sha256
    from tempfile import gettempdir

    account = os.getuid() if hasattr(os, "getuid") else "me"
    folder = os.path.join(os.environ.get("RUNNER_TEMP") or gettempdir(), f"gatehouse-{account}")
    return os.path.join(folder, sha256(key.encode()).hexdigest())


def ensure_private_directory(folder: str) -> bool:
    """Create the directory if needed, and return whether only the current user can access it."""
    os.makedirs(folder, mode=0o700, exist_ok=True)
    stat = os.lstat(folder)
    return not hasattr(os, "getuid") or (
        stat.st_uid == os.getuid() and stat.st_mode & 0o170077 == 0o040000
    )


def read_cached_token(path: str) -> dict[str, Any]:
    """Return the token that an earlier command of this job cached."""
    try:
        cached = (
            json.loads(read_text(path)) if ensure_private_directory(os.path.dirname(path)) else {}
        )
    except (OSError, ValueError, CommandError):
        return {}
    return cached if isinstance(cached, dict) else {}


def write_cache(path: str, text: str, *, first: bool = False) -> str:
    """Cache the text for the job's later commands, and return the cached value.

    Args:
        first: keep the value that another command has already written.
    """
    temp_path = f"{path}.{os.getpid()}"
    try:
        if not ensure_private_directory(os.path.dirname(path)):
            return text
        with os.fdopen(
            os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w"
        ) as file:
            file.write(text)
        if not first:
            os.replace(temp_path, path)
            return text
        try:
            os.link(temp_path, path)
        except FileExistsError:
            text = read_text(path)
        os.unlink(temp_path)
    except OSError:  # best effort; without the cache, some jobs can sign in only once
        pass
    return text


# ── api_client.py ─────────────────────────────────────────────────────────────────────────────────
# The Gatehouse API client: authentication, retries and error responses.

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


# ── arguments.py ──────────────────────────────────────────────────────────────────────────────────
# Command-line arguments of the subcommands.

_DURATION = re.compile(r"(\d+)([smhd]?)")
_UNIT_SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


def parse_duration(text: str) -> float:
    """Parse a duration such as 90, 30m or 2h into seconds."""
    match = _DURATION.fullmatch(text)
    if match is None:
        raise argparse.ArgumentTypeError(
            f"invalid duration {text!r}; use a value such as 90, 30m or 2h"
        )
    return float(match[1]) * _UNIT_SECONDS[match[2]]


def require_non_empty(value: str) -> str:
    """Reject an empty value, so that an unset variable does not select the default."""
    if not value.strip():
        raise argparse.ArgumentTypeError("the value is empty; check that the variable is set")
    return value


def parse_environment(name: str) -> str:
    """Reject a name that no URL can contain, which would look like an outage."""
    if not re.fullmatch(r"[\w.-]+", require_non_empty(name), re.ASCII):
        raise argparse.ArgumentTypeError(f"{name!r:.80} is not the name of an environment")
    return name


def parse_names(text: str) -> list[str]:
    """Parse names that are separated by commas or white space."""
    return require_non_empty(text.replace(",", " ")).split()


def require_names(text: str) -> str:
    """Reject an empty list. It is split later, because it could be one model's name."""
    parse_names(text)
    return text


def parse_approval_job(job: str) -> str:
    """Reject ``--hold`` outside CircleCI."""
    if not os.environ.get("CIRCLE_WORKFLOW_ID"):
        raise argparse.ArgumentTypeError("approval jobs are only available in CircleCI; use --wait")
    return require_non_empty(job)


def add_string_options(parser: argparse.ArgumentParser, **flags: str) -> None:
    """Add string options that default to environment variables: --since to GATEHOUSE_SINCE."""
    for name, help_text in flags.items():
        default = os.environ.get(f"GATEHOUSE_{name.upper()}") or None
        flag = f"--{name.replace('_', '-')}"
        parser.add_argument(
            flag, type=require_non_empty, default=default, help=help_text, metavar="…"
        )


def build_common_parser() -> argparse.ArgumentParser:
    """Return a parser with the options that all commands share."""
    flags = argparse.ArgumentParser(add_help=False)
    add_string_options(
        flags,
        url="Gatehouse URL",
        project="project slug",
        version="version of this build (default: the tag that CI builds, or else the commit)",
        token_file="file that contains the API token; use - for standard input",
        ca_file="CA certificates (PEM) for verifying the server",
    )
    flags.add_argument(
        "--no-oidc", action="store_true", help="do not sign in with the CI system's OIDC token"
    )
    output = os.environ.get("GATEHOUSE_OUTPUT", "text")
    flags.add_argument("--output", choices=("text", "json"), default=output)
    flags.add_argument("--quiet", action="store_true", help="print only warnings and errors")
    return flags


def read_values_file(path: str) -> tuple[str, str]:
    """Return the path and text of a Helm values file. The server parses it."""
    try:
        content = Path(path).read_bytes()
        is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
        # An empty file is sent too, so that it is rejected instead of ignored.
        return os.path.realpath(path), content.decode("utf-16" if is_utf16 else "utf-8-sig") or "\n"
    except UnicodeDecodeError:
        raise argparse.ArgumentTypeError(f"cannot read {path}; save it as UTF-8") from None
    except OSError as error:
        raise argparse.ArgumentTypeError(f"cannot read {path} ({type(error).__name__})") from None


def add_rerun_options(parser: argparse.ArgumentParser) -> None:
    """Add the options for a build that is already deployed, or outdated."""
    help_text = "deploy the running version again, under a new change request"
    parser.add_argument("--redeploy", action="store_true", help=help_text)
    help_text = "do nothing and exit with 0 if a later build has overtaken or replaced this one"
    parser.add_argument("--no-downgrade", action="store_true", help=help_text)


def add_change_request_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe a change request."""
    parser.add_argument("environment", type=parse_environment)
    add_string_options(
        parser,
        reason="reason for the change, shown to approvers (default: from the notes or commits)",
        not_before="earliest start time, such as 2027-01-10T07:00:00+01:00",
        when="use next_window to start when the next change window opens",
        ticket="key or URL of the related ticket",
        incident="number or URL of the incident that an emergency change fixes",
    )
    help_text = "complete Helm values for the environment (default: keep the deployed values)"
    parser.add_argument("--values", type=read_values_file, help=help_text, metavar="FILE")
    help_text = "commit for the deployment job, if the release has none or several"
    parser.add_argument("--commit", type=require_non_empty, help=help_text, metavar="HASH")
    kinds = ("promotion", "rollback", "emergency")
    parser.add_argument("--change-kind", choices=kinds, default="promotion")
    add_rerun_options(parser)
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument("--wait", action="store_true", help="wait for the verdict")
    help_text = "for a target with a trigger: wait only for the gates, and say what happens next"
    exclusive.add_argument("--detach", action="store_true", help=help_text)
    help_text = "name of the next CircleCI approval job, which Gatehouse will approve"
    exclusive.add_argument("--hold", type=parse_approval_job, help=help_text, metavar="JOB")


RUN_HELP = "ID of the pipeline run that uses the approval (default: from the CI system)"


def add_wait_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that control waiting for a verdict."""
    wait_targets = ("deployed", "approved", "queued", "clearance")
    help_text = (
        "use clearance if this pipeline deploys, or queued before gatehouse deploy: approved is "
        "also true during a freeze"
    )
    parser.add_argument(
        "--for", dest="wait_for", choices=wait_targets, default="deployed", help=help_text
    )
    add_string_options(parser, run=RUN_HELP)
    parser.add_argument(
        "--timeout",
        type=parse_duration,
        default=3600.0,
        help="maximum wait, such as 90, 30m or 2h (default: 1h)",
    )
    blocks_help = "keep waiting while a gate fails, for example until another job uploads a report"
    parser.add_argument("--through-blocks", action="store_true", help=blocks_help)
    add_string_options(parser, dotenv="dotenv file to append the change request number to")


def add_request_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``request``."""
    add_change_request_options(parser)
    add_wait_options(parser)


def add_rollback_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``rollback``."""
    parser.add_argument("environment", type=parse_environment)
    help_text = "reason for the rollback, shown to approvers"
    parser.add_argument("--reason", type=require_non_empty, required=True, help=help_text)
    help_text = (
        "release version or request, such as CR-12, to return to (default: the last good state)"
    )
    parser.add_argument("--to", type=require_non_empty, metavar="STATE", help=help_text)
    help_text = "also roll back the other production environments that have the bad release"
    parser.add_argument("--everywhere", action="store_true", help=help_text)
    parser.add_argument("--wait", action="store_true", help="wait for the verdict")
    parser.set_defaults(hold="")
    add_wait_options(parser)


def add_wait_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``wait``."""
    parser.add_argument("change_request", type=require_non_empty, nargs="?", metavar="CR-42")
    add_wait_options(parser)


def add_finish_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of finish."""
    parser.add_argument("environment", type=parse_environment)
    parser.add_argument("--result", choices=("succeeded", "failed"), required=True)
    add_string_options(parser, comment="details, such as why it failed", run=RUN_HELP)


def add_stop_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``stop``."""
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    parser.add_argument(
        "--reason", type=require_non_empty, required=True, help="reason for stopping"
    )
    help_text = "end the deployment now, because nothing will report its result"
    parser.add_argument("--lost", action="store_true", help=help_text)


def add_unpin_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``unpin``."""
    add_environment_argument(parser)
    parser.add_argument(
        "--reason", type=require_non_empty, required=True, help="reason for unpinning"
    )


def add_withdraw_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``withdraw``."""
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    add_string_options(parser, comment="reason for withdrawing")


def add_environment_argument(parser: argparse.ArgumentParser) -> None:
    """Add the positional environment argument."""
    parser.add_argument("environment", type=parse_environment)


# ── uploads.py ────────────────────────────────────────────────────────────────────────────────────
# Recording where a file is kept, and copying it there.

_UPLOAD_PROGRAMS = {
    "s3": ("aws", "s3", "cp"),
    "gs": ("gcloud", "storage", "cp"),
    **dict.fromkeys(
        ("http", "https"),
        (
            "curl",
            "-sS",
            "--globoff",
            "-o",
            os.devnull,
            "-w",
            "%{http_code}",
            "--fail",
            "--netrc-optional",
            "-T",
        ),
    ),
}
_URI_CREDENTIALS = re.compile(
    r"^(https?|s3|gs|file)://[^/]*@|://[^/]*:[^/]*@|[?&][\w-]*(sig|signature|token|password|api_?key)=",
    re.IGNORECASE,
)


def parse_file_uri(text: str) -> str:
    """Return the URI, or that of an absolute path. The message never repeats a credential."""
    if _URI_CREDENTIALS.search(require_non_empty(text)):
        raise argparse.ArgumentTypeError(
            "the address contains credentials, which everyone in the project could read; use "
            "~/.netrc or the storage tool's own sign-in"
        )
    return Path(text).as_uri() if os.path.isabs(text) else text


def parse_upload_location(text: str) -> str:
    location = parse_file_uri(text)
    if not re.fullmatch(r"(file:///|(s3|gs|https?)://[^/?#])[^?#]*", location):
        raise argparse.ArgumentTypeError(
            "use an absolute folder, or a file://, s3://, gs:// or https:// address without a query"
        )
    return location.removesuffix("/")


def set_artifact_uri(
    client: ApiClient, description: dict[str, Any], path: str, args: argparse.Namespace
) -> None:
    """Apply ``--uri`` or ``--upload`` to the description."""
    from urllib.parse import quote

    if args.uri and description.setdefault("uri", args.uri) != args.uri:
        raise CommandError(EXIT_USAGE, f"{path} has its own address. Remove --uri.")
    if not args.upload:
        return
    if "uri" in description or "definition" in description or not os.path.isfile(path):
        client.console.warn(f"Ignoring --upload, because {description['artifact']} is not a file.")
        return
    name, digest = os.path.basename(path), description["digest"]
    name = name if args.upload.startswith(("s3:", "gs:")) else quote(name)
    uri = description["uri"] = f"{args.upload}/{digest.partition(':')[2]}/{name}"
    try:
        upload_file(path, uri)
    except OSError as error:
        message = f"Cannot upload {path} to {uri}: {str(error).rstrip('.')}."
        if not is_uri_registered(client, digest, uri):
            raise CommandError(EXIT_FAILURE, f"{message} Nothing was registered.") from error
        client.console.warn(f"{message} An earlier run has registered that address.")
    else:
        client.console.info(f"Uploaded {path} to {uri}.")


def is_uri_registered(client: ApiClient, digest: str, uri: str) -> bool:
    """A write-once store rejects the upload of a rerun."""
    path = f"{client.project_path}artifact-versions/"
    try:
        return any(
            row["uri"] == uri for row in client.paginate(path, digest=digest, trusted="true")
        )
    except CommandError:
        return False


def upload_file(path: str, uri: str) -> None:
    """Copy the file, or raise ``OSError``."""
    import subprocess
    from shutil import which
    from urllib.request import url2pathname

    scheme, _, rest = uri.partition("://")
    if scheme == "file":
        copy_file_atomically(path, Path(url2pathname(rest)))
        return
    name, *options = _UPLOAD_PROGRAMS[scheme]
    if (program := which(name)) is None:
        raise OSError(f"{name} is not installed")
    command = [program, *options, os.path.abspath(path), uri]
    process = subprocess.run(command, capture_output=True, errors="replace", check=False)
    if process.returncode:
        raise OSError(process.stderr.strip()[-500:] or f"{name} exited with {process.returncode}")
    if name == "curl" and process.stdout.startswith("3"):  # --fail accepts a redirect
        raise OSError(f"the server redirects with HTTP {process.stdout}; use the final address")


def copy_file_atomically(source: str, target: Path) -> None:
    from shutil import copy

    target.parent.mkdir(parents=True, exist_ok=True)
    partial = target.with_name(f".{os.urandom(8).hex()}.partial")
    try:
        copy(source, partial)
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


# ── build_arguments.py ────────────────────────────────────────────────────────────────────────────
# Command-line arguments of the subcommands that describe a build.


class OrderedAppendAction(argparse.Action):
    """Collects options in order, because each report belongs to the preceding artifact."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        """Append the option and its value."""
        namespace.ordered_options = [
            *(namespace.ordered_options or ()),
            (self.option_strings[0], values),
        ]


def parse_model_reference(text: str) -> tuple[str, str]:
    """Parse NAME/N or models:/NAME/N into the name and the number."""
    match = re.fullmatch(r"(?:models:/|prompts:/)?(.+)/([1-9][0-9]{0,8})", text)
    if match is None:
        raise argparse.ArgumentTypeError(
            f"invalid model {text!r}; use its name and version number, such as credit-risk/3"
        )
    return match[1], match[2]


def add_model_option(parser: argparse.ArgumentParser, **options: Any) -> None:
    """Add the option that names a version in a model registry."""
    parser.add_argument(
        "--model",
        type=parse_model_reference,
        metavar="NAME/N",
        help="model or prompt to include, by its name and version in the registry; waits for the "
        "import; can be repeated. One model alone needs no --version",
        **(options or {"action": "append"}),
    )


def add_artifact_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe an artifact."""
    add_string_options(
        parser,
        name="artifact name (default: the image or file name)",
        kind="image, model, prompt, hosted_model, dataset, package, chart or file",
        bake_target="target to use from a docker buildx bake metadata file (default: all)",
        since="for a first version: the tag or commit that runs today",
    )


def add_report_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe a report."""
    add_string_options(
        parser,
        report_name="name of the job or check that produced the report",
        report_kind="report type (default: detected automatically)",
    )
    parser.set_defaults(replaces=[])


def add_rebuild_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--rebuild",
        action="store_true",
        help="if this version and commit have other content or another address, register a new "
        "build, such as 1.4.2+rebuild.1",
    )


def add_register_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``register``."""
    parser.add_argument(
        "references", type=require_non_empty, nargs="*", metavar="IMAGE@DIGEST|IMAGE:TAG|FILE"
    )
    parser.add_argument(
        "--model",
        type=parse_model_reference,
        metavar="NAME/N",
        help="state that you or this job produced this model or prompt in the registry; creates no "
        "request. Add its local folder to vouch only for those files",
    )
    add_rebuild_option(parser)
    address = parser.add_mutually_exclusive_group()
    address.add_argument("--uri", type=parse_file_uri, help="where the file is kept")
    address.add_argument(
        "--upload",
        type=parse_upload_location,
        metavar="LOCATION",
        help="copy the file to LOCATION/SHA256/NAME and record that address: an absolute folder, "
        "file://, s3://, gs:// or https://",
    )
    parser.add_argument(
        "--exclude",
        type=require_non_empty,
        action="append",
        default=[],
        metavar="PATTERN",
        help="path in the folder that snapshots do not compare, such as /log or '*.pyc'; can be repeated",
    )
    parser.add_argument(
        "--attachments",
        action="store_true",
        help="import the SBOMs, signatures and provenance attached to the image (default for a tag)",
    )
    parser.add_argument(
        "--report",
        type=require_non_empty,
        action="append",
        metavar="FILE",
        help="report to upload for the artifact",
    )
    parser.add_argument(
        "--model-config", metavar="FILE", help="JSON file with a prompt's model configuration"
    )
    add_artifact_options(parser)
    add_report_options(parser)


def add_report_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``report``."""
    parser.add_argument("files", type=require_non_empty, nargs="+", metavar="FILE")
    add_string_options(
        parser, artifact="artifact that the reports belong to, if the version has several"
    )
    help_text = "upload to the release with this version, such as evaluations of an LLM application"
    parser.add_argument("--release", action="store_true", dest="to_release", help=help_text)
    help_text = "withdraw this report, if its check has moved or was removed; can be repeated"
    parser.add_argument("--replaces", type=int, action="append", metavar="ID", help=help_text)
    add_report_options(parser)


def add_release_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``release``."""
    help_text = "artifact to include (default: all that are registered with this version)"
    parser.add_argument(
        "--artifact", type=require_non_empty, action="append", metavar="NAME", help=help_text
    )
    parser.add_argument(
        "--expect",
        type=require_names,
        action="append",
        metavar="NAME,…",
        help="fail unless the release includes these artifacts; can be repeated",
    )
    parser.add_argument(
        "--reuse",
        type=require_names,
        action="append",
        metavar="NAME[=VERSION],…",
        help="if an artifact was not built, include this version of it, or the latest one whose "
        "source paths are unchanged; can be repeated",
    )
    add_model_option(parser)
    add_string_options(parser, notes_file="file that contains the release notes")


def add_ship_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``ship``."""
    ordered: dict[str, Any] = {
        "action": OrderedAppendAction,
        "type": require_non_empty,
        "dest": "ordered_options",
    }
    parser.add_argument(
        "--artifact",
        metavar="IMAGE@DIGEST|FILE",
        help="artifact to include; can be repeated",
        **ordered,
    )
    parser.add_argument(
        "--report",
        metavar="FILE",
        help="report for the preceding artifact or, before any artifact, model",
        **ordered,
    )
    parser.add_argument(
        "--reuse",
        type=require_names,
        action="append",
        metavar="NAME[=VERSION],…",
        help="also include this version of an artifact, or the deployed one; can be repeated. On a "
        "Helm target, a release without a new chart includes the deployed chart and other images, "
        "and a chart alone gets the deployed images",
    )
    add_model_option(parser, action=OrderedAppendAction, dest="ordered_options")
    add_string_options(parser, since="for a first version: the tag or commit that runs today")
    add_rebuild_option(parser)
    parser.set_defaults(name="", kind="", bake_target="")
    add_report_options(parser)
    add_request_arguments(parser)


def add_check_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``check``."""
    add_environment_argument(parser)
    add_model_option(parser)


def add_verify_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``verify``."""
    parser.add_argument("reference", type=require_non_empty, metavar="IMAGE@DIGEST|FILE|FOLDER")
    parser.add_argument("--environment", type=require_non_empty, required=True)
    add_artifact_options(parser)


# ── ci.py ─────────────────────────────────────────────────────────────────────────────────────────
# CI system detection and the variables that describe a build.


class CiSystem:
    """Templates for a CI system's build details. Names in braces are environment variables."""

    def __init__(
        self, name: str, marker: str, *, tag: str, commit: str, home: str, build: str, run: str
    ) -> None:
        self.name = name
        self.marker = marker
        self.tag = tag
        self.commit = commit
        self.repository_url = home
        self.build_url = build
        self.run = run


CI_SYSTEMS = (
    CiSystem("GitHub Actions", "GITHUB_ACTIONS", tag="{GITHUB_REF}", commit="{GITHUB_SHA}",
        run="{GITHUB_RUN_ID}",
       home="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}",
       build="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/actions/runs/{GITHUB_RUN_ID}"),
    CiSystem("GitLab", "GITLAB_CI", tag="refs/tags/{CI_COMMIT_TAG}", commit="{CI_COMMIT_SHA}",
       home="{CI_PROJECT_URL}", build="{CI_PIPELINE_URL}", run="{CI_PIPELINE_ID}"),
    CiSystem("CircleCI", "CIRCLECI", tag="refs/tags/{CIRCLE_TAG}", commit="{CIRCLE_SHA1}",
       home="{CIRCLE_REPOSITORY_URL}", build="{CIRCLE_BUILD_URL}", run="{CIRCLE_WORKFLOW_ID}"),
    CiSystem("Buildkite", "BUILDKITE", tag="refs/tags/{BUILDKITE_TAG}", commit="{BUILDKITE_COMMIT}",
       home="{BUILDKITE_REPO}", build="{BUILDKITE_BUILD_URL}", run="{BUILDKITE_BUILD_ID}"),
    CiSystem("Azure Pipelines", "TF_BUILD", tag="{BUILD_SOURCEBRANCH}", commit="{BUILD_SOURCEVERSION}",
       home="{BUILD_REPOSITORY_URI}", run="{BUILD_BUILDID}",
       build="{SYSTEM_COLLECTIONURI}{SYSTEM_TEAMPROJECT}/_build/results?buildId={BUILD_BUILDID}"),
    CiSystem("Jenkins", "JENKINS_URL", tag="refs/tags/{TAG_NAME}", commit="{GIT_COMMIT}",
       home="{GIT_URL}", build="{BUILD_URL}", run="{BUILD_TAG}"),
)  # fmt: skip


WORKSPACE_VARIABLES = {
    "GITHUB_ACTIONS": "GITHUB_WORKSPACE",
    "GITLAB_CI": "CI_PROJECT_DIR",
    "CIRCLECI": "CIRCLE_WORKING_DIRECTORY",
    "BUILDKITE": "BUILDKITE_BUILD_CHECKOUT_PATH",
    "TF_BUILD": "PIPELINE_WORKSPACE",
    "JENKINS_URL": "WORKSPACE",
}
"""By marker, the variable with the directory that contains the job's checkouts."""


RUN_NUMBER_VARIABLES = {
    "GITHUB_ACTIONS": ("GITHUB_RUN_NUMBER",),
    "GITLAB_CI": ("CI_JOB_ID", "CI_PIPELINE_ID", "CI_PIPELINE_IID"),
    "CIRCLECI": ("CIRCLE_BUILD_NUM",),
    "BUILDKITE": ("BUILDKITE_BUILD_NUMBER",),
    "TF_BUILD": ("BUILD_BUILDID",),
    "JENKINS_URL": ("BUILD_NUMBER",),
}
"""By marker, the variables that count runs."""


def find_run_number(text: str) -> str:
    """Return the job's run number if the text contains it, or ""."""
    numbers = re.findall(r"(?<![0-9])[0-9]{1,15}(?![0-9])", text)
    names = RUN_NUMBER_VARIABLES.get(detect_ci().marker, ())
    return next((os.environ[name] for name in names if os.environ.get(name) in numbers), "")


def find_workspace_repository(directory: str = "") -> str:
    """Return the root of a directory's repository if the CI system checked it out, or ""."""
    workspace = os.environ.get(WORKSPACE_VARIABLES.get(detect_ci().marker, ""))
    if not workspace:
        return ""
    workspace, directory = os.path.realpath(os.path.expanduser(workspace)), directory or os.getcwd()
    while f"{directory}{os.sep}".startswith(f"{workspace}{os.sep}"):
        if os.path.exists(os.path.join(directory, ".git")):
            return directory
        directory = os.path.dirname(directory)
    return ""


def expand_variables(template: str) -> str:
    """Expand environment variables in the template. Return "" if any is unset."""
    names = re.findall(r"\{(\w+)\}", template)
    if not all(os.environ.get(name) for name in names):
        return ""
    values = {name: os.environ[name] for name in names}
    if "SYSTEM_TEAMPROJECT" in values:  # part of a URL, and may contain spaces
        from urllib.parse import quote

        values["SYSTEM_TEAMPROJECT"] = quote(values["SYSTEM_TEAMPROJECT"], safe="")
    return template.format(**values)


def detect_ci() -> CiSystem:
    """Return the CI system that runs this job, or a placeholder with empty templates."""
    unknown = CiSystem("not detected", "", tag="", commit="", home="", build="", run="")
    return next((ci for ci in CI_SYSTEMS if os.environ.get(ci.marker)), unknown)


def get_run_id(args: argparse.Namespace) -> str:
    """Return the id of this pipeline run. Outside a known CI, one shell or script is one run."""
    from socket import gethostname

    return str(args.run or expand_variables(detect_ci().run) or f"{gethostname()}-{os.getppid()}")[
        -120:
    ]


# ── definitions.py ────────────────────────────────────────────────────────────────────────────────
# Reading prompts and hosted models from files.

DEFINED_KINDS = ("prompt", "hosted_model")


def describe_definition(path: str, args: argparse.Namespace) -> dict[str, Any]:
    """Describe a prompt or hosted model. The server validates it and computes the digest."""
    name, extension = os.path.splitext(os.path.basename(path))
    is_text = args.kind == "prompt" and extension.lower() != ".json"
    content = read_definition_file(path, is_json=not is_text)
    definition = content if isinstance(content, dict) else {"template": content}
    if getattr(args, "model_config", ""):
        definition["model_config"] = read_definition_file(args.model_config, is_json=True)
    return {"artifact": args.name or name, "kind": args.kind, "definition": definition}


def read_definition_file(path: str, *, is_json: bool) -> Any:
    """Return a file's JSON value, or its text with Unix line endings."""
    content = read_bytes(path)
    encoding = "utf-16" if content.startswith((b"\xff\xfe", b"\xfe\xff")) else "utf-8-sig"
    if encoding != "utf-16" and b"\0" in content:
        raise CommandError(EXIT_USAGE, f"{path} is not a text file. Save it as UTF-8.")
    try:
        text = content.decode(encoding).replace("\r\n", "\n")
        return json.loads(text) if is_json else text
    except UnicodeError as error:
        raise CommandError(EXIT_USAGE, f"Cannot read {path}: {error}. Save it as UTF-8.") from error
    except (ValueError, RecursionError) as error:
        raise CommandError(EXIT_USAGE, f"{path} is not valid JSON: {error}.") from error


# ── path_patterns.py ──────────────────────────────────────────────────────────────────────────────
# The path patterns of approval rules, which also describe the exclusions of a folder.
#
# A test compares this with ``releases.policy.document.conditions``.


def is_path_excluded(path: str, patterns: Sequence[str]) -> bool:
    """Return whether a pattern matches the path or one of its folders."""
    from unicodedata import normalize

    names = normalize("NFC", path).split("/")
    return any(match_path_pattern(names, normalize("NFC", pattern)) for pattern in patterns)


def match_path_pattern(names: Sequence[str], pattern: str) -> bool:
    is_anchored = "/" in pattern.rstrip("/")
    starts = {0} if is_anchored else set(range(len(names)))
    for glob in pattern.removeprefix("./").strip("/").split("/"):
        if glob == "**":
            starts = set(range(min(starts), len(names) + 1))
        else:
            starts = {
                index + 1
                for index, name in enumerate(names)
                if index in starts and match_name(name, glob)
            }
        if not starts:
            return False
    return True


def match_name(name: str, glob: str) -> bool:
    return fnmatchcase(name, glob) or fnmatchcase(name, glob.replace("[", "[[]"))


# ── folders.py ────────────────────────────────────────────────────────────────────────────────────
# Hashing a folder as the server hashes the files of a model.

# What downloaders add: MLflow for a models:/ URI, and huggingface_hub for a local_dir.
_DOWNLOAD_METADATA_FILE = "registered_model_meta"
_DOWNLOAD_METADATA_FOLDER = ".cache/huggingface/"


class FolderEntry(NamedTuple):
    """A regular file, unless it has a problem."""

    path: str
    problem: str = ""
    may_have_content: bool = True
    """False for a socket, a device or a link that leads to no other file."""


class FolderContent(NamedTuple):
    files: dict[str, dict[str, Any]]
    """The path, size and SHA-256 of each file, by path."""
    problems: list[FolderEntry]


class FolderReader:
    """Reads a folder with different exclusions, and hashes each file only once.

    Links are followed, because Hugging Face's cache uses them.
    """

    def __init__(self, folder: str, ignored: Sequence[str] = ()) -> None:
        """``ignored`` has the patterns of ``snapshot --exclude``, which match from the right."""
        self.folder, self._ignored = folder, ignored
        self._hashed: dict[str, dict[str, Any]] = {}

    def has_file_count(self, count: int, exclude: Sequence[str]) -> bool:
        files = (entry for entry in self._walk("", exclude) if not entry.problem)
        return len(list(islice(files, count + 1))) == count

    def read(self, exclude: Sequence[str] = ()) -> FolderContent:
        content = FolderContent({}, [])
        for entry in self._walk("", exclude):
            if entry.problem:
                content.problems.append(entry)
                continue
            try:
                content.files[entry.path] = self._hashed.get(entry.path) or self._hash(entry.path)
            except OSError as error:
                content.problems.append(FolderEntry(entry.path, str(error.strerror)))
        return content

    def find_download_metadata(self, exclude: Sequence[str]) -> str:
        """Return a path that is left out only because downloaders add it, if there is one."""
        places = (_DOWNLOAD_METADATA_FILE, _DOWNLOAD_METADATA_FOLDER)
        if not any(os.path.lexists(os.path.join(self.folder, place)) for place in places):
            return ""
        paths = (entry.path for entry in self._walk("", exclude, with_metadata=True))
        return next(filter(self._is_download_metadata, paths), "")

    def _hash(self, path: str) -> dict[str, Any]:
        digest, size = hashlib.sha256(), 0
        with open(os.path.join(self.folder, path), "rb") as stream:
            while block := stream.read(1024 * 1024):
                digest.update(block)
                size += len(block)
        self._hashed[path] = {"path": path, "size": size, "sha256": digest.hexdigest()}
        return self._hashed[path]

    def _walk(
        self,
        path: str,
        exclude: Sequence[str],
        parents: tuple[Path, ...] = (),
        *,
        with_metadata: bool = False,
    ) -> Iterator[FolderEntry]:
        location = Path(self.folder, path)
        try:
            mode = location.stat().st_mode
            names = sorted(os.listdir(location)) if stat.S_ISDIR(mode) else []
        except OSError as error:
            is_broken_link = error.errno in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)
            problem = "It is a broken link" if is_broken_link else str(error.strerror)
            yield FolderEntry(path, problem, not is_broken_link)
            return
        if stat.S_ISREG(mode):
            yield FolderEntry(path)
        elif not stat.S_ISDIR(mode):
            yield FolderEntry(path, "It is not a regular file", may_have_content=False)
        elif (real := location.resolve()) in parents:
            yield FolderEntry(path, "It links to a folder that contains it", may_have_content=False)
        else:
            for child in (f"{path}/{name}" if path else name for name in names):
                if self._is_excluded(child, exclude):
                    continue
                if with_metadata or not self._is_download_metadata(child):
                    yield from self._walk(
                        child, exclude, (*parents, real), with_metadata=with_metadata
                    )

    def _is_download_metadata(self, path: str) -> bool:
        if path == _DOWNLOAD_METADATA_FILE:
            return os.path.isfile(os.path.join(self.folder, path))
        return path.startswith(_DOWNLOAD_METADATA_FOLDER)

    def _is_excluded(self, path: str, exclude: Sequence[str]) -> bool:
        location = Path(self.folder, path)
        return any(map(location.match, self._ignored)) or is_path_excluded(path, exclude)


def compute_folder_digest(files: Mapping[str, Any]) -> str:
    """Return the digest of the result of ``hash_folder``."""
    document = {
        "files": [files[path] for path in sorted(files)],
        "model": "gatehouse.model-files/v1",
    }
    text = json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return f"sha256:{hashlib.sha256(text.encode('utf-8', 'surrogateescape')).hexdigest()}"


def hash_folder(folder: str, exclude: Sequence[str] | None = None) -> dict[str, dict[str, Any]]:
    """Return every file in the folder.

    Args:
        exclude: where sockets and broken links may be. None for a command without that option.
    """
    content = FolderReader(folder).read()
    for entry in content.problems:
        message = f"Cannot read {os.path.join(folder, entry.path)}: {entry.problem}."
        if entry.may_have_content or exclude is None:
            raise CommandError(EXIT_USAGE, message)
        if not is_path_excluded(entry.path, exclude):
            raise CommandError(EXIT_USAGE, f"{message} Remove it, or add --exclude /{entry.path}.")
    return content.files


def compare_files(
    local: Mapping[str, Any], approved: Iterable[Mapping[str, Any]]
) -> list[tuple[str, str]]:
    """Return the kind of change and the path of each file that differs."""
    expected = {file["path"]: file for file in approved}
    changes = [("added", path) for path in sorted(local) if path not in expected]
    for path, file in expected.items():
        if local.get(path) != file:
            changes.append(("changed" if path in local else "missing", path))
    return changes


# ── registered_folders.py ─────────────────────────────────────────────────────────────────────────
# Describing a folder and its exclusions for ``register``.

MAX_REGISTERED_FILES = 100_000
MAX_FILE_LIST_BYTES = 20 * 1024 * 1024


def describe_folder(
    files: Mapping[str, Any], exclude: Sequence[str], console: Console
) -> dict[str, Any]:
    """The digest covers every file, whatever is excluded."""
    description = {"kind": "file", "digest": compute_folder_digest(files), "exclude": list(exclude)}
    if not (problem := find_file_list_problem(files)):
        return {**description, "files": list(files.values())}
    if excluded := next((path for path in files if is_path_excluded(path, exclude)), None):
        raise CommandError(
            EXIT_USAGE, f"Cannot exclude {excluded}, because {problem}. Remove it from the folder."
        )
    console.warn(f"Snapshots will not name the files that differ, because {problem}.")
    return description


def find_file_list_problem(files: Mapping[str, Any]) -> str:
    """Return why the server would not accept the list."""
    if (
        len(files) > MAX_REGISTERED_FILES
        or len(json.dumps(list(files.values()))) > MAX_FILE_LIST_BYTES
    ):
        return "the folder has too many files to list"
    invalid = (path for path in files if path.encode("utf-8", "replace").decode() != path)
    return next((f"the name {path} is not valid UTF-8" for path in invalid), "")


def explain_exclusions(description: Mapping[str, Any], console: Console) -> None:
    """Show what each pattern matches, because one that is too wide hides changes."""
    paths = [file["path"] for file in description.get("files", ())]
    for pattern in description.get("exclude", ()) if paths else ():
        if not (matched := [path for path in paths if is_path_excluded(path, [pattern])]):
            console.warn(
                f"--exclude {pattern!r} matches no registered file. It applies only if such files "
                "appear on a host, so check its spelling."
            )
            continue
        by_folder = {path.rpartition("/")[0]: path for path in reversed(matched)}
        examples = ", ".join(sorted(by_folder.values())[:5])
        console.info(
            f"--exclude {pattern!r} leaves {len(matched)} of {len(paths)} files out of snapshots, "
            f"such as {examples}."
        )


# ── descriptions.py ───────────────────────────────────────────────────────────────────────────────
# Describing what a reference stands for: an image, buildx metadata, a wheel or another file.

MAX_METADATA_BYTES = 64 * 1024 * 1024
"""Metadata can include the full provenance of every target."""
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_IMAGE = re.compile(r"(?P<uri>[^@\s]+?)(:[\w][\w.-]{0,127})?@(?P<digest>sha256:[0-9a-f]{64})")
_TAGGED_IMAGE = re.compile(r"(?P<uri>[^@\s]*/[^@\s:]+):[\w][\w.-]{0,127}")
_BUILDX_KEY = re.compile(r"containerimage\.|buildx\.build\.")
# packaging.python.org, "Binary distribution format": name-version[-build]-python-abi-platform.whl
_WHEEL = re.compile(
    r"(?P<name>[\w.]+)-(?P<version>\d[\w.!+]*)(-\d[\w.]*)?-(?P<tags>[\w.]+-[\w.]+-[\w.]+)\.whl"
)
_FILE_VERSION = re.compile(
    r"(?:[-_]|(?<!\d)\.)(v?\d+(?:\.\d+)+"
    r"(?:[-.~]?(?:(?:alpha|beta|pre|rc|dev|post|snapshot|final|release)(?:\.?\d+)?|[abm]\d+))*"
    r"(?:-\d+(?!\.\d))?(?:[-+]g?[0-9a-f]{7,40}|\+[a-z0-9]+(?:\.\d+)*)?"  # a revision or build
    r"|(?=[a-f]*\d)[0-9a-f]{7,40})(?=$|[-_.])",  # or only a commit
    re.IGNORECASE,
)


def describe_artifacts(
    reference: str, args: argparse.Namespace, console: Console
) -> list[dict[str, Any]]:
    """Return the name, kind, digest and URI of each artifact. Only bake metadata has several.

    An image with only a tag has no digest. The server resolves it on registration.
    """
    exclude = getattr(args, "exclude", [])
    if exclude and not os.path.isdir(reference):
        raise CommandError(EXIT_USAGE, f"--exclude applies only to a folder, not to {reference}.")
    if args.kind in DEFINED_KINDS:
        return [describe_definition(reference, args)]
    targets = read_buildx_targets(reference) if os.path.isfile(reference) else None
    if targets is not None:
        descriptions = describe_buildx_images(reference, targets, args.bake_target, console)
    elif os.path.isfile(reference):
        descriptions = [describe_file(reference, args.kind)]
    elif os.path.isdir(reference) and args.name and (files := hash_folder(reference, exclude)):
        descriptions = [describe_folder(files, exclude, console)]
    else:
        descriptions = [describe_reference(reference, args.name)]
    if args.name:
        require_single_artifact(descriptions, "--name")
        descriptions[0].pop("file_name", None)
        descriptions[0]["artifact"] = args.name
    return [{**item, "kind": args.kind or item["kind"]} for item in descriptions]


def describe_reference(reference: str, name: str) -> dict[str, Any]:
    if match := _IMAGE.fullmatch(reference):
        return describe_image(match["uri"], match["digest"])
    if match := _TAGGED_IMAGE.fullmatch(reference):
        kind = "chart" if reference.startswith("oci://") else "image"
        return {"artifact": match["uri"].rpartition("/")[2], "kind": kind, "uri": reference}
    if _DIGEST.fullmatch(reference) and name:
        return {"artifact": name, "kind": "image", "digest": reference}
    raise CommandError(
        EXIT_USAGE,
        f"{reference} is not a file or an image with a digest "
        "(registry.example.com/api@sha256:…). Push the image first, then get the digest from "
        "the registry or from docker buildx --metadata-file. For a folder, use register --name.",
    )


def require_single_artifact(descriptions: list[dict[str, Any]], option: str) -> None:
    """Reject an option that applies to one artifact if there are several."""
    if len(descriptions) > 1:
        names = ", ".join(item["artifact"] for item in descriptions)
        raise CommandError(
            EXIT_USAGE,
            f"{option} applies to one image, but the file lists {names}. Select one with "
            "--bake-target in register or verify.",
        )


def describe_image(uri: str, digest: str) -> dict[str, Any]:
    """Describe an image. Its name is the last segment of its URI."""
    return {"artifact": uri.rpartition("/")[2], "kind": "image", "digest": digest, "uri": uri}


def read_buildx_targets(path: str) -> dict[str, Any] | None:
    """Return the results in a buildx ``--metadata-file`` by bake target; None for other files.

    The result of ``buildx build`` has an empty target name.
    """
    start = read_bytes(path, 4096).replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xff\xfe \t\r\n")
    if not start.startswith(b"{") and not path.endswith(".json"):
        return None
    try:
        metadata = json.loads(read_bytes(path, MAX_METADATA_BYTES))  # also reads UTF-16
    except (ValueError, RecursionError) as error:
        if not start or re.search(f'"({_BUILDX_KEY.pattern})', start.decode("latin-1")):
            raise CommandError(
                EXIT_USAGE,
                f"{path} is empty or damaged buildx metadata: {error}. Run the build again.",
            ) from error
        return None
    if not isinstance(metadata, dict):
        return None
    targets = {
        name: result
        for name, result in metadata.items()
        if isinstance(result, dict) and any(map(_BUILDX_KEY.match, result))
    }
    return targets or ({"": metadata} if any(map(_BUILDX_KEY.match, metadata)) else None)


def describe_buildx_images(
    path: str, targets: dict[str, Any], selected: str, console: Console
) -> list[dict[str, Any]]:
    """Describe the image of the selected target, or of each target that produced one."""
    if selected and selected not in targets:
        names = ", ".join(targets) or "none"
        raise CommandError(EXIT_USAGE, f"{path} has no bake target {selected}. It has: {names}.")
    images: dict[str, dict[str, Any]] = {}
    for target in [selected] if selected else sorted(targets):
        digest, tags = map(targets[target].get, ("containerimage.digest", "image.name"))
        if digest is None and tags is None and target:
            console.warn(f"Skipping the bake target {target}, which produced no image.")
            continue
        match = _IMAGE.fullmatch(f"{str(tags or '').partition(',')[0].strip()}@{digest}")
        if match is None:
            raise CommandError(
                EXIT_USAGE,
                f"{path} has no valid image name and digest{target and f' for {target}'}. Build "
                "with a tag and --push.",
            )
        image = describe_image(match["uri"], match["digest"])
        if images.setdefault(image["artifact"], image)["digest"] != digest:
            raise CommandError(
                EXIT_USAGE,
                f"{path} lists different images named {image['artifact']}. Register each with "
                f"--bake-target and --name, such as --bake-target {target} --name {target}.",
            )
    if not images:
        raise CommandError(EXIT_USAGE, f"{path} lists no image. Build with a tag and --push.")
    return list(images.values())


def parse_wheel_name(path: str) -> tuple[str, str]:
    """Return a wheel's artifact name and version, or empty strings for another file.

    The wheels of a matrix build differ only in their tags, so these stay in the name.
    """
    match = _WHEEL.fullmatch(os.path.basename(path))
    if match is None:
        return "", ""
    name = re.sub(r"[_.]+", "-", match["name"]).lower()
    is_universal = match["tags"] in ("py3-none-any", "py2.py3-none-any")
    return name if is_universal else f"{name}-{match['tags']}", match["version"]


def parse_file_name(path: str) -> tuple[str, str]:
    """Return a file's artifact name and version, or empty strings if its name has no version.

    The extension and platform stay in the name, because one build can have several.
    """
    name = os.path.basename(path)
    matches = list(_FILE_VERSION.finditer(name, 1))
    if name.endswith(".whl") or not matches:
        return parse_wheel_name(name)
    match = max(matches, key=lambda match: match[1].count("."))
    return name[: match.start()] + name[match.end() :], match[1]


def describe_file(path: str, chosen_kind: str = "") -> dict[str, Any]:
    """Describe a file by its SHA-256 digest. If its name has a version, it also has ``file_name``.

    Other kinds than packages and files keep the name, which bindings and the model inventory refer to.
    """
    from hashlib import sha256

    hasher = sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            hasher.update(block)
    kind = "package" if path.endswith((".whl", ".tar.gz", ".deb", ".rpm", ".jar")) else "file"
    parse = parse_file_name if (chosen_kind or kind) in ("package", "file") else parse_wheel_name
    file_name, name = os.path.basename(path), parse(path)[0]
    description = {"artifact": file_name, "kind": kind, "digest": f"sha256:{hasher.hexdigest()}"}
    return {**description, "artifact": name, "file_name": file_name} if name else description


# ── git.py ────────────────────────────────────────────────────────────────────────────────────────
# Commits and authors from the Git checkout.

NO_BASE_COMMIT = "0" * 40
MAX_COMMITS = 500
"""The server's limit. It treats a list of this length as truncated."""
MAX_REVERTED = 20
MAX_TAG_BYTES = 75_000
MAX_CHANGED_PATHS = 3000
MAX_PATH_LENGTH = 500
_EXACT_HISTORY = ("--no-replace-objects", "--literal-pathspecs")


def parse_git_identities(lines: Iterable[str]) -> list[dict[str, str]]:
    """Return the distinct authors in lines such as ``Dana Doe <dana@example.com>``."""
    authors: dict[str, dict[str, str]] = {}
    for line in lines:
        match = re.fullmatch(r"\s*(.*?)\s*<([^<>]*)>\s*", line)
        if match and any(match.groups()):
            name, email = match.groups()
            authors.setdefault(f"{name} {email}", {"name": name[:254], "email": email[:254]})
    return list(authors.values())


def get_pull_request_title(subject: str, body: str) -> str:
    """Return the title and number in a GitHub or GitLab merge commit, whose subject names a branch."""
    title, *rest = body.strip().split("\n")
    match = re.match(r"Merge pull request (#\d+) from ", subject)
    if subject.startswith("Merge branch ") and rest:
        match = re.fullmatch(r"See merge request [^!]*(!\d+)", rest[-1])
    return f"{title.strip()} ({match[1]})" if match and title else ""


def parse_raw_diff(diff: str) -> list[str] | None:
    """Return the files in the output of ``--raw -z``; None if they exceed the server's limits."""
    fields = diff.split("\0")
    paths = [
        "".join(char if char.isprintable() else "?" for char in path)
        + ("/" if "160000" in status[1:].split()[:2] else "")  # the mode of a submodule
        for status, path in zip(fields[::2], fields[1::2])
    ]
    is_valid = all(status.startswith(":") for status in fields[::2] if status)
    is_too_long = any(len(json.dumps(path)) > MAX_PATH_LENGTH for path in paths)
    return paths if is_valid and not is_too_long and len(paths) <= MAX_CHANGED_PATHS else None


def parse_server_time(timestamp: str) -> int:
    """Return an API timestamp in seconds since the epoch."""
    from calendar import timegm

    return timegm(time.strptime(timestamp[:19], "%Y-%m-%dT%H:%M:%S"))


class Checkout:
    """The Git repository in the given or the working directory, if there is one."""

    def __init__(self, directory: str = "") -> None:
        # In a container job, another user owns the checkout (actions/checkout#1048).
        trusted = find_workspace_repository(directory)
        self._git = ["git", "-c", f"safe.directory={trusted}"] if trusted else ["git"]
        self._git += ["-C", directory] if directory else []
        self._directory = directory
        process = run_process(*self._git, "rev-parse", "--verify", "HEAD")
        self.error = ""
        if process is None:
            self.error = "git is not installed"
        elif process.returncode and self.git("rev-parse", "--git-dir"):
            self.error = "the repository has no commits"
        elif process.returncode:
            self.error = process.stderr.strip() or "not a Git repository"
        self.commit = "" if self.error else str(process.stdout).strip()

    def git(self, *arguments: str) -> str | None:
        """Run git and return its output, or None if it fails."""
        process = run_process(*self._git, *arguments)
        return (
            str(process.stdout).strip() if process is not None and not process.returncode else None
        )

    def get_repository_url(self) -> str:
        """Return the repository URL without embedded credentials."""
        ci, origin = detect_ci(), self.git("remote", "get-url", "origin") or ""
        url, commit = expand_variables(ci.repository_url) or origin, expand_variables(ci.commit)
        names = {
            tuple(re.split("[/:]", row.lower().rstrip("/").removesuffix(".git"))[-2:])
            for row in (url, origin)
        }
        if ":" in origin and len(names) > 1 and commit and not self.is_ancestor(commit, commit):
            url = origin  # the job has checked out another repository than its own
        return re.sub(r"^(\w+://)[^/@]*@", r"\1", url)[:500]

    def read_job_tag(self) -> str:
        """Return the annotated tag that the job runs for in Base64, or "". Its token may name that."""
        import subprocess
        from base64 import b64encode

        ci = detect_ci()
        for name in filter(None, map(expand_variables, (ci.commit, ci.tag))):
            command = [*self._git, "cat-file", "tag", name]
            content = subprocess.run(command, capture_output=True, check=False).stdout
            if 0 < len(content) <= MAX_TAG_BYTES:
                return b64encode(content).decode()
        return ""

    def find_fork_point(self, ref: str) -> str:
        """Return the given tag or commit, or where its branch left this history."""
        commit = self.git("rev-parse", "--verify", "--quiet", f"{ref}^{{commit}}")
        if commit is None:
            raise CommandError(
                EXIT_USAGE,
                f"Commit {ref!r} is not in this clone. Fetch the tags and the full history, or "
                "correct --since or GATEHOUSE_SINCE.",
            )
        return self.git(*_EXACT_HISTORY, "merge-base", commit, self.commit) or NO_BASE_COMMIT

    def is_ancestor(self, commit: str, descendant: str) -> bool:
        """Return whether the descendant contains the commit, or is that commit."""
        arguments = ("merge-base", "--is-ancestor", commit, descendant)
        is_hash = re.fullmatch(r"[0-9a-f]{7,64}", commit) is not None
        return is_hash and self.git(*_EXACT_HISTORY, *arguments) is not None

    def list_commit_times(self, since: str) -> dict[str, int]:
        """Return the time of every commit after ``since``. Descendants come before their ancestors."""
        lines = self._log(since, (), "--date-order", "--format=%H %ct").splitlines()
        return {commit: int(at or 0) for commit, _, at in (line.partition(" ") for line in lines)}

    def find_starting_commit(self, project_created_at: str) -> str:
        """Return the last commit from before the project existed, never HEAD; empty if there is none."""
        created = parse_server_time(project_created_at)
        log_format = "--format=%H %at %ct"
        log = self.git(
            "log", "--no-show-signature", "--first-parent", log_format, self.commit, "--"
        )
        start = ""
        # Oldest first, so that a backdated commit cannot move the start past newer ones.
        for commit, *times in map(str.split, reversed((log or "").splitlines()[1:])):
            if max(map(int, times), default=created) >= created:
                break
            start = commit
        return start

    def list_commits(self, since: str, paths: Sequence[str], *options: str) -> list[dict[str, Any]]:
        """Return the commits after ``since`` that changed the paths, if any are given, newest first."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        fields = (
            "%H %P",
            "%s",
            "%an <%ae>%n%(trailers:key=Co-authored-by,valueonly)",
            "%cn <%ce>%n%aN <%aE>%n%cN <%cE>",
            "%b",
        )
        log = self._log(since, paths, *options, f"--format=%x00{'%x00'.join(fields)}")
        parts = iter(log.split("\0")[1:])
        commits: list[dict[str, Any]] = []
        for ids, subject, written, committed, body in zip(*[parts] * len(fields)):
            commit, *parents = ids.split()
            is_checked = paths and len(parents) > 1 and len(commits) < MAX_COMMITS
            if is_checked and not self._merge_changes_paths(commit, parents, paths):
                continue
            authors = parse_git_identities(written.split("\n"))
            others = parse_git_identities(committed.split("\n"))
            commits.append(
                {
                    "id": commit,
                    "title": (get_pull_request_title(subject, body) or subject)[:300],
                    "authors": authors,
                    "committers": [person for person in others if person not in authors],
                }
            )
            if len(commits) <= MAX_COMMITS and (reverts := self._find_reverted(commit, body)):
                commits[-1]["reverts"] = reverts
        return commits

    def _find_reverted(self, commit: str, message: str) -> list[str]:
        """Return the commits that it undoes exactly. Its message only says where to look."""
        named = re.findall(r"This reverts commit ([0-9a-f]{40,64})\b", message)[:MAX_REVERTED]
        undone = self._list_changed_lines(commit, f"{commit}^") if named else []
        made = [line for row in named for line in self._list_changed_lines(f"{row}^", row)]
        if not undone or sorted(undone) != sorted(made):
            return []
        # Reverting a merge undoes the commits that it brought.
        ranges = (self.git(*_EXACT_HISTORY, "rev-list", f"{row}^..{row}", "--") for row in named)
        return " ".join(filter(None, ranges)).split()[:MAX_COMMITS]

    def _list_changed_lines(self, old: str, new: str) -> list[tuple[str, str]]:
        """Return each changed line with its file, but without its position, which later commits move."""
        options = ("-r", "--binary", "--unified=0", "--no-renames", "--ignore-submodules=none")
        diff = (
            self.git("-C", self.root, *_EXACT_HISTORY, "diff-tree", *options, old, new, "--") or ""
        )
        lines = []
        for section in f"\n{diff}".split("\ndiff --git ")[1:]:
            header, _, hunks = section.partition("\n@@")
            file, *details = header.split("\n")
            changes = hunks.split("\n")[1:] or details  # a binary file or a mode has no hunk
            lines += [
                (file, line.rstrip()) for line in changes if line and not line.startswith("@@")
            ]
        return lines

    def describe_changed_paths(self, since: str) -> dict[str, list[str]]:
        """Return ``changed_paths``, or nothing if they are unknown or exceed the server's limits."""
        options = ("-r", "-z", "--raw", "--no-renames", "--ignore-submodules=none")
        diff = self.git(
            "-C", self.root, *_EXACT_HISTORY, "diff-tree", *options, since, self.commit, "--"
        )
        paths = None if diff is None else parse_raw_diff(diff)
        return {} if paths is None else {"changed_paths": paths}

    def add_commit_paths(self, commits: Sequence[dict[str, Any]]) -> None:
        """Set ``paths`` on the newest commits. For a merge, they are the files that it edits itself."""
        by_id = {row["id"]: row for row in commits if "before_start" not in row}
        options = ("-z", "--raw", "--root", "--no-renames", "--ignore-submodules=none")
        log = (
            "log",
            "--no-walk=unsorted",
            "--no-show-signature",
            "--format=%x00%x00%H %P",
            *options,
        )
        command = ("-C", self.root, *_EXACT_HISTORY, *log)
        # Git 2.36 and later can repeat a merge of two parents.
        output = self.git(*command, "--remerge-diff", *by_id, "--") if by_id else ""
        max_parents = 1 if output is None else 2
        if output is None:
            output = self.git(*command, *by_id, "--") or ""
        remaining = MAX_CHANGED_PATHS
        for section in output.split("\0\0"):
            header, _, diff = section.lstrip("\0").partition("\0")
            commit, *parents = header.split() or [""]
            paths = parse_raw_diff(diff.lstrip("\n"))
            if commit not in by_id or paths is None or len(parents) > max_parents:
                continue
            if len(paths) <= remaining:
                by_id[commit]["paths"] = paths
                remaining -= len(paths)

    def _merge_changes_paths(
        self, merge: str, parents: Sequence[str], paths: Sequence[str]
    ) -> bool:
        """Return whether a merge does more under the paths than bring in its branches' changes.

        Discarding one side's change counts, although the result equals a parent.
        """

        def diff(*arguments: str) -> str | None:
            options = ("--raw", "--no-abbrev", "--no-renames", "--ignore-submodules=none")
            return self.git("-C", self.root, *_EXACT_HISTORY, *arguments, *options, "--", *paths)

        merged = diff("diff", parents[0], merge)
        branches = [diff("diff", f"{parents[0]}...{parent}") for parent in parents[1:]]
        expected = {line for branch in branches for line in (branch or "").splitlines()}
        if merged is not None and None not in branches and set(merged.splitlines()) == expected:
            return False
        # Both sides changed a file. Git 2.36 and later can repeat a merge of two parents.
        repeated = (
            "show",
            "--remerge-diff",
            "--full-history",
            "--no-show-signature",
            "--format=",
            merge,
        )
        return bool(parents[2:]) or diff(*repeated) != ""

    @cached_property
    def root(self) -> str:
        """The top directory of the working tree."""
        return self.git("rev-parse", "--show-toplevel") or "."

    def is_truncated(self, since: str) -> bool:
        """Return whether a shallow clone lacks some of the commits after ``since``."""
        shallow = self._get_shallow_commits()
        return bool(shallow and shallow & set(self._log(since, (), "--format=%H").split()))

    def find_missing_paths(self, paths: Sequence[str]) -> list[str]:
        """Return the paths that do not exist in this commit."""
        return [path for path in paths if not self.get_tree_entry(self.commit, path)]

    def get_tree_entry(self, commit: str, path: str) -> str:
        """Return a line that identifies a path's content in a commit; empty if it does not exist."""
        return self.git(*_EXACT_HISTORY, "ls-tree", "--full-tree", commit, "--", path) or ""

    def _log(self, since: str, paths: Sequence[str], *options: str) -> str:
        revision_range = self.commit if since == NO_BASE_COMMIT else f"{since}..{self.commit}"
        root = ("-C", self.root) if paths else ()
        # By default, Git skips a merged branch whose changes to the paths also came from elsewhere.
        limits = ("--full-history", "--no-follow") if paths else ()
        arguments = ("--no-show-signature", *limits, *options, revision_range, "--", *paths)
        log = self.git(*root, *_EXACT_HISTORY, "log", *arguments)
        if log is None:
            raise CommandError(
                EXIT_USAGE, f"git log failed for {revision_range}, so the authors are unknown."
            )
        return log

    def _get_shallow_commits(self) -> set[str]:
        """Return the commits whose parents a shallow clone left out."""
        path = self.git("rev-parse", "--git-path", "shallow")
        path = path and os.path.join(self._directory, path)
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def get_checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.get_repository_url()}
    return source if all(source.values()) else {}


# ── history.py ────────────────────────────────────────────────────────────────────────────────────
# The source of a build: its base commit, and the commits and authors since then.

MAX_AUTHORS = 450
"""The server accepts 500. The remainder is reserved for authors who are added later."""
MAX_OTHER_COMMITS = 5000
_JOB_STARTERS = (
    {"login": "GITHUB_ACTOR"},
    {"login": "GITHUB_TRIGGERING_ACTOR"},
    {"email": "GITLAB_USER_EMAIL", "login": "GITLAB_USER_LOGIN"},
    {"email": "BUILD_REQUESTEDFOREMAIL"},
    {"email": "BUILD_USER_EMAIL"},
    {"email": "BUILDKITE_BUILD_CREATOR_EMAIL"},
    {"login": "CIRCLE_USERNAME"},
)


def get_source_paths(project: Mapping[str, Any], artifact: str) -> list[str]:
    """Return the paths that the project has set for an artifact; empty for the whole repository."""
    setting = project.get("source_paths", {})
    return list(setting.get(artifact, setting.get("*", ())))


def find_missing_source_paths(
    checkout: Checkout, project: Mapping[str, Any], paths: Sequence[str]
) -> list[str]:
    """Return the paths that do not exist. A repository need not have every file that the wizard adds."""
    optional = project.get("pipeline_files", ())
    return checkout.find_missing_paths([path for path in paths if path not in optional])


def list_trusted_versions(client: ApiClient, artifact: str, **filters: str) -> Iterable[Any]:
    """Return the artifact's versions, latest first. CI does not get those that people registered."""
    path = f"{client.project_path}artifact-versions/"
    return client.paginate(path, artifact=artifact, trusted="true", **filters)


def find_nearest_version(
    checkout: Checkout, versions: Iterable[Any], *, skip: str = ""
) -> dict[str, Any] | None:
    """Return the latest build of the nearest commit in this history, other than ``skip``."""
    times = checkout.list_commit_times(NO_BASE_COMMIT)
    distances = {commit: index for index, commit in enumerate(times) if commit != skip}
    nearest, nearest_commit = None, ""
    for item in versions:
        if nearest and parse_server_time(item["registered_at"]) < times[nearest_commit]:
            break  # a descendant was not built before its ancestor existed
        commit = item["source"]["commit"]
        if re.fullmatch(r"[0-9a-f]{7,39}", commit):
            commit = next((full for full in times if full.startswith(commit)), "")
        if commit in distances and (not nearest or distances[commit] < distances[nearest_commit]):
            nearest, nearest_commit = item, commit
    return nearest


def choose_base_commit(
    client: ApiClient, checkout: Checkout, artifact: str, ref: str
) -> tuple[str, list[dict[str, str]]]:
    """Return the commit to count from and, if it is only said to run, who may have chosen it.

    ``--since`` cannot skip commits after a registered version, and can stay in the pipeline.
    """
    nearest = find_nearest_version(
        checkout, list_trusted_versions(client, artifact), skip=checkout.commit
    )
    base = nearest["source"]["commit"] if nearest else NO_BASE_COMMIT
    if (
        client.fail_open
        and ref
        and checkout.git("rev-parse", "--verify", f"{ref}^{{commit}}") is None
    ):
        client.console.warn(f"Ignoring --since or GATEHOUSE_SINCE: {ref!r} is not in this clone.")
        ref = ""
    if not ref:
        return base, []
    named = checkout.find_fork_point(ref)
    if named in (base, NO_BASE_COMMIT):
        return base, []
    if nearest and not checkout.is_ancestor(named, base):
        client.console.warn(
            f"Ignoring --since, which would skip commits after version {nearest['version']}."
        )
        return base, []
    link, later = base, checkout.list_commit_times(named)
    for source in (item["source"] for item in list_trusted_versions(client, artifact)):
        if link and source["commit"] == link:
            link = source.get("authors_since")
        if nearest and link and link != NO_BASE_COMMIT and link not in later:
            return base, []  # the registered versions already reach back to it
    return named, find_option_setters(checkout, ref)


def find_option_setters(checkout: Checkout, ref: str) -> list[dict[str, str]]:
    """Return who may have set ``--since``: who started the job, made its commit or edited the option."""
    search = ("grep", "-lIiz", "--all-match", "-e", "gatehouse", "-e", "since")
    files = (checkout.git("-C", checkout.root, *search) or "").split("\0")[:-1]
    commits = checkout.list_commits(NO_BASE_COMMIT, (), "--max-count=1")
    if files:
        value = re.sub(r"\W", ".", ref)
        commits += checkout.list_commits(NO_BASE_COMMIT, files, f"-G--since|SINCE|since:|{value}")
    starters = [
        {field: value} for starter in list_job_starters() for field, value in starter.items()
    ]
    return [*starters, *list_people(commits)]


def list_job_starters() -> list[dict[str, str]]:
    """Return the users who started or restarted the job, according to the CI system's variables."""
    starters = []
    for variables in _JOB_STARTERS:
        starter = {field: os.environ.get(name, "")[:254] for field, name in variables.items()}
        if "@" not in starter.get("email", "@"):
            del starter["email"]
        if any(starter.values()):
            starters.append({field: value for field, value in starter.items() if value})
    return starters


def list_people(commits: Iterable[Mapping[str, Any]]) -> list[dict[str, str]]:
    """Return the distinct authors and committers."""
    people = (person for row in commits for person in (*row["authors"], *row["committers"]))
    return list({str(person): person for person in people}.values())


def limit_commits(commits: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return as many as the server accepts: each person's latest commit, then the newest."""
    latest = {str(person): row["id"] for row in reversed(commits) for person in list_people([row])}
    preferred = set(latest.values())
    ranked = sorted((row["id"] for row in commits), key=lambda commit: commit not in preferred)
    selected = set(ranked[:MAX_COMMITS])
    return [row for row in commits if row["id"] in selected]


def describe_commit_range(
    checkout: Checkout,
    since: str,
    start: str,
    paths: Sequence[str],
    setters: Sequence[dict[str, str]],
) -> dict[str, Any]:
    """Return the authors and commits after ``since``. Those up to ``start`` are marked as earlier."""
    commits, ids = checkout.list_commits(since, paths), checkout.list_commit_times(since)
    recent = checkout.list_commit_times(start) if start else ids
    authors = list_people(row for row in commits if row["id"] in recent)
    earlier = [person for person in (*setters, *list_people(commits)) if person not in authors]
    del earlier[max(0, MAX_AUTHORS - len(authors)) :]
    commits = limit_commits(commits)
    for row in commits:
        if row["id"] not in recent:
            row["before_start"] = True
            for field in ("authors", "committers"):
                row[field] = [person for person in row[field] if person in authors + earlier]
    listed = {row["id"] for row in commits}
    return {
        "authors": authors,
        "earlier_authors": earlier if ids else [],  # without any commit, the authors stay unknown
        "commits": commits,
        "other_commits": [commit for commit in ids if commit not in listed][:MAX_OTHER_COMMITS],
    }


def report_missing_history(client: ApiClient, reason: str) -> None:
    """Warn, or stop if Git only distrusts the checkout. A version's authors cannot be added later."""
    message = f"Cannot determine the commit authors, which policies may require: {reason}"
    if "safe.directory" in reason:
        raise MissingBuildError(EXIT_USAGE, message)
    client.console.warn(f"{message}.")


def collect_source_details(
    client: ApiClient, artifact: str, args: argparse.Namespace, start: str | None = None
) -> dict[str, Any]:
    """Return the build's source details and its commits since the nearest registered ancestor.

    `start` is the starting commit that the server has recorded, if it rejected the computed one.
    """
    checkout, ci = Checkout(), detect_ci()
    source: dict[str, Any] = {
        "build_url": expand_variables(ci.build_url),
        "commit": checkout.commit or expand_variables(ci.commit),
    }
    if checkout.error:
        report_missing_history(client, checkout.error)
        return {name: value for name, value in source.items() if value}
    since, setters = choose_base_commit(client, checkout, artifact, args.since)
    if checkout.is_truncated(since):
        raise MissingBuildError(
            EXIT_USAGE,
            "Cannot determine the authors since the last release because this is a shallow "
            "clone. Gatehouse needs them to prevent self-approval. Fetch the full history "
            "(GitHub: fetch-depth: 0, GitLab: GIT_DEPTH: 0, Jenkins: disable shallow clone, "
            "elsewhere: git fetch --unshallow).",
        )
    project = client.get(client.project_path)
    if since != NO_BASE_COMMIT:
        source["authors_since"] = since
    else:
        if start is None:
            start = checkout.find_starting_commit(project["created_at"])
            suggest_running_commit(client, checkout, artifact)
        if start != checkout.commit and checkout.is_ancestor(start, checkout.commit):
            source["starting_commit"] = start
    paths = choose_counted_paths(client, checkout, project, artifact)
    source |= describe_commit_range(
        checkout, since, source.get("starting_commit", ""), paths, setters
    )
    if paths and not source["commits"]:
        client.console.warn(
            f"The authors of all commits may count, because no commit changed {', '.join(paths)}. To keep "
            "the previous version instead, use release --reuse."
        )
        source["outside_commits"] = limit_commits(checkout.list_commits(since, ()))
    checkout.add_commit_paths(source["commits"] or source.get("outside_commits", ()))
    source |= {"paths": paths, "repository": checkout.get_repository_url()}
    source["tag_object"] = checkout.read_job_tag()
    source = {name: value for name, value in source.items() if value or name == "other_commits"}
    return source | checkout.describe_changed_paths(since)


def choose_counted_paths(
    client: ApiClient, checkout: Checkout, project: Mapping[str, Any], artifact: str
) -> list[str]:
    """Return the source paths with the pipeline's files; empty for the whole repository."""
    paths = get_source_paths(project, artifact)
    if missing := find_missing_source_paths(checkout, project, paths):
        client.console.warn(
            f"Counting the authors of the whole repository, because {', '.join(missing)} does not "
            "exist in this commit. Correct the source paths in the project settings."
        )
        return []
    return sorted({*paths, *project.get("pipeline_files", ())}) if paths else []


def suggest_running_commit(client: ApiClient, checkout: Checkout, artifact: str) -> None:
    """Explain ``--since`` when a first version has earlier commits."""
    if previous := checkout.git("rev-parse", "--verify", "--quiet", "HEAD^"):
        tag = checkout.git("describe", "--tags", "--abbrev=0", previous) or "TAG"
        client.console.info(
            f"{artifact} has no earlier version with a commit, so everyone who ever committed is an "
            f"author. If it already runs, name the tag or commit that runs today, such as --since {tag}."
        )


def downgrade_source(source: dict[str, Any], field_errors: Iterable[str]) -> None:
    """Remove the fields that Gatehouse 0.4.0 rejects and, for 0.3.0, the authors of each commit."""
    source.pop("other_commits", None)
    if not source.get("authors") and "earlier_authors" in source:
        source["authors"] = source["earlier_authors"]
    if "starting_commit" not in source:
        source.pop("earlier_authors", None)
    is_oldest = any(re.fullmatch(r"source\.commits.+\.authors", name) for name in field_errors)
    fields = ("id", "title") if is_oldest else ("id", "title", "authors")
    commits = [row for row in source.get("commits", ()) if "before_start" not in row]
    source["commits"] = [{name: row[name] for name in fields} for row in commits]


# ── rebuilds.py ───────────────────────────────────────────────────────────────────────────────────
# Finding the current build of a label that was built more than once.

_REBUILD_SUFFIX = re.compile(r"[+.]rebuild\.[0-9]+$")


def get_base_label(label: str) -> str:
    """Return the label of the first build."""
    return _REBUILD_SUFFIX.sub("", label) if "+" in label else label


def get_exact_label(label: str) -> str:
    """``1.4.2+rebuild.0`` names the first build, because ``1.4.2`` stands for the current one."""
    return get_base_label(label) if label.endswith("rebuild.0") else label


def get_current_build(client: ApiClient, label: str, **query: str) -> dict[str, Any]:
    """Return the current build; empty if the label names one build, or the server is before 0.6.0."""
    if label != get_base_label(label):
        return {}
    query = {name: value for name, value in query.items() if value}
    try:
        return dict(client.get(f"{client.project_path}current-build/", version=label, **query))
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        return {}


def list_rebuilt_versions(client: ApiClient, label: str, build_url: str = "") -> dict[str, Any]:
    """Return the newest version of each rebuilt artifact by name, preferably from the given run."""
    ids = get_current_build(client, label, build_url=build_url).get("rebuilt_versions", {})
    return {name: client.get(f"artifact-versions/{pk}/") for name, pk in ids.items()}


# ── artifacts.py ──────────────────────────────────────────────────────────────────────────────────
# Registering artifact versions.

_CORRECTABLE_FIELDS = {
    "file_name",
    "rebuild",
    "source.other_commits",
    "source.build_url",
    "source.tag_object",
    "source.changed_paths",
    "source.outside_commits",
    "source.starting_commit",
}
_FOLDER_FIELDS = {"exclude", "files"}
"""Gatehouse 0.6.0 does not know them."""
_OPTIONAL_COMMIT_FIELD = re.compile(r"source\.commits\W.*\.(reverts|paths)")


def convert_tag_to_version(tag: str) -> str:
    return re.sub(r"[^A-Za-z0-9.+_-]+", "-", tag)


def get_build_version() -> str:
    """Return the Git tag being built, else the commit; empty if there is neither."""
    tag = expand_variables(detect_ci().tag)
    if tag.startswith("refs/tags/"):
        return convert_tag_to_version(tag[len("refs/tags/") :])
    return (expand_variables(detect_ci().commit) or Checkout().commit)[:12]


def get_build_commit() -> str:
    return Checkout().commit or expand_variables(detect_ci().commit)


def resolve_version(args: argparse.Namespace, default: str = "") -> str:
    """Return the build's version: the option if given, else the Git tag, else the commit."""
    version = args.version or get_build_version() or default
    if not version:
        raise CommandError(
            EXIT_USAGE, "No version specified. Use --version or set GATEHOUSE_VERSION."
        )
    return str(version)


def choose_file_artifact(client: ApiClient, description: Mapping[str, Any], version: str) -> str:
    """Return the name without the version, unless an artifact has the file name or that name is taken."""
    path, file_name = f"{client.project_path}artifact-versions/", str(description["file_name"])
    name, own_version = parse_file_name(file_name)
    if any(list_trusted_versions(client, file_name)):
        return file_name
    namesakes = client.get(path, artifact=name)["results"]
    if namesakes and namesakes[0]["kind"] != description["kind"]:
        return file_name
    if own_version.lstrip("v") != version.lstrip("v") and not file_name.endswith(".whl"):
        # One build can have both runtime-3.11.zip and runtime-3.12.zip.
        siblings = client.get(path, artifact=name, version=version)["results"]
        if siblings and siblings[0].get("file_name") != file_name:
            return file_name
    return name


def choose_chart_name(client: ApiClient, name: str) -> str:
    """Return the name that an import gave the chart, unless a chart already has the plain name."""
    for candidate in (name, f"{name}-chart"):
        found = client.get(f"{client.project_path}artifact-versions/", artifact=candidate)[
            "results"
        ]
        if found and found[0]["kind"] == "chart":
            return candidate
    return name


def remove_rejected_fields(body: dict[str, Any], rejected: set[str]) -> None:
    """Remove the optional parts of a registration that the server did not accept."""
    if "file_name" in rejected:  # Gatehouse 0.4.0 matches gates only by the artifact's name
        file_name = body.pop("file_name")
        body["artifact"] = body["artifact"] if file_name.endswith(".whl") else file_name
    for name in rejected & _FOLDER_FIELDS:
        body.pop(name, None)
    if "source.other_commits" in rejected:
        downgrade_source(body["source"], rejected)
    for match in filter(None, map(_OPTIONAL_COMMIT_FIELD.fullmatch, rejected)):
        for commit in body["source"].get("commits", ()):
            commit.pop(match[1], None)
    for name in ("build_url", "tag_object", "changed_paths", "outside_commits"):
        if f"source.{name}" in rejected:
            body["source"].pop(name, None)


def is_correctable(fields: set[str], description: Mapping[str, Any], error: CommandError) -> bool:
    """Exclusions are never dropped, and neither is their absence if the stored version has some."""
    if fields & _FOLDER_FIELDS:
        return error.status == EXIT_USAGE and not description.get("exclude")
    return bool(fields & _CORRECTABLE_FIELDS) or any(map(_OPTIONAL_COMMIT_FIELD.fullmatch, fields))


def post_artifact_version(
    client: ApiClient, description: Mapping[str, Any], version: str, args: argparse.Namespace
) -> Any:
    """Create the version, correcting source details that the server rejects."""
    source = collect_source_details(client, description["artifact"], args)
    rejected: set[str] = set()
    while True:
        body = {**description, "version": version, "source": source}
        body |= {"rebuild": True} if args.rebuild and "rebuild" not in rejected else {}
        remove_rejected_fields(body, rejected)
        try:
            return client.post(f"{client.project_path}artifact-versions/", body)
        except CommandError as error:
            fields = error.problem.get("errors", {}).keys() - rejected
            if "artifact" in fields:
                message = (
                    f"Invalid artifact name {body['artifact']!r}. {error.message} Use "
                    "register --name to choose another."
                )
                raise CommandError(error.status, message, error.problem) from error
            if not is_correctable(fields, description, error):
                if "rebuild" in rejected and "registered_digest" in error.problem:
                    error.message += " This server does not support --rebuild. Upgrade it."
                raise
            rejected |= fields
            if "source.starting_commit" in fields:
                recorded = error.problem.get("starting_commit", "")
                source = collect_source_details(client, description["artifact"], args, recorded)
            if "source.build_url" in fields:
                client.console.warn(f"Omitting the build URL: {error.message}")


def register_artifact(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> dict[str, Any]:
    """Register an artifact version, import its attachments if wanted, and return it. Idempotent."""
    item = find_or_create_version(client, description, args)
    is_requested = getattr(args, "attachments", False)
    if is_requested or ("digest" not in description and item["kind"] == "image"):
        try:
            item["attachments"] = import_attachments(client, item)
        except CommandError as error:
            if is_requested or error.status != EXIT_FORBIDDEN:
                raise
            client.console.warn(f"The image's attachments were not imported. {error.message}")
    return item


def import_attachments(client: ApiClient, item: Mapping[str, Any]) -> Any:
    """Import the files that are attached to the image in its registry as evidence."""
    results = client.post(f"artifact-versions/{item['id']}/attachments/", {})["attachments"]
    for result in results:
        client.console.item(result["message"])
    return results


def choose_name_and_version(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> str:
    """Set the artifact's name in the description, and return the version to register."""
    file_name = description.get("file_name", "")
    wheel_version = parse_wheel_name(file_name)[1]
    version = get_exact_label(resolve_version(args, wheel_version))
    if file_name:
        description["artifact"] = choose_file_artifact(client, description, version)
        if wheel_version and re.match(r"v?\d+\.", version) and version.lstrip("v") != wheel_version:
            client.console.warn(f"{file_name} has version {wheel_version}, not {version}.")
    if description["kind"] == "chart" and not args.name:
        description["artifact"] = choose_chart_name(client, description["artifact"])
    return version


def has_other_address(description: Mapping[str, Any], item: Mapping[str, Any]) -> bool:
    """Another tag in the same repository is the same address."""
    uris = [description.get("uri") or item["uri"], item["uri"]]
    if item["kind"] in ("image", "chart"):
        uris = [re.sub(r"^\w+://|(:[^/@]*)?(@.*)?$", "", uri) for uri in uris]
    return len(set(uris)) > 1


def is_repeated_build(
    client: ApiClient,
    description: Mapping[str, Any],
    item: Mapping[str, Any],
    args: argparse.Namespace,
) -> bool:
    if args.rebuild and has_other_address(description, item):
        return False
    if set(description.get("exclude", ())) != set(item.get("exclude", ())):
        return False
    if "digest" in description:
        return bool(description["digest"] == item["digest"])
    body = {**description, "version": item["version"]}
    try:
        client.post(f"{client.project_path}artifact-versions/", body)
    except CommandError as error:
        if args.rebuild and "registered_digest" in error.problem:
            return False
        raise
    return True


def warn_about_ignored_input(
    client: ApiClient,
    description: Mapping[str, Any],
    item: Mapping[str, Any],
    args: argparse.Namespace,
) -> None:
    """Name what differs from the registered version, which is immutable."""
    warn, name = client.console.warn, f"{item['artifact']} {item['version']}"
    if has_other_address(description, item):
        option = "another --version" if args.rebuild else "--rebuild or another --version"
        warn(
            f"The address {description['uri']} was not recorded: {name} has "
            f"{item['uri'] or 'no address'}. To deploy from the new one, use {option}."
        )
    if args.kind not in ("", item["kind"]):
        warn(f"--kind has no effect: {name} has the kind {item['kind']}. Use another --name.")
    commit, recorded = get_build_commit(), item["source"]["commit"]
    if commit and not (recorded and commit.startswith(recorded)):
        warn(
            f"Commit {commit[:12]} was not recorded: {name} has {recorded[:12] or 'no commit'}. "
            "Use another --version."
        )


def find_or_create_version(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> dict[str, Any]:
    """Return the registered version. For a tag, the server checks that it has not moved."""
    version = choose_name_and_version(client, description, args)
    name = description["artifact"]
    existing = next(iter(list_trusted_versions(client, name, version=version)), None)
    if existing and args.rebuild:
        existing = list_rebuilt_versions(client, version).get(name, existing)
    if existing and args.since and not existing["source"].get("authors_since"):
        client.console.warn("--since has no effect on a registered version. Use a new one.")
    if existing and is_repeated_build(client, description, existing, args):
        client.console.info(f"{existing['artifact']} {existing['version']} is already registered.")
        warn_about_ignored_input(client, description, existing, args)
        return dict(existing)  # its authors were recorded then
    created = post_artifact_version(client, description, version, args)
    warn_about_ignored_input(client, description, created, args)
    explain_exclusions(description, client.console)
    count = len(created["source"]["authors"])
    authors = "1 author" if count == 1 else f"{count} authors"
    if count > 1:  # several can belong to one person, or to the Git provider
        authors = f"{count} author and committer addresses"
    if paths := created["source"].get("paths"):
        authors += f" under {', '.join(paths)}"
    client.console.info(
        f"Registered {created['artifact']} {created['version']} as {created['digest'][:19]}…, {authors}."
    )
    return dict(created)


# ── build_selection.py ────────────────────────────────────────────────────────────────────────────
# Selecting the build that a job requests or deploys, and the ``can-skip-build`` command.


class EndedBudget(WaitBudget):
    """Repeats an outage instead of waiting again."""

    def __init__(self, outage: CommandError) -> None:
        super().__init__()
        self.outage = outage

    def spend(self, wait: object) -> None:
        raise self.outage


def finds_release_by_version(args: argparse.Namespace) -> bool:
    if args.command == "wait":
        return not (args.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST"))
    return args.command in ("request", "check") or (args.command == "deploy" and not args.request)


def select_build(client: ApiClient, args: argparse.Namespace) -> None:
    """Set ``args.version`` to the release that the job's tag or commit stands for."""
    if not (finds_release_by_version(args) and (label := args.version or get_build_version())):
        return
    try:
        release = find_current_release(client, args.version or find_tag(client, label), args)
    except (CommandError, *UNEXPECTED_ERRORS) as cause:
        error = to_command_error(cause)
        if not (args.command == "deploy" and client.fail_open and error.is_outage):
            raise
        # The command fails open itself. If the server came back, it could record another build.
        client.fail_open = EndedBudget(error)
        return
    if release != label:
        args.version = release


def find_tag(client: ApiClient, label: str) -> str:
    """Outside CI, the label is the commit. If that has no release, return its tag that has one."""
    tags = "" if detect_ci().marker else Checkout().git("tag", "--points-at", "HEAD")
    if not tags:
        return label
    path = f"{client.project_path}releases/"
    labels = (label, *map(convert_tag_to_version, tags.split()))
    released = [name for name in labels if client.get(path, version=name)["results"]]
    if not released or label in released:
        return label
    if len(released) > 1:
        raise CommandError(
            EXIT_USAGE,
            f"This commit has several releases: {', '.join(released)}. Select one with --version.",
        )
    client.console.info(f"Using the release {released[0]}, from this commit's tag.")
    return released[0]


def find_current_release(client: ApiClient, label: str, args: argparse.Namespace) -> str:
    environment = getattr(args, "environment", "")
    if client.fail_open and args.command in ("deploy", "request"):
        current = client.get(f"{client.project_path}environments/{environment}/")
        is_gate = bool(args.command == "deploy" or args.wait or args.hold or args.detach)
        client.check_fail_open(current, current["name"], is_gate=is_gate)
    rollback = "true" if getattr(args, "change_kind", "") == "rollback" else ""
    build = get_current_build(client, label, environment=environment, rollback=rollback)
    release = build.get("release") or get_exact_label(label)
    if (newest := build.get("newest_release")) and newest != release:
        client.console.info(
            f"Using the build {release}, which was approved or waived, or which a rollback needs. "
            f"For the newest build, add --version {newest}."
        )
    elif release != label:
        client.console.info(f"Using the build {release}.")
    return str(release)


def handle_can_skip_build(client: ApiClient, args: argparse.Namespace) -> int:
    """Exit with 0 if a build of this version and commit has a waiver, or production accepted it."""
    label = resolve_version(args)
    request = get_current_build(client, label, commit=get_build_commit()).get("accepted_by")
    client.console.result["can_skip"] = bool(request)
    if not request:
        client.console.info(f"{label} has no usable build that was approved or waived. Build it.")
        return EXIT_FAILURE
    client.console.result.update(release=request["release"], change_request=request["number"])
    status = "was deployed to" if request["deployed_at"] else "has approval for"
    if request.get("is_waiver"):
        status = "has a waiver for"
    client.console.info(
        f"No build is needed: {request['release']} {status} {request['environment']} "
        f"(CR-{request['number']})."
    )
    return EXIT_SUCCESS


# ── cancellation.py ───────────────────────────────────────────────────────────────────────────────
# Stopping when the job's shell has ended.
#
# GitHub signals only a step's shell when a run is canceled (actions/runner,
# ``src/Runner.Sdk/ProcessInvoker.cs``). Its children run on until the job ends.

PARENT_POLL_SECONDS = 0.1


def list_job_processes() -> list[int]:
    """Return this process's parent and, on Linux, its other ancestors in the same process group."""
    ancestors: list[int] = []
    pid = os.getppid()
    while True:
        try:
            with open(f"/proc/{pid}/stat", "rb") as file:
                parent, group = map(int, file.read().rpartition(b")")[2].split()[1:3])
        except (OSError, ValueError):
            return ancestors or [pid]
        if group != os.getpgrp():
            return ancestors or [pid]
        ancestors.append(pid)
        pid = parent


def stop_with_job(console: Console) -> None:
    """Send this process SIGTERM when the job's shell ends, unless it runs under nohup or setsid."""
    import signal
    from contextlib import suppress
    from threading import Thread

    if os.getpid() == 1:  # after exec in a container, where signals have no default action
        signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if (
        os.name != "posix"
        or signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
        or os.getsid(0) == os.getpid()
    ):
        return
    ancestors = list_job_processes()

    def watch() -> None:
        while list_job_processes() == ancestors:
            time.sleep(PARENT_POLL_SECONDS)
        with suppress(OSError):  # the log may be closed already
            console.warn("The job was canceled, or its shell has ended. Stopping.")
        os.kill(os.getpid(), signal.SIGTERM)

    Thread(target=watch, daemon=True).start()


# ── change_report.py ──────────────────────────────────────────────────────────────────────────────
# The ``change-report`` command.


def add_change_report_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``change-report``."""
    help_text = "CSV file to write (default: standard output)"
    parser.add_argument("file", type=require_non_empty, nargs="?", metavar="FILE", help=help_text)
    parser.add_argument("--since", help="first day or timestamp, such as 2027-01-01")
    parser.add_argument("--until", help="last day, or a timestamp that is excluded")
    parser.add_argument("--tier", help="environment tier, such as production (default: all)")


def handle_change_report(client: ApiClient, args: argparse.Namespace) -> int:
    """Export the change report: all projects that you can audit, or those in --project A,B."""
    query = {name: getattr(args, name) for name in ("since", "until", "tier", "project")}
    path, is_file = "audit/change-report/", args.file not in ("", "-")
    if client.console.as_json and not is_file:
        response = client.request("GET", with_query(path, {**query, "page_size": "1"}))
        client.console.result = {
            "results": list(client.paginate(path, **query, page_size="200")),
            "unwatched": response.json()["unwatched"],
        }
    else:
        response = client.request("GET", with_query(f"{path}csv/", query), is_csv=True)
        write_output(args.file, response.content)
    if (period := response.headers.get("gatehouse-period")) and not client.console.quiet:
        client.console.warn(describe_period(period))
    if is_file:
        projects = args.project or "all projects that you can audit"
        client.console.info(f"Exported the changes of {projects} to {args.file}.")
    return EXIT_SUCCESS


def describe_period(header: str) -> str:
    """Describe the value of a ``Gatehouse-Period`` header."""
    since, _, until = header.partition("/")
    start = "the first record" if since == ".." else since
    end = "now" if until == ".." else f"{until} (excluded)"
    return f"Period: from {start} until {end}."


# ── manual_fixes.py ───────────────────────────────────────────────────────────────────────────────
# The ``record-fix`` command.


def add_record_fix_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``record-fix``."""
    parser.add_argument("environment", type=parse_environment)
    for flag, help_text in {
        "--reason": "what you changed, and why",
        "--at": "time of the fix, such as 2027-01-10T03:10:00+01:00 (default: now)",
        "--artifact": "artifact that you changed, if the environment has several",
        "--digest": "digest of what you deployed",
        "--incident": "number or URL of the incident",
    }.items():
        parser.add_argument(
            flag, type=require_non_empty, required=flag == "--reason", help=help_text, metavar="…"
        )


def handle_record_fix(client: ApiClient, args: argparse.Namespace) -> int:
    """Record a fix that you made outside Gatehouse. Name what you deployed with --version."""
    names = ("reason", "artifact", "version", "digest", "incident")
    fields = {"fixed_at": args.at, **{name: getattr(args, name) for name in names}}
    path = f"{client.project_path}environments/{args.environment}/manual-fixes/"
    fix = client.post(path, {name: value for name, value in fields.items() if value})
    url = f"{client.url}/{path}{fix['id']}/"
    client.console.result = {**fix, "url": url}
    client.console.info(f"Recorded: {fix['description']}")
    if fix.get("resolution"):
        client.console.warn(fix["resolution"])
    client.console.info(url if fix["reviewed_at"] else f"Another person must review it: {url}")
    return EXIT_SUCCESS


def describe_manual_fixes(environment: dict[str, Any]) -> list[str]:
    return [f"Manual fix: {fix['description']}" for fix in environment.get("manual_fixes", ())]


def warn_about_manual_fixes(client: ApiClient, name: str) -> None:
    """A recorded fix does not change which state a rollback restores by default."""
    environment = client.get(f"{client.project_path}environments/{name}/")
    for line in describe_manual_fixes(environment):
        client.console.warn(
            f"{line} This rollback also undoes the deployment before it. To undo only the fix, use "
            f"--to CR-{environment['change_request']}."
        )


# ── registry_models.py ────────────────────────────────────────────────────────────────────────────
# Models and prompts that Gatehouse imports from a registry such as MLflow.

IMPORT_TIMEOUT_SECONDS = 900.0
"""For commands without --timeout. The server waits up to ten minutes for a run to end."""
MAX_IMPORT_POLL_SECONDS = 3.0


def import_model(
    client: ApiClient, name: str, number: str, args: argparse.Namespace
) -> dict[str, Any]:
    """Have the model synced, wait for the version's import, and return its artifact version."""
    status = wait_for_import(client, name, number, args)
    return dict(client.get(f"artifact-versions/{status['artifact_version']}/"))


def wait_for_import(
    client: ApiClient, name: str, number: str, args: argparse.Namespace, *, needs_files: bool = True
) -> Any:
    """Have the model synced, and return the import's status. Its files are read once its run ends."""
    path = f"{client.project_path}model-import/"
    try:
        status = client.post(path, {"model": name, "version": int(number)})
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        client.get(client.project_path)  # raises if the 404 was for the project
        raise CommandError(
            EXIT_UNKNOWN,
            "This Gatehouse server cannot import a model on request. Upgrade the server.",
        ) from error
    deadline = time.monotonic() + getattr(args, "timeout", IMPORT_TIMEOUT_SECONDS)
    shown, delay = "", 0.2
    while status["state"] == "pending":
        if status["model_version"] and not needs_files:
            return status
        if time.monotonic() >= deadline:
            # Not "pending", which pipelines take to mean that a request awaits approval.
            raise CommandError(
                EXIT_UNKNOWN,
                f"Timed out waiting for the import of {name} {number}. {status['message']} "
                "Run the command again.",
            )
        if status["message"] != shown:
            shown = status["message"]
            client.console.info(shown)
        client.pause(delay)
        delay = min(delay * 2, MAX_IMPORT_POLL_SECONDS)
        status = client.retry(deadline, lambda: client.get(path, model=name, version=number))
    if status["state"] != "imported":
        raise CommandError(
            EXIT_USAGE if status["state"] == "missing" else EXIT_UNKNOWN, status["message"]
        )
    return status


def list_imported_models(client: ApiClient, **filters: str) -> list[dict[str, Any]]:
    return list(client.paginate(f"{client.project_path}models/", **filters))


def resolve_model_name(client: ApiClient, name: str, label: str, args: argparse.Namespace) -> str:
    """Return the artifact of a registry's model, once the version is imported. Other names are unchanged."""
    is_number = re.fullmatch(r"[1-9][0-9]{0,8}", label)
    is_plain = re.fullmatch(r"[A-Za-z0-9._/-]+", name)
    if is_plain and not is_number:
        return name
    registered = set()
    if is_number:
        path = f"{client.project_path}artifact-versions/"
        registered = {item["artifact"] for item in client.paginate(path, version=label)}
    if is_plain and name in registered:
        return name
    known = [
        row["artifact"] for row in list_imported_models(client, name=name) if not row["gone_at"]
    ]
    if len(known) == 1 and (not is_number or known[0] in registered):
        return str(known[0])
    is_list = not known and re.split(r"[\s,]", name)[-1] in registered  # as in "web api=12"
    if is_list or not is_number:
        return name
    try:
        return str(import_model(client, name, label, args)["artifact"])
    except CommandError:
        if known:
            raise
        return name  # the caller reports it as an unknown artifact


def resolve_names(client: ApiClient, values: list[str], args: argparse.Namespace) -> list[str]:
    """Split lists of NAME[=VERSION], except within a model's name, which can have spaces and commas."""
    entries = []
    for value in (value.strip() for value in values if value.strip()):
        name, equals, label = (
            value.rpartition("=") if re.search(r"=[0-9]+$", value) else (value, "", "")
        )
        artifact = resolve_model_name(client, name, label, args)
        parts = value.split(",") if "," in value else parse_names(value)
        if artifact != name or parts == [value]:
            entries.append(f"{artifact}{equals}{label}")
        else:
            entries += resolve_names(client, parts, args)
    return entries


# ── releases.py ───────────────────────────────────────────────────────────────────────────────────
# Creating releases from registered artifact versions.


def get_registered_artifacts(
    client: ApiClient, version: str, names: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the artifact versions registered as ``version``, optionally limited to ``names``."""
    return select_artifacts(list_registered_artifacts(client, version), version, names)


def list_registered_artifacts(client: ApiClient, version: str) -> dict[str, dict[str, Any]]:
    """Return the artifact versions registered as ``version``, by artifact name."""
    path = f"{client.project_path}artifact-versions/"
    return {item["artifact"]: item for item in client.paginate(path, version=version)}


def list_current_artifacts(
    client: ApiClient, version: str, build_url: str = ""
) -> dict[str, dict[str, Any]]:
    """Like ``list_registered_artifacts``, with the newest build of each artifact."""
    by_name = list_registered_artifacts(client, get_exact_label(version))
    return by_name | list_rebuilt_versions(client, version, build_url)


def resolve_artifact_name(name: str, by_name: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the artifact that was registered from a file of this name, or else the name."""
    short = parse_file_name(name)[0]
    if name in by_name or short not in by_name:
        return name
    file_name = by_name[short].get("file_name")
    return short if not file_name or file_name == os.path.basename(name) else name


def select_artifacts(
    by_name: Mapping[str, dict[str, Any]], version: str, names: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the named artifact versions, or all. A full file name also selects its artifact."""
    names = list(dict.fromkeys(resolve_artifact_name(name, by_name) for name in names))
    missing = [name for name in names if name not in by_name]
    if missing or not by_name:
        missing_names = ", ".join(missing) or "any artifact"
        raise MissingBuildError(
            EXIT_USAGE,
            f"Version {version} is not registered for {missing_names}. Run gatehouse register first, "
            "or use --model NAME/N for a model in a registry.",
        )
    return [by_name[name] for name in names or sorted(by_name)]


def select_release_items(
    client: ApiClient, version: str, args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Return the built and the reused artifact versions, provided that none is missing."""
    by_name = list_current_artifacts(client, version)
    reused = dict(entry.partition("=")[::2] for entry in args.reuse)
    drop_unnamed_models(client, by_name, version, args)
    drop_imported_charts(client, by_name, args)
    for name, label in reused.items():
        if resolve_artifact_name(name, by_name) not in by_name:
            item = (
                get_registered_artifacts(client, label, [name])[0]
                if label
                else find_unchanged_version(client, name)
            )
            if by_name.setdefault(item["artifact"], item) is item:
                client.console.info(f"Reusing {name} {item['version']}.")
    names = list(dict.fromkeys([*args.artifact, *reused])) if args.artifact else []
    items = select_artifacts(by_name, version, names)
    select_artifacts({item["artifact"]: item for item in items}, version, args.expect)
    return items


def drop_unnamed_models(
    client: ApiClient, by_name: dict[str, dict[str, Any]], version: str, args: argparse.Namespace
) -> None:
    """Leave out imported models whose version number only happens to be the release's version."""
    if not any(item["kind"] in ("model", "prompt") for item in by_name.values()):
        return
    if len(by_name) == 1 and not args.reuse:
        return
    reused = dict(entry.partition("=")[::2] for entry in args.reuse)
    named = {name for name in (*args.artifact, *args.expect, *reused) if not reused.get(name)}
    imported = {row["artifact"]: row["name"] for row in list_imported_models(client)}
    dropped = [imported[name] for name in sorted(by_name) if name in imported and name not in named]
    for name in imported.keys() - named:
        by_name.pop(name, None)
    if dropped and not (args.reuse or args.artifact):
        hint = f"{', '.join(dropped)}. Select a model with --model NAME/{version}."
        if not by_name:
            raise CommandError(EXIT_USAGE, f"Several models have a version {version}: {hint}")
        client.console.warn(f"Not included, although they have a version {version}: {hint}")


def drop_imported_charts(
    client: ApiClient, by_name: dict[str, dict[str, Any]], args: argparse.Namespace
) -> None:
    """Leave out a chart that an import registered, whose version only happens to be the release's."""
    if args.artifact or len(by_name) == 1:
        return
    named = {*args.expect, *(entry.partition("=")[0] for entry in args.reuse)}
    for name, item in list(by_name.items()):
        if item["kind"] != "chart" or item["source"]["commit"] or name in named:
            continue
        if is_imported(client, item):
            del by_name[name]
            client.console.warn(
                f"Not included: {name} {item['version']}, which was imported from a cluster. To "
                f"include it, add --reuse {name}={item['version']}."
            )


def is_imported(client: ApiClient, item: Mapping[str, Any]) -> bool:
    """Return whether an import of the live state contains the artifact version."""
    registered_at = parse_server_time(item["registered_at"])
    for release in client.paginate(f"{client.project_path}releases/"):
        if parse_server_time(release["sealed_at"]) < registered_at:  # newest first
            break
        if not release["version"].startswith("imported-"):
            continue
        items = client.get(f"releases/{release['id']}/")["items"]
        if any(row["digest"] == item["digest"] for row in items):
            return True
    return False


def find_unchanged_version(client: ApiClient, name: str) -> dict[str, Any]:
    """Return the artifact's latest version from this history whose source paths are as they are now.

    Anything else could replace a build that failed with an outdated one.
    """
    if (short := parse_file_name(name)[0]) and not any(list_trusted_versions(client, name)):
        name = short
    checkout, project = Checkout(), client.get(client.project_path)
    paths = get_source_paths(project, name)
    missing = [] if checkout.error else find_missing_source_paths(checkout, project, paths)
    reason = checkout.error or (f"{', '.join(missing)} does not exist" if missing else "")
    if not paths:
        reason = "the project has no source paths for it"
    if not reason:
        reason = "no version of it is in this clone's history"
        if item := find_nearest_version(checkout, list_trusted_versions(client, name)):
            commit = item["source"]["commit"]
            changed = [
                path
                for path in paths
                if checkout.get_tree_entry(commit, path)
                != checkout.get_tree_entry(checkout.commit, path)
            ]
            if not changed:
                return dict(item)
            reason = f"{', '.join(changed)} changed after version {item['version']}"
    raise MissingBuildError(
        EXIT_USAGE,
        f"Cannot reuse {name}, because {reason}. Build and register it, or name a version with "
        f"--reuse {name}=VERSION.",
    )


def complete_release_items(
    client: ApiClient, built: list[dict[str, Any]], args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Add the reused versions and, for only a chart on a Helm target, the deployed images.

    This runs before the release is created, so that an incomplete release does not use up its version.
    The server completes a release without a chart, with each environment's own chart and images.
    """
    path = f"{client.project_path}environments/{args.environment}/"
    kinds = {item["kind"] for item in built}
    is_partial = ("chart" not in kinds or kinds == {"chart"}) and is_helm_target(client, path)
    is_model_alone = is_single_model(built) and not args.release_version
    if (is_model_alone or not is_partial) and not args.reuse:
        return built
    available, needed, is_rerun = list_reusable_versions(client, path, args.release_version)
    wanted = dict.fromkeys(needed if is_partial else (), "")
    items = {item["artifact"]: item for item in built}
    known: dict[str, Any] = {name: {} for name in (*available, *items)}
    reused = {
        resolve_artifact_name(name, known): label
        for name, _, label in (entry.partition("=") for entry in args.reuse)
    }
    wanted.update(reused)
    repositories = {item["uri"] for item in built if item["kind"] == "image"}
    for name, label in wanted.items():
        if name in items:
            continue
        if not label and name not in available:
            raise MissingBuildError(
                EXIT_USAGE,
                f"Cannot reuse {name}, because it is not deployed to {args.environment}. Name a "
                f"version with --reuse {name}=VERSION.",
            )
        item = get_registered_artifacts(client, label or available[name], [name])[0]
        is_replaced = item["uri"] in repositories or (item["kind"] == "chart" and "chart" in kinds)
        if label or not is_replaced:
            items[name] = item
            client.console.info(f"Reusing {name} {item['version']}.")
    if is_rerun or not is_partial:
        return list(items.values())
    return select_for_helm(
        items, {*reused, *(item["artifact"] for item in built)}, args.environment
    )


def select_for_helm(
    items: dict[str, dict[str, Any]], named: set[str], environment: str
) -> list[dict[str, Any]]:
    """Leave the deployed versions to the server, unless the command names a chart."""
    charts = {name for name, item in items.items() if item["kind"] == "chart"}
    if not charts:
        raise CommandError(
            EXIT_FAILURE,
            f"No release was created, because {environment} is deployed with Helm and has no "
            "chart yet. Import the installed release, or register a chart and add --reuse "
            "NAME=VERSION.",
        )
    return [item for name, item in items.items() if name in named or charts & named]


def is_helm_target(client: ApiClient, environment_path: str) -> bool:
    """Return False also without a target or an environment, which the request then reports."""
    try:
        return bool(client.get(f"{environment_path}target/")["executor"] == "helm")
    except CommandError as error:
        if error.status != EXIT_FORBIDDEN:
            raise
        return False


def list_reusable_versions(
    client: ApiClient, environment_path: str, version: str
) -> tuple[dict[str, str], list[str], bool]:
    """Return the deployed versions by artifact, those that Helm needs again, and whether it is a rerun.

    A deployed model stays without being released. If an earlier run created the release, both are its items.
    """
    releases = client.get(f"{client.project_path}releases/", version=version)["results"]
    is_rerun = bool(version and releases)
    if is_rerun:
        items = needed = client.get(f"releases/{releases[0]['id']}/")["items"]
    else:
        environment = client.get(environment_path)
        statuses = {row["artifact"]: row["status"] for row in environment.get("verification", ())}
        items = [
            row
            for row in environment["should_run"]
            if statuses.get(row["artifact"]) != "not_applied"
        ]
        needed = [item for item in items if item["kind"] not in ("model", "prompt")]
    available = {item["artifact"]: item["version"] for item in items}
    return available, [item["artifact"] for item in needed], is_rerun


def get_release(client: ApiClient, version: str) -> dict[str, Any]:
    """Return the project's release with this version."""
    releases = client.get(f"{client.project_path}releases/", version=version)["results"]
    if not releases:
        raise MissingBuildError(
            EXIT_USAGE, f"Release {version} does not exist. Run gatehouse release first."
        )
    return dict(releases[0])


def identify_release(client: ApiClient, version: str) -> int | str:
    """Return how to name the release in a request. A build number can also be another release's ID."""
    return int(get_release(client, version)["id"]) if version.isdigit() else version


def create_release(
    client: ApiClient, version: str, items: Sequence[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Create a release and return it. Idempotent. Without a version, the server names it after its item."""
    body: dict[str, Any] = {"notes": notes} if notes else {}
    if version:
        path = f"{client.project_path}releases/"
        body.update(
            version=get_exact_label(version), artifact_versions=[item["id"] for item in items]
        )
        if any(get_base_label(item["version"]) == version != item["version"] for item in items):
            body["rebuild"] = True
    else:
        path = f"artifact-versions/{items[0]['id']}/release/"
    try:
        release = client.post(path, body)
    except CommandError as error:
        if error.status == EXIT_FAILURE and version.isdecimal() and is_single_model(items):
            error.message += " For a model in a registry, use --model NAME/N without --version."
        raise
    client.console.info(
        f"Release {release['version']}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    if notes and notes.strip() != release["notes"].strip():
        client.console.warn(
            "The notes were not stored, because the release already exists. To change them, "
            "create another release with --version."
        )
    return dict(release)


def is_single_model(items: Sequence[Mapping[str, Any]]) -> bool:
    return len(items) == 1 and items[0]["kind"] in ("model", "prompt")


# ── reruns.py ─────────────────────────────────────────────────────────────────────────────────────
# Telling a rerun from a new instruction, and skipping an outdated build.

OUTDATED_BUILD = "outdated_build"


def skip_if_outdated(
    client: ApiClient, args: argparse.Namespace, command: Callable[[], int]
) -> int:
    """Run the command. With ``--no-downgrade``, an outdated or superseded build is no failure."""
    try:
        status = command()
        if not (args.no_downgrade and client.console.result.get("state") == "superseded"):
            return status
        reason = " ".join(client.console.result["reasons"][:1])
    except CommandError as error:
        if error.problem.get("code") != OUTDATED_BUILD:
            raise
        reason = error.message
    client.console.result.update(skipped=True, detail=reason)
    client.console.info(f"Skipping {args.environment} because of --no-downgrade. {reason}")
    return EXIT_SUCCESS


def get_build_status(client: ApiClient, args: argparse.Namespace, **query: str) -> Any:
    """Return what the environment's history says about a release. Empty before Gatehouse 0.6.0."""
    try:
        return client.get(
            f"{client.project_path}environments/{args.environment}/gate/build/", **query
        )
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        if args.no_downgrade:
            raise CommandError(EXIT_USAGE, "--no-downgrade requires Gatehouse 0.6.0.") from error
        return {}


def check_not_outdated(client: ApiClient, version: str, args: argparse.Namespace) -> None:
    """Stop before any file is fetched or verified. The server checks again when the job starts."""
    if args.no_downgrade and (
        reason := get_build_status(client, args, release=version)["outdated"]
    ):
        raise CommandError(EXIT_FAILURE, reason, {"code": OUTDATED_BUILD})


def check_not_quarantined(status: Mapping[str, Any], version: str) -> None:
    """Fail a rerun for a deployed build that has been quarantined since."""
    if status.get("is_quarantined"):
        raise CommandError(
            EXIT_FAILURE,
            f"The deployed build {version} is quarantined. Roll back, or release other content.",
        )


def fingerprint_command(args: argparse.Namespace) -> str:
    """Identify the deployment command. It may contain secrets, so the hash is slow and short."""
    from hashlib import pbkdf2_hmac

    command = json.dumps(args.program).encode()
    return pbkdf2_hmac("sha256", command, args.project.encode(), 100_000, 4).hex()


def check_still_deployed(client: ApiClient, request: Mapping[str, Any]) -> bool:
    """Fail if another release has replaced that of a deployed request. Return False if it was retired."""
    environment = client.get(f"{client.project_path}environments/{request['environment']}/")
    is_running = any(
        row["change_request"] == request["number"] for row in environment["should_run"]
    )
    if not is_running and environment["release"] != request["release"]["version"]:
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was deployed, but {environment['release']} has replaced it. "
            "Submit a rollback to return to it.",
        )
    return is_running or not environment.get("may_apply_more")


def skip_deployed_request(
    client: ApiClient, request: Mapping[str, Any], args: argparse.Namespace
) -> int:
    """Succeed without deploying again, unless the environment or the command has changed since."""
    if not check_still_deployed(client, request):
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was deployed, but its artifacts were retired. To bring them "
            "back, add --redeploy.",
        )
    client.console.result["state"] = "deployed"
    query = {"release": request["release"]["version"], "command": fingerprint_command(args)}
    status = get_build_status(client, args, **query)
    check_not_quarantined(status, query["release"])
    if status.get("is_new_command"):
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was already deployed with another command, so this one was not "
            "run. Put all steps in one script, or add --redeploy to run it under a new change request.",
        )
    client.console.info(
        f"CR-{request['number']} is already deployed. The command was not run. To deploy again, "
        "add --redeploy."
    )
    return EXIT_SUCCESS


def list_ignored_options(request: Mapping[str, Any], args: argparse.Namespace) -> list[str]:
    """Return the given options that an existing change request does not reflect."""
    start = request.get("not_before")
    differs = {
        f"--{name}": getattr(args, name).strip() not in ("", request.get(name))
        for name in ("reason", "ticket", "incident")
    }
    differs["--not-before"] = bool(args.not_before) and not is_same_time(
        args.not_before, start or ""
    )
    differs["--commit"] = not request.get("commit", "").startswith(args.commit)
    differs["--when"] = bool(args.when) and not start
    differs["--change-kind"] = args.change_kind not in ("promotion", request.get("kind"))
    return [option for option, is_different in differs.items() if is_different]


def is_same_time(first: str, second: str) -> bool:
    """Compare two ISO 8601 times to the second."""
    from datetime import datetime

    def parse(text: str) -> datetime:  # Python 3.9 reads only the form that it writes
        text = re.sub(r"\.\d+", "", text.strip()).replace("Z", "+00:00")
        return datetime.fromisoformat(re.sub(r"([+-]\d\d)(\d\d)$", r"\1:\2", text))

    try:
        return parse(first) == parse(second)
    except ValueError:
        return False


def check_repeated_request(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Accept a request for the running release only if it repeats one that was deployed."""
    version = args.release_version
    check_not_quarantined(get_build_status(client, args, release=version), version)
    message = f"{version} is already deployed to {args.environment}."
    if list_ignored_options({}, args):
        current = client.get(f"change-requests/{number}/")
        earlier = client.paginate(
            f"{client.project_path}change-requests/",
            release=current["release"]["version"],
            environment=current["environment"],
            state="deployed",
        )
        details = (client.get(f"change-requests/{row['number']}/") for row in earlier)
        ignored = list_ignored_options(current, args)
        if ignored and all(list_ignored_options(row, args) for row in details):
            raise CommandError(
                EXIT_FAILURE,
                f"{message} No request was created, so {', '.join(ignored)} had no effect. To "
                "deploy it again, add --redeploy.",
            )
    client.console.info(f"{message} To deploy it again, add --redeploy.")


# ── values.py ─────────────────────────────────────────────────────────────────────────────────────
# The commits behind a Helm values file.


def describe_values(client: ApiClient, args: argparse.Namespace) -> dict[str, Any]:
    """Return the fields of a change request for ``--values``."""
    path, text = args.values
    checkout = Checkout(os.path.dirname(path))
    if checkout.error:
        client.console.warn(f"Cannot determine the authors of the values: {checkout.error}.")
        return {"values": text}
    repository = checkout.get_repository_url()
    url = f"{client.project_path}environments/{args.environment}/values-base/"
    try:
        base = client.get(url, repository=repository)["commit"]
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        return {"values": text}  # before Gatehouse 0.6.0
    base = base if checkout.is_ancestor(base, checkout.commit) else ""
    source = {
        "repository": repository,
        "commit": checkout.commit,
        "authors_since": base,
        "commits": list_values_commits(client, checkout, base, path),
        "tag_object": checkout.read_job_tag(),
    }
    source = {key: value for key, value in source.items() if value}
    return {"values": text, "values_source": source | checkout.describe_changed_paths(base)}


def list_values_commits(client: ApiClient, checkout: Checkout, base: str, path: str) -> Any:
    """Return every commit after the base. Without one, return the file's commits and the current one."""
    if checkout.is_truncated(base or NO_BASE_COMMIT):
        client.console.warn(
            "Cannot determine the authors of the values in a shallow clone. Fetch the full history."
        )
        return []
    if (
        not checkout.git("ls-files", "--", path)
        or checkout.git("diff", "--quiet", "HEAD", "--", path) is None
    ):
        client.console.warn(
            "Cannot determine the authors of the values: the file is not committed."
        )
        return []
    if base:
        return describe_commit_range(checkout, base, "", (), ())["commits"]
    start = checkout.find_starting_commit(client.get(client.project_path)["created_at"])
    commits = describe_commit_range(checkout, NO_BASE_COMMIT, start, [path], ())["commits"]
    head = checkout.list_commits(NO_BASE_COMMIT, (), "--max-count=1")
    return commits and limit_commits([*head, *(row for row in commits if row not in head)])


# ── change_requests.py ────────────────────────────────────────────────────────────────────────────
# Submitting and finding change requests.

UNFINISHED_STATES = (
    "deploying", "verifying", "queued", "scheduled", "approved", "awaiting_approval", "checking",
    "submitted", "blocked",
)  # fmt: skip
"""States of a change request, the most advanced first."""


def submit_change_request(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    """Submit a change request and return its number. Reuses one that is already open."""
    version = str(args.release_version)
    current = client.get(f"{client.project_path}environments/{args.environment}/")
    client.check_fail_open(current, current["name"], is_gate=bool(args.wait or args.hold))
    if client.fail_open and isinstance(release, str):
        get_release(client, release)
    for line in describe_manual_fixes(current):
        client.console.warn(line)
    deployed_by = find_deploying_request(client, current, release, version)
    if deployed_by and not current["doubts"] and not args.values and not args.redeploy:
        check_repeated_request(client, deployed_by, args)
        return deployed_by
    body = {
        "release": release,
        "environment": args.environment,
        "kind": args.change_kind,
    }
    is_repair = deployed_by and args.redeploy and current.get("uncertain") and not args.values
    if is_repair and args.change_kind == "promotion":
        body["kind"] = "rollback"
    names = ("reason", "not_before", "when", "ticket", "incident", "commit", "no_downgrade")
    body.update({name: getattr(args, name) for name in names if getattr(args, name)})
    body.update(describe_values(client, args) if args.values else {})
    request, is_new = create_or_get_request(client, body, version)
    if not is_new and request["state"] == "deployed" and args.redeploy:
        body.pop("values", None)  # they are the deployed ones, which carry over
        body["release"] = request["release"]["id"]
        request, is_new = create_or_get_request(client, body, version)
    number = int(request["number"])
    if is_new:
        print_warnings(client, request)
    elif request["state"] == "deployed":
        check_repeated_request(client, number, args)
    else:
        check_open_request(client, request, args)
    return number


def check_open_request(
    client: ApiClient, request: dict[str, Any], args: argparse.Namespace
) -> None:
    """Warn about the options that an open request lacks, and fail if it is of another kind."""
    if not (ignored := list_ignored_options(request, args)):
        return
    label = f"CR-{request['number']}"
    message = (
        f"No {args.change_kind} request was created, because {label} is already open, so "
        f"{', '.join(ignored)} had no effect."
    )
    if request["state"] in ("deploying", "verifying"):
        message += " It is being deployed."
    else:
        message += (
            f" To replace it, run gatehouse withdraw {label}, or ask its requester to, and repeat "
            "this command."
        )
    if "--change-kind" in ignored:
        raise CommandError(EXIT_FAILURE, message, {"change_request": request["number"]})
    client.console.warn(message)


def create_or_get_request(
    client: ApiClient, body: dict[str, Any], version: str
) -> tuple[Any, bool]:
    """Return the new request or the one that it would duplicate, and whether it is new."""
    try:
        return post_change_request(client, body, version), True
    except CommandError as error:
        if "change_request" not in error.problem:
            raise
        return client.get(f"change-requests/{error.problem['change_request']}/"), False


def print_serious_risks(client: ApiClient, request: dict[str, Any]) -> None:
    for risk in request.get("risks", ()):
        if risk["severity"] == "serious":
            client.console.info(f"Risk: {risk['message']}")


def print_warnings(client: ApiClient, created: dict[str, Any]) -> None:
    print_serious_risks(client, created)
    if created.get("goes_back") and (created["kind"], created["state"]) == ("promotion", "blocked"):
        client.console.info(
            "To roll back, add --change-kind rollback, or select Roll back on the environment's page "
            "and run this job again."
        )


def find_deploying_request(
    client: ApiClient, environment: dict[str, Any], release: int | str, version: str
) -> int:
    """Return the request that deployed the release, or 0. Later releases of other models do not count."""
    live = [item for item in environment["should_run"] if item.get("release") == version]
    if any(item.get("report_only") for item in live):
        return 0  # it runs, but was never approved
    if environment["release"] == version:
        return 0 if environment.get("may_apply_more") else int(environment["change_request"] or 0)
    if not (isinstance(release, int) and is_single_model(live)):
        return 0
    is_complete = len(client.get(f"releases/{release}/")["items"]) == 1
    return int(live[0]["change_request"]) if is_complete else 0


def post_change_request(client: ApiClient, body: dict[str, Any], version: str) -> Any:
    """Create the request. Servers before 0.5.0 have no default reason."""
    path = f"{client.project_path}change-requests/"
    try:
        return client.post(path, body)
    except CommandError as error:
        if "reason" in body or "reason" not in error.problem.get("errors", {}):
            raise
    return client.post(path, {**body, "reason": f"Release {version}"})


def parse_request_number(text: str) -> int:
    """Parse a reference such as CR-42 into its number."""
    match = re.fullmatch(r"(?:CR-)?(\d{1,18})", text, re.IGNORECASE)
    if match is None:
        raise CommandError(EXIT_USAGE, f"Invalid change request {text!r}. Use the format CR-42.")
    return int(match[1])


def export_change_request(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Print the change request's URL and export its number for later pipeline steps."""
    url = f"{client.url}/change-requests/CR-{number}/"
    client.console.info(f"CR-{number}: {url}")
    client.console.result.update(change_request=number, url=url)
    for path, names in (
        (os.environ.get("GITHUB_OUTPUT"), ("change-request", "url")),
        (args.dotenv, ("GATEHOUSE_CHANGE_REQUEST", "GATEHOUSE_CHANGE_REQUEST_URL")),
    ):
        if path:
            with open(path, "a", encoding="utf-8") as file:
                file.write(f"{names[0]}=CR-{number}\n{names[1]}={url}\n")


def register_approval_job(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Ask Gatehouse to approve the next CircleCI approval job once the change is cleared."""
    body = {
        "system": "circleci",
        "run": os.environ["CIRCLE_WORKFLOW_ID"],
        "job": args.hold,
        "change_request": f"CR-{number}",
    }
    client.post(f"{client.project_path}environments/{args.environment}/gate/", body)
    client.console.info(f"Job {args.hold} will be approved when CR-{number} may be deployed.")


def find_request(client: ApiClient, version: str) -> int:
    """Return the release's only open change request, or its newest if all have ended."""
    requests = list(client.paginate(f"{client.project_path}change-requests/", release=version))
    if not requests:
        raise MissingBuildError(
            EXIT_USAGE, f"Release {version} has no change request. Run gatehouse request."
        )
    unfinished = [request for request in requests if request["state"] in UNFINISHED_STATES]
    if len(unfinished) > 1:
        names = ", ".join(f"CR-{cr['number']} ({cr['environment']})" for cr in unfinished)
        raise CommandError(
            EXIT_USAGE,
            f"Release {version} has several open change requests: {names}. Name one, for example "
            f"gatehouse wait CR-{unfinished[0]['number']}.",
        )
    return int((unfinished or requests)[0]["number"])


def find_request_by_digest(client: ApiClient, environment: str, digest: str) -> int | None:
    """Return the most advanced unblocked request that deploys the digest to the environment."""
    path = f"{client.project_path}change-requests/"
    for state in UNFINISHED_STATES[:-1]:
        for request in reversed(list(client.paginate(path, environment=environment, state=state))):
            if request.get("report_only"):
                continue
            release = client.get(f"releases/{request['release']['id']}/")
            if any(item["digest"] == digest for item in release["items"]):
                return int(request["number"])
    return None


# ── checkout.py ───────────────────────────────────────────────────────────────────────────────────
# The ``checkout`` command, and the check that a deployment job runs the approved commit.

DEPLOYABLE_STATES = ("approved", "scheduled", "queued", "deploying", "verifying")


def add_checkout_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    parser.add_argument(
        "--tags",
        action="store_true",
        help="also accept a commit that only a tag contains, if your trust accepts tags",
    )
    parser.add_argument(
        "--environment",
        default=argparse.SUPPRESS,  # an empty value is checked too
        metavar="NAME",
        help="the environment whose secrets this job has; refuse a request for another one, or one "
        "that is not approved",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="check the request, but keep the current commit"
    )


def handle_checkout(client: ApiClient, args: argparse.Namespace) -> int:
    """Check out the commit that a request's approvers see, and print the request's environment."""
    client.console.progress = sys.stderr  # scripts capture the output
    number = parse_request_number(args.change_request)
    request = client.get(f"change-requests/{number}/")
    if request["project"] != args.project:
        raise CommandError(
            EXIT_USAGE, f"CR-{number} is for {request['project']}, not {args.project}."
        )
    if "environment" in args:
        require_environment(request, args.environment)
        require_approval(client, request)
    commit = client.get(f"change-requests/{number}/pipeline-run/")["commit"]
    if not commit:
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{number} has no commit to check out. Withdraw it, and request again with --commit.",
        )
    if not args.dry_run:
        check_out_trusted_commit(commit, accepts_tags=args.tags)
        client.console.info(f"Checked out {commit[:12]} for CR-{number}.")
    client.console.result = {
        "change_request": number,
        "environment": request["environment"],
        "commit": commit,
    }
    if not client.console.as_json:
        print(request["environment"])
    return EXIT_SUCCESS


def require_environment(request: Mapping[str, Any], name: str) -> None:
    """Otherwise a commit that only staging has accepted would run with production's secrets."""
    expected = request["environment"]
    if name != expected:
        raise CommandError(
            EXIT_USAGE,
            f"CR-{request['number']} is for {expected}, but this job's environment is "
            f"{name or 'not set'}. Start the job again with the environment {expected}.",
        )


def require_approval(client: ApiClient, request: Mapping[str, Any]) -> None:
    """The CI system shows a job that succeeds as a deployment, so one that cannot deploy must fail."""
    if request["state"] == "deployed":
        check_still_deployed(client, request)
    elif request["state"] not in DEPLOYABLE_STATES:
        state = request["state"].replace("_", " ")
        is_open = request["state"] in UNFINISHED_STATES
        advice = (
            "Start the job once it is approved." if is_open else "Request it again in Gatehouse."
        )
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} is {state}, so this job cannot deploy it. {advice}",
        )


def check_out_trusted_commit(commit: str, *, accepts_tags: bool) -> None:
    """Anyone who registers a version can name a commit, whose scripts would get this job's credentials."""
    checkout = Checkout()
    if checkout.error:
        raise CommandError(EXIT_USAGE, f"Cannot check out {commit[:12]}: {checkout.error}.")

    def is_trusted() -> bool:
        if not checkout.is_ancestor(commit, commit):  # not the hash of a commit in this clone
            return False
        if not (checkout.git("rev-parse", f"{commit}^{{commit}}") or "").startswith(commit):
            return False  # a branch or tag that is named like a hash
        return checkout.is_ancestor(commit, checkout.commit) or bool(
            accepts_tags and checkout.git("tag", "--contains", commit)
        )

    if not is_trusted() and accepts_tags:
        checkout.git("fetch", "--quiet", "--tags", "origin")
    if not is_trusted():
        refs = "this branch or any tag" if accepts_tags else "this branch"
        raise CommandError(
            EXIT_FAILURE,
            f"Commit {commit[:12]} is not in the history of {refs}, so its scripts were not run. "
            "Start the job on the latest commit, with the full history.",
        )
    if checkout.git("checkout", "--quiet", "--detach", commit) is None:
        raise CommandError(
            EXIT_FAILURE, f"git checkout {commit[:12]} failed. Remove local changes first."
        )
    checkout.git("submodule", "--quiet", "update", "--recursive")


def require_approved_commit(client: ApiClient, request: Mapping[str, Any]) -> None:
    """A triggered job starts on a branch, which may have moved since the approval."""
    if "commit" not in request:  # before 0.6.0
        return
    run = client.get(f"change-requests/{request['number']}/pipeline-run/")
    expected, actual = run["commit"].lower(), Checkout().commit
    if (run["trigger"] or request["commit"]) and actual and not actual.startswith(expected):
        raise CommandError(
            EXIT_FAILURE,
            f"This checkout is at {actual[:12]}, but {request['label']} is for {expected[:12]}. "
            f"Run gatehouse checkout {request['label']} first.",
        )


# ── model_folders.py ──────────────────────────────────────────────────────────────────────────────
# Identifying a local model folder by the digest that the server gives the same files.

_MAX_LISTED_DIFFERENCES = 20
_WHOLE_FOLDER_ADVICE = (
    "verify compares the whole folder, including the paths from register --exclude. To apply those "
    "exclusions, use gatehouse snapshot with --dry-run."
)


def identify_model_folder(
    client: ApiClient, folder: str, environment: Mapping[str, Any], name: str | None
) -> str:
    """Return the digest of the model in the folder.

    Args:
        environment: The API's description of the environment.
        name: The artifact that the folder must be a version of, or None for any.

    Raises:
        CommandError: No registered version has these files.
    """
    try:
        local = hash_folder(folder)
    except CommandError as error:
        raise CommandError(EXIT_USAGE, f"{error.message} {_WHOLE_FOLDER_ADVICE}") from error
    if not local:
        raise CommandError(EXIT_FAILURE, f"{folder} contains no model files.")
    digest = compute_folder_digest(local)
    known = client.get(f"{client.project_path}artifact-versions/", digest=digest)["results"]
    if any(name in (None, version["artifact"]) for version in known):
        return digest
    deployed = [
        client.get(f"model-versions/{entry['model_version']}/")
        for entry in environment.get("verification", ())
        if entry.get("model_version") and name in (None, entry["artifact"])
    ]
    compared = [(compare_model_files(local, row["files"]), row) for row in deployed if row["files"]]
    client.console.result = {
        "digest": digest,
        "environment": environment["name"],
        "approved": False,
    }
    if not compared:
        raise CommandError(EXIT_FAILURE, explain_unknown_folder(client, folder, environment, name))
    differences, closest = min(compared, key=lambda pair: len(pair[0]))
    if not differences:
        return str(closest["digest"])
    client.console.result["differences"] = differences
    for difference in differences[:_MAX_LISTED_DIFFERENCES]:
        client.console.item(difference)
    raise CommandError(
        EXIT_FAILURE,
        f"The files in {folder} differ from {closest['model']} {closest['version']}, which is "
        f"approved for {environment['name']}. Download that version into an empty folder.",
    )


def explain_unknown_folder(
    client: ApiClient, folder: str, environment: Mapping[str, Any], name: str | None
) -> str:
    """A snapshot can find the folder in sync, because it applies the deployed version's exclusions."""
    for row in environment["should_run"]:
        if row["kind"] == "image" or name not in (None, row["artifact"]):
            continue
        version = client.get(f"artifact-versions/{row['artifact_version']}/")
        if patterns := version.get("exclude"):
            return (
                f"The files in {folder} do not have the digest of {version['artifact']} "
                f"{version['version']}, which excludes {', '.join(patterns)}. {_WHOLE_FOLDER_ADVICE}"
            )
    return (
        f"The files in {folder} match no version of {name or 'any artifact'} in this project. A model "
        "from a registry can be verified only if its files were hashed or pinned."
    )


def compare_model_files(local: Mapping[str, Any], approved: list[dict[str, Any]]) -> list[str]:
    """Return one line for each file that differs. KServe does not download empty files from S3."""
    expected = [file for file in approved if file["size"] or file["path"] in local]
    return [f"{change}: {path}" for change, path in compare_files(local, expected)]


# ── reports.py ────────────────────────────────────────────────────────────────────────────────────
# Uploading reports as evidence.

_TEST_SUITES = re.compile(rb"<testsuites?[\s>/]")
MAX_SKIPPED_LINES = 50
MAX_REPORT_FILES = 5000
"""The server's limit for one upload."""


def upload_reports(
    client: ApiClient,
    version: Mapping[str, Any],
    patterns: Sequence[str],
    args: argparse.Namespace,
) -> list[dict[str, Any]]:
    """Upload reports for an artifact version or a release, skipping those that already exist.

    Files from one test run form one report. If a report is rejected, the rest are still uploaded
    before the command fails.
    """
    from hashlib import sha256

    collection = "artifact-versions" if "artifact" in version else "releases"
    endpoint = f"{collection}/{version['id']}/evidence/"
    label = version.get("artifact") or f"Release {version['version']}"
    existing = client.get(endpoint, counts="true")["results"]
    uploaded = []
    files, errors = (
        find_readable_files(patterns) if client.fail_open else (find_report_files(patterns), [])
    )
    # The server never replaces a report whose files belong to the same call.
    sent_with = " ".join(sha256(read_bytes(path)).hexdigest() for path in files)
    groups = list(group_report_files(files))
    if args.replaces and len(groups) > 1:
        raise CommandError(EXIT_USAGE, "--replaces takes one report. Upload the others separately.")
    withdrawn = {row["id"] for report in existing for row in report.get("replaces", ())}
    args.replaces = sorted(set(args.replaces) - withdrawn)  # a retried job repeats the option
    for paths in groups:
        contents = [(get_report_path(path), read_bytes(path)) for path in paths]
        reports = find_identical_reports(existing, contents, args)
        if not reports or confirms_manual_upload(client, reports):
            try:
                report = upload_report(client, endpoint, contents, sent_with, args)
            except CommandError as error:
                if error.status != EXIT_USAGE:  # invalid, or too large for the server or a proxy
                    raise
                is_unknown = list(error.problem.get("errors", ())) == ["kind"]
                hint = " Upload it separately with --report-kind." if is_unknown else ""
                errors.append(f"{', '.join(paths[:3])}: {error.message}{hint}")
                continue
            reports = [report, *report.pop("also", ())]
        uploaded += reports
        for report in reports:
            print_report(client, label, report)
    if errors:
        skip_or_raise(client, endpoint, existing, errors)
    return uploaded


def confirms_manual_upload(client: ApiClient, reports: Sequence[Mapping[str, Any]]) -> bool:
    """A person's copy of a report does not count as CI's."""
    uploaders = {report["added_by"] for report in reports if report.get("manual")}
    if not uploaders:
        return False
    me = client.get("me/")
    return me["kind"] == "service" and me["username"] not in uploaders


def print_report(client: ApiClient, label: str, report: Mapping[str, Any]) -> None:
    """Print the result, and the reports that it replaced."""
    name = f" {report['name']}" if report["name"] else ""
    client.console.info(f"{label}: {report['kind']}{name}: {report['summary']}")
    for replaced in report.get("replaces", ()):
        client.console.item(
            f"Replaces report {replaced['id']} ({replaced['file_name']}): {replaced['summary']}"
        )


def get_report_path(path: str) -> str:
    """Return the path without the working directory, which differs between runners."""
    return path.removeprefix(os.getcwd().rstrip(os.sep) + os.sep)


def skip_or_raise(
    client: ApiClient, endpoint: str, existing: Sequence[dict[str, Any]], errors: Sequence[str]
) -> None:
    """With ``--fail-open``, tell the server that reports are missing, so that approvers see it."""
    if not client.fail_open:
        raise CommandError(EXIT_USAGE, " ".join(errors))
    lines = [sanitize_log_line(error)[:300] for error in errors[:MAX_SKIPPED_LINES]]
    for line in lines:
        client.console.warn(f"Skipped because of --fail-open: {line}")
    content = "\n".join(["Skipped reports", *lines]).encode(errors="replace")
    args = argparse.Namespace(report_name="", report_kind="skipped_reports", replaces=[])
    files = [("skipped-reports.txt", content)]
    if not find_identical_reports(existing, files, args):
        upload_report(client, endpoint, files, "", args)


def find_readable_files(patterns: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the files of the usable patterns, and an error message for each other pattern."""
    files, errors = [], []
    for pattern in patterns:
        try:
            matches = find_report_files([pattern])
            for path in matches:
                read_bytes(path, 1)
        except CommandError as error:
            errors.append(error.message)
        else:
            files += matches
    return list(dict.fromkeys(files)), errors


def find_report_files(patterns: Sequence[str]) -> list[str]:
    """Return the matching files, unless they are more than the server accepts."""
    files = expand_file_patterns(patterns)
    if len(files) > MAX_REPORT_FILES:
        raise CommandError(
            EXIT_USAGE,
            f"{len(files):,} files match, but the limit is {MAX_REPORT_FILES:,}. Narrow the pattern, "
            "or upload them in several calls, each with its own --report-name.",
        )
    return files


def group_report_files(paths: Iterable[str]) -> Iterator[list[str]]:
    """Yield the files of each report. JUnit files are grouped, as tools write one per class."""
    suites = []
    for path in paths:
        if path.lower().endswith(".xml") and _TEST_SUITES.search(read_bytes(path, 4096)):
            suites.append(path)
        else:
            yield [path]
    if suites:
        yield suites


def find_identical_reports(
    existing: Sequence[dict[str, Any]], files: Sequence[tuple[str, bytes]], args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Return the existing report of each kind with identical content, unless an upload would matter.

    A re-upload would invalidate approvals. But two checks can write the same bytes, and then the file
    may be the rerun of a third report.
    """
    from hashlib import sha256

    digests = sorted(sha256(content).hexdigest() for _, content in files)
    identical = [
        report
        for report in reversed(existing)
        if (sorted(file["sha256"] for file in report["files"]) or [report["sha256"]]) == digests
        and args.report_name in ("", report["name"])
        and args.report_kind in ("", report["kind"])
    ]
    by_kind = {report["kind"]: report for report in identical}
    path = files[0][0]
    has_moved = not args.report_name and all(
        report.get("path", "") not in ("", path) for report in identical
    )
    may_be_rerun = has_moved and any(
        report["kind"] in by_kind and (report["outcome"] != "pass" or report["path"] == path)
        for report in existing
    )
    return [] if may_be_rerun or args.replaces else list(by_kind.values())


def upload_report(
    client: ApiClient,
    endpoint: str,
    files: Sequence[tuple[str, bytes]],
    sent_with: str,
    args: argparse.Namespace,
) -> dict[str, Any]:
    """Upload the files as one report."""
    parts = [("name", args.report_name), ("kind", args.report_kind)]
    paths = [sanitize_log_line(path)[-500:] for path, _ in files]
    parts += [("sent_with", sent_with), ("path", paths[0])]
    parts += [("replaces", number) for number in args.replaces]
    if len({os.path.dirname(path) for path in paths}) > 1:
        parts += [("paths", path) for path in paths]
    run_number = ("run_number", find_run_number(" ".join(paths)))
    try:
        return post_report(client, endpoint, [*parts, run_number], files)
    except CommandError as error:
        if "run_number" not in error.problem.get("errors", ()):  # unknown up to Gatehouse 0.6.0
            raise
    return post_report(client, endpoint, parts, files)


def post_report(
    client: ApiClient,
    endpoint: str,
    parts: Sequence[tuple[str, Any]],
    files: Sequence[tuple[str, bytes]],
) -> dict[str, Any]:
    """Send the fields that have a value and the files as a multipart form."""
    boundary = os.urandom(16).hex()
    body = b"".join(
        f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'.encode()
        for name, value in parts
        if value
    )
    for path, content in files:
        name = re.sub(r'["\\\r\n]', "_", path)
        head = f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\n'
        body += head.encode() + content + b"\r\n"
    body += f"--{boundary}--\r\n".encode()
    kind = f"multipart/form-data; boundary={boundary}"
    return dict(client.request("POST", endpoint, body=body, content_type=kind).json())


# ── verdicts.py ───────────────────────────────────────────────────────────────────────────────────
# Waiting for the verdict or clearance of a change request.

LONG_POLL_SECONDS = 55
"""How long the server is asked to hold a poll. nginx and AWS load balancers allow 60 seconds."""
SHORTENED_POLLS = 20
"""Polls with a shorter hold after one was cut. The cause may have been a crash, not a proxy's limit."""
MAX_JITTER_SECONDS = 0.5
"""Added to Retry-After at random, so that pipelines that start together drift apart."""
GATE_RECHECK_SECONDS = 60.0
"""Seconds between two calls to the gate while the verdict does not change."""
SHORT_GATE_RECHECK_SECONDS = 3.0
"""The same, if the verdict does not show what the gate is waiting for."""
LONG_GATE_RECHECK_SECONDS = 900.0
"""The same, before the approval. The run has no place in the queue to keep yet."""


EXPLAINED_STATES = ("blocked", "awaiting_approval", "scheduled")


class VerdictPoller:
    """Keeps the latest verdict of a change request."""

    def __init__(self, client: ApiClient, number: int) -> None:
        self.client = client
        self.path = f"change-requests/{number}/verdict/"
        self.verdict: dict[str, Any] = {}
        self.etag = ""
        self._short_hold = 0
        self._short_polls_left = 0

    def wait_for_change(self, until: float) -> bool:
        """Poll at least once, and return whether the verdict changed before the monotonic time."""
        while True:
            response = self._poll(until)
            if response.status != 304 and response.json() != self.verdict:
                self.verdict, self.etag = response.json(), response.headers.get("etag", "")
                return True
            if (remaining := until - time.monotonic()) <= 0:
                return False
            if pause := parse_retry_after(response.headers.get("retry-after")):
                pause += MAX_JITTER_SECONDS * os.urandom(1)[0] / 255
            # The server does not hold requests for a final verdict.
            self.client.pause(remaining if self.verdict["done"] else min(pause, remaining))

    def _poll(self, until: float) -> HttpResponse:
        """Request the verdict, and repeat the request with a shorter hold if a proxy cuts it."""
        while True:
            limit = self._short_hold if self._short_polls_left > 0 else LONG_POLL_SECONDS
            hold = min(limit, math.ceil(max(until - time.monotonic(), 0))) if self.verdict else 0
            path = with_query(self.path, {"wait": str(hold)})
            self._short_polls_left -= 1
            try:
                return self.client.request("GET", path, etag=self.etag, hold=hold)
            except PollCutError as cut:
                # A limit of 30 seconds gives 25. Halving covers a proxy that tries several servers.
                self._short_hold = max(1, int(min(cut.seconds * 5 / 6, hold / 2)))
                self._short_polls_left = SHORTENED_POLLS


def wait_for_verdict(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit code. Each reason is printed once."""
    if client.fail_open:
        request = client.get(f"change-requests/{number}/")
        name = request["environment"]
        client.check_fail_open(request, name)
        client.check_fail_open(
            client.get(f"projects/{request['project']}/environments/{name}/"), name
        )
    if args.wait_for == "clearance":
        return wait_for_clearance(client, number, args)
    deadline = time.monotonic() + args.timeout
    poller = VerdictPoller(client, number)
    printed: set[str] = set()
    while True:
        client.retry(deadline, poller.wait_for_change, deadline)
        printed = print_verdict(client.console, poller.verdict, printed)
        client.console.result.update(poller.verdict)
        status = get_exit_code(poller.verdict, args)
        if args.wait_for == poller.verdict["state"] == "queued":
            announce_run(client, number)
        if status != EXIT_PENDING or time.monotonic() >= deadline:
            return status


def announce_run(client: ApiClient, number: int) -> None:
    """Keep Gatehouse from starting another run. Older servers and read-only tokens refuse this."""
    from contextlib import suppress

    with suppress(CommandError):
        client.request("POST", f"change-requests/{number}/pipeline-run/waiting/")


def wait_for_clearance(
    client: ApiClient,
    number: int,
    args: argparse.Namespace,
    check: Callable[[], object] = lambda: None,
) -> int:
    """Wait until the environment's gate clears this run, which uses up the approval.

    A call to the gate costs the server far more than a verdict, so this waits for the verdict to
    change between calls. ``check`` runs before each call, and can raise to leave the approval unused.
    """
    deadline = time.monotonic() + args.timeout
    gate, body = client.retry(deadline, build_gate_call, client, number, args)
    poller = VerdictPoller(client, number)
    summary, next_call = "", 0.0
    printed: set[str] = set()

    def call_gate() -> tuple[Any, bool]:
        check()
        return client.post(gate, body), poller.wait_for_change(0)

    while True:
        client.retry(deadline, poller.wait_for_change, min(next_call, deadline))
        response, changed_during_call = client.retry(deadline, call_gate)
        verdict = poller.verdict
        client.console.result.update(verdict, clearance=response["decision"], run=body["run"])
        # The verdict explains these states in more detail than the gate's summary.
        if response["decision"] == "pending" and verdict["state"] in EXPLAINED_STATES:
            printed = print_verdict(client.console, verdict, printed)
        elif response["summary"] != summary:
            summary = response["summary"]
            client.console.info(summary)
        if response["decision"] == "approved":
            return EXIT_SUCCESS
        if response["decision"] != "pending" or get_exit_code(verdict, args) == EXIT_FAILURE:
            print_verdict(client.console, verdict, printed)
            return EXIT_FAILURE
        if time.monotonic() >= deadline:
            return EXIT_PENDING
        next_call = 0.0 if changed_during_call else time.monotonic() + get_gate_interval(verdict)


def build_gate_call(
    client: ApiClient, number: int, args: argparse.Namespace
) -> tuple[str, dict[str, Any]]:
    """Return the path and body with which this run calls the gate."""
    request = client.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    is_reused = is_built_by_earlier_runs(client, request["release"])
    source = {} if is_reused else get_checked_out_commit()
    body: dict[str, Any] = {"run": get_run_id(args), "change_request": f"CR-{number}", **source}
    if getattr(args, "no_downgrade", False):
        body["no_downgrade"] = True
    return gate, body


def get_gate_interval(verdict: Mapping[str, Any]) -> float:
    """Return the seconds until the next call to the gate, unless the verdict changes earlier."""
    if verdict.get("may_deploy") or verdict["done"]:
        return SHORT_GATE_RECHECK_SECONDS
    if verdict["state"] == "awaiting_approval":
        return LONG_GATE_RECHECK_SECONDS
    return GATE_RECHECK_SECONDS


def is_built_by_earlier_runs(client: ApiClient, release: Mapping[str, Any]) -> bool:
    """Return whether this job's tag or commit names the release, and all its artifacts are reused.

    The job then belongs to the release, although no artifact has its commit.
    """
    if release["version"] != get_build_version():
        return False
    items = client.get(f"releases/{release['id']}/")["items"]
    return all(item["version"] != release["version"] for item in items)


def print_verdict(console: Console, verdict: Mapping[str, Any], printed: set[str]) -> set[str]:
    """Print the parts of a verdict that are new, and return all of its lines."""
    if verdict["state"] not in printed:
        console.info(describe_decision(verdict))
    primary = [reason for reason in verdict.get("reason_details", ()) if reason["is_primary"]]
    lines = format_reasons(primary) or verdict["reasons"]
    for line in lines:
        if line not in printed:
            console.item(line)
    return {str(verdict["state"]), *lines}


def describe_decision(verdict: Mapping[str, Any]) -> str:
    decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
    if state == "scheduled":
        return "approved, but cannot start yet"
    decision = "report-only" if verdict.get("report_only") else decision
    return decision if decision == state else f"{decision} ({state})"


def format_reasons(reasons: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return each message with its next step, then a link to the reference for the first."""
    lines = []
    for reason in reasons:
        message, step = reason["message"], reason["next_step"]
        if reason["effect"] == "approval" and reason["code"] != "missing_approvals":
            message, step = f"Needs approval: {message}", ""  # the missing approvals have the step
        elif reason["who"]:
            step = f"Next step for {reason['who']}: {step}"
        message += "." if step and message[-1:] not in ".!?\u201d" else ""
        lines.append(" ".join(filter(None, [message, step, *reason["urls"]])))
    return lines + [f"Help: {reason['help_url']}" for reason in reasons[:1] if reason["who"]]


def get_exit_code(verdict: Mapping[str, Any], args: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    is_queued = verdict["state"] in ("queued", "deploying", "verifying")
    is_enough = (
        args.wait_for == "approved"
        or (args.wait_for == "queued" and is_queued)
        or verdict.get("report_only")
    )
    if decision == "deployed" or (decision == "approved" and is_enough):
        return EXIT_SUCCESS
    if verdict["done"]:
        return EXIT_FAILURE
    return EXIT_FAILURE if decision == "blocked" and not args.through_blocks else EXIT_PENDING


def report_current_verdict(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Print the current verdict. Succeeds unless the request has already failed."""
    verdict = client.get(f"change-requests/{number}/verdict/")
    client.console.result.update(verdict)
    print_verdict(client.console, verdict, set())
    return EXIT_FAILURE if get_exit_code(verdict, args) == EXIT_FAILURE else EXIT_SUCCESS


# ── detach.py ─────────────────────────────────────────────────────────────────────────────────────
# ``--detach``: end the run after its request, and leave the deployments to Gatehouse.

MAX_CHECKING_SECONDS = 120.0


def request_and_detach(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    """Request the release, and fail if a gate stops it here or after an automatic promotion."""
    path = list_promotion_path(client, args.environment)
    while True:  # a rerun continues after the environments that have the release
        current = client.get(f"{client.project_path}environments/{path.pop(0)['name']}/")
        if (
            path
            and current["report_only"]
            and current["release"] == args.release_version
            and not args.redeploy
        ):
            client.console.info(f"{current['release']} is already deployed to {current['name']}.")
            continue
        args.environment = current["name"]
        number = submit_change_request(client, release, args)
        export_change_request(client, number, args)
        if wait_until_checked(client, number, args) != "deployed" or not path:
            break
    if report_current_verdict(client, number, args) != EXIT_SUCCESS:
        return EXIT_FAILURE
    if client.console.result["done"]:
        return EXIT_SUCCESS
    client.console.info(describe_start(client, number, args.environment))
    return check_later_environments(client, release, path, args)


def check_later_environments(
    client: ApiClient, release: int | str, path: list[Any], args: argparse.Namespace
) -> int:
    """A missing report fails the run too, unless ``--through-blocks`` says that it can still arrive."""
    codes = {"gate_failed"} if args.through_blocks else {"gate_failed", "gate_inconclusive"}
    for environment in path:
        if not environment["report_only"] and (
            failures := find_failed_gates(client, release, environment["name"], codes)
        ):
            client.console.info(f"The request for {environment['name']} will be blocked:")
            for line in format_reasons(failures):
                client.console.item(line)
            return EXIT_FAILURE
        client.console.info(f"After that, Gatehouse requests {environment['name']}.")
    return EXIT_SUCCESS


def list_promotion_path(client: ApiClient, first: str) -> list[Any]:
    """Return the environment, and those that a release then reaches by automatic promotion."""
    path = [client.get(f"{client.project_path}environments/{first}/")]
    rows = [
        row
        for row in client.paginate(f"{client.project_path}environments/")
        if not row["retired_at"]
    ]
    later = sorted(
        (row for row in rows if row["position"] > path[0]["position"]),
        key=lambda row: row["position"],
    )
    for row in (*path, *later):  # during an outage, the run would deploy to all of them
        client.check_fail_open(row, row["name"])
    for row in later:
        if not row["auto_promote"]:
            client.console.warn(
                f"{row['name']} has no automatic promotion, so someone must request it."
            )
            break
        path.append(row)
    return path


def wait_until_checked(client: ApiClient, number: int, args: argparse.Namespace) -> str:
    """Return the request's state once its gates are evaluated."""
    poller = VerdictPoller(client, number)
    deadline = time.monotonic() + min(args.timeout, MAX_CHECKING_SECONDS)
    while client.retry(deadline, poller.wait_for_change, deadline):
        if poller.verdict["state"] not in ("submitted", "checking"):
            break
    return str(poller.verdict["state"])


def describe_start(client: ApiClient, number: int, environment: str) -> str:
    target = client.get(f"{client.project_path}environments/{environment}/target/")
    if target.get("trigger"):
        action = f"Gatehouse starts the deployment job for {environment}"
    elif target["executor"] in ("pipeline", "manual"):
        action = f"someone must start the deployment, because {environment} has no trigger"
    else:
        action = f"Gatehouse deploys to {environment}"
    return f"This run does not wait. Once CR-{number} is cleared, {action}."


def find_failed_gates(
    client: ApiClient, release: int | str, environment: str, codes: set[str]
) -> list[Any]:
    body = {"release": release, "environment": environment}
    reasons = client.post(f"{client.project_path}check/", body).get("reasons", ())
    return [reason for reason in reasons if reason["code"] in codes]


# ── request_commands.py ───────────────────────────────────────────────────────────────────────────
# The subcommands for change requests. Each docstring is also the help text of its command.

ROLLBACK_WARNINGS = ("skipped_versions", "partial_rollback", "uncertain_state")


def handle_request(client: ApiClient, args: argparse.Namespace) -> int:
    """Submit a change request to deploy a release to an environment."""
    args.release_version = resolve_version(args)
    return request_release(client, identify_release(client, args.release_version), args)


def request_release(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    if args.no_downgrade and args.wait and args.wait_for in ("approved", "clearance"):
        raise CommandError(
            EXIT_USAGE,
            f"--no-downgrade cannot be used with --for {args.wait_for}, because a skipped build "
            "also exits with 0. Use --for queued, then gatehouse deploy --no-downgrade.",
        )
    if args.detach:
        return skip_if_outdated(client, args, lambda: request_and_detach(client, release, args))
    return skip_if_outdated(
        client,
        args,
        lambda: track_change_request(client, submit_change_request(client, release, args), args),
    )


def handle_rollback(client: ApiClient, args: argparse.Namespace) -> int:
    """Request a rollback to the last good state, or to the named one."""
    if args.version and args.version != os.environ.get("GATEHOUSE_VERSION"):
        raise CommandError(
            EXIT_USAGE,
            "To roll back to a given version, use --to.",
        )
    path = f"{client.project_path}environments/{args.environment}/rollback/"
    body = {"reason": args.reason}
    if args.to:
        body["to"] = args.to
    if args.everywhere:
        body["everywhere"] = True
    try:
        created = client.post(path, body)
    except CommandError as error:
        if "change_request" not in error.problem:
            raise
        created = client.get(f"change-requests/{error.problem['change_request']}/")
        if created["kind"] != "rollback":
            raise
    print_rollback(client, created, args)
    if not args.to:
        warn_about_manual_fixes(client, args.environment)
    return track_rollbacks(client, created, args)


def track_rollbacks(client: ApiClient, created: dict[str, Any], args: argparse.Namespace) -> int:
    """Return the worst status, and end with the other environments that are still pending."""
    others = created.get("elsewhere", [])
    statuses = [track_other_rollback(client, row, args) for row in others]
    pending = [row for row, status in zip(others, statuses) if status == EXIT_PENDING]
    if args.everywhere:
        client.console.result["elsewhere"] = created["elsewhere"]
    statuses.append(track_change_request(client, int(created["number"]), args))
    for row in pending:
        client.console.warn(
            f"{row['environment']} is not rolled back yet. To follow it, run gatehouse wait "
            f"CR-{row['change_request']}."
        )
    return EXIT_FAILURE if EXIT_FAILURE in statuses else max(statuses)


def track_other_rollback(
    client: ApiClient, result: dict[str, Any], args: argparse.Namespace
) -> int:
    name, number = result["environment"], result["change_request"]
    if number is None:
        client.console.warn(f"{name} was not rolled back. {result['error']}")
        return EXIT_FAILURE
    rollback = client.get(f"change-requests/{number}/")
    version = rollback["release"]["version"]
    client.console.info(f"CR-{number} requests the rollback of {name} to {version}.")
    print_warnings(client, rollback)
    # A clearance is for the job of one environment.
    is_waiting = args.wait and args.wait_for not in ("clearance", "queued")
    return (wait_for_verdict if is_waiting else report_current_verdict)(client, number, args)


def print_rollback(client: ApiClient, created: dict[str, Any], args: argparse.Namespace) -> None:
    items = client.get(f"releases/{created['release']['id']}/")["items"]
    versions = ", ".join(f"{item['artifact']} {item['version']}" for item in items)
    client.console.info(f"Rollback to {versions}.")
    if not args.everywhere:
        warn_about_other_environments(client, args.environment, items)
    if created.get("immediate") and created["state"] != "blocked":
        client.console.item("Your team is notified, and another person reviews it afterward.")
    for risk in created["risks"]:
        if risk["code"] == "skipped_versions" and not args.to:
            client.console.item(
                f"{risk['message']} The later states have quarantined content or a deleted model, "
                "or were rolled back."
            )
        elif risk["code"] in ROLLBACK_WARNINGS and risk["severity"] == "warning":
            client.console.item(risk["message"])
    for warning in created.get("warnings", ()):
        client.console.warn(warning)
    print_warnings(client, created)


def warn_about_other_environments(
    client: ApiClient, name: str, restored: list[dict[str, Any]]
) -> None:
    """Name the other production environments that have content which this rollback replaces."""
    path = f"{client.project_path}environments/"
    rows = client.paginate(path)
    production = [
        row["name"] for row in rows if row["tier"] == "production" and not row["retired_at"]
    ]
    if name not in production or len(production) == 1:
        return
    deployed = {other: client.get(f"{path}{other}/")["should_run"] for other in production}
    digests = {item["artifact"]: item["digest"] for item in restored}
    replaced = set()
    for item in deployed.pop(name):
        if digests.get(item["artifact"], item["digest"]) != item["digest"]:
            replaced.add(item["digest"])
    for other, items in deployed.items():
        if any(item["digest"] in replaced for item in items):
            client.console.warn(
                f"{other} has the same content. To roll it back too, repeat this with --everywhere."
            )


def track_change_request(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Export the change request, then wait for it or report its status."""
    export_change_request(client, number, args)
    if args.hold:
        register_approval_job(client, number, args)
    return (
        wait_for_verdict(client, number, args)
        if args.wait
        else report_current_verdict(client, number, args)
    )


def handle_wait(client: ApiClient, args: argparse.Namespace) -> int:
    """Wait for the verdict on a change request."""
    reference = args.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    number = (
        parse_request_number(reference)
        if reference
        else find_request(client, resolve_version(args))
    )
    export_change_request(client, number, args)
    return wait_for_verdict(client, number, args)


def handle_finish(client: ApiClient, args: argparse.Namespace) -> int:
    """Report the result of the deployment that this run was cleared for."""
    body = {"run": get_run_id(args), "result": args.result, "comment": args.comment}
    if args.result == "failed" and not args.comment:
        body["comment"] = f"See {expand_variables(detect_ci().build_url) or 'the pipeline log'}."
    deployment = client.post(
        f"{client.project_path}environments/{args.environment}/gate/result/", body
    )
    client.console.result = deployment
    client.console.info(f"CR-{deployment['change_request']}: the deployment {deployment['state']}.")
    return EXIT_SUCCESS


def handle_stop(client: ApiClient, args: argparse.Namespace) -> int:
    """Stop a running deployment, and restore the previous state."""
    number = parse_request_number(args.change_request)
    body = {"reason": args.reason, "lost": args.lost}
    stopped = client.console.result = client.post(f"change-requests/{number}/stop/", body)
    is_running = stopped["state"] in ("deploying", "verifying")
    client.console.info(f"CR-{number} {'is being stopped' if is_running else 'has ended'}.")
    for message in stopped["stop"]["messages"]:
        client.console.item(message)
    for warning in stopped["stop"].get("warnings", ()):
        client.console.warn(warning)
    if rollback := stopped["stop"]["rollback"]:
        print_warnings(client, client.get(f"change-requests/{rollback}/"))
    return EXIT_FAILURE if stopped["stop"]["rollback_error"] else EXIT_SUCCESS


def handle_unpin(client: ApiClient, args: argparse.Namespace) -> int:
    """Let promotions resume after a rollback."""
    path = f"{client.project_path}environments/{args.environment}/unpin/"
    client.request("POST", path, body=json.dumps({"reason": args.reason}).encode(), is_empty=True)
    client.console.info(f"{args.environment} was unpinned.")
    return EXIT_SUCCESS


def handle_withdraw(client: ApiClient, args: argparse.Namespace) -> int:
    """Withdraw a change request that has not started deploying."""
    number = parse_request_number(args.change_request)
    body = {"comment": args.comment} if args.comment else {}
    client.console.result = client.post(f"change-requests/{number}/withdraw/", body)
    client.console.info(f"CR-{number} was withdrawn.")
    return EXIT_SUCCESS


# ── vouchers.py ───────────────────────────────────────────────────────────────────────────────────
# Vouching for a model version that the caller has produced: ``register --model``.


def vouch_for_model(client: ApiClient, args: argparse.Namespace) -> dict[str, Any]:
    """Return the voucher. It does not wait for the model's files, because the run may still be open."""
    if args.exclude:
        raise CommandError(EXIT_USAGE, "--exclude does not apply to a model in a registry.")
    name, number = args.model
    body: dict[str, Any] = {"digest": hash_own_model(args.references)} if args.references else {}
    status = wait_for_import(client, name, number, args, needs_files=False)
    path = f"model-versions/{status['model_version']}/vouchers/"
    try:
        current = client.get(path)
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        message = "This Gatehouse server does not support register --model. Upgrade the server."
        raise CommandError(EXIT_UNKNOWN, message) from error
    if client.get("me/")["kind"] != "person":
        body["source"] = describe_training_job(
            client, current["artifact"], current["authors_since"]
        )
    voucher = dict(client.post(path, body))
    client.console.info(f"Vouched for {name} {number} as {voucher['vouched_by']}.")
    if voucher["problem"]:
        client.console.warn(
            f"Its authors are unknown, so two people review it. {voucher['problem']}"
        )
    if args.report:
        item = import_model(client, name, number, args)
        voucher["evidence"] = upload_reports(client, item, args.report, args)
    return voucher


def hash_own_model(paths: list[str]) -> str:
    """Return the digest of the one folder among the paths."""
    if len(paths) > 1 or not os.path.isdir(paths[0]):
        raise CommandError(
            EXIT_USAGE,
            f"--model takes only the folder with the model's files, not {' '.join(paths)}. "
            "Register other artifacts separately.",
        )
    if not (files := hash_folder(paths[0])):
        raise CommandError(EXIT_USAGE, f"{paths[0]} contains no model files.")
    return compute_folder_digest(files)


def describe_training_job(client: ApiClient, artifact: str, since: str) -> dict[str, Any]:
    """Return who started the job, and who wrote its commit and all commits after ``since``."""
    checkout = Checkout()
    source: dict[str, Any] = {
        "build_url": expand_variables(detect_ci().build_url),
        "starters": list_job_starters(),
    }
    if checkout.error:
        client.console.warn(f"Cannot determine the commit authors: {checkout.error}.")
        return source
    project = client.get(client.project_path)
    # The default paths describe the service, and may not include the training code.
    paths = project.get("source_paths", {}).get(artifact, [])
    if checkout.find_missing_paths(paths):
        paths = []
    if not checkout.is_ancestor(since, checkout.commit):
        since = NO_BASE_COMMIT
    source["truncated"] = checkout.is_truncated(since)
    earlier = []
    if since == NO_BASE_COMMIT:
        earlier = list_people(checkout.list_commits(since, paths))
        since = checkout.find_starting_commit(project["created_at"]) or since
    latest = checkout.list_commits(NO_BASE_COMMIT, paths, "--max-count=1")
    authors = list_people([*latest, *checkout.list_commits(since, paths)])
    earlier = [person for person in earlier if person not in authors]
    source |= {
        "commit": checkout.commit,
        "repository": checkout.get_repository_url(),
        "tag_object": checkout.read_job_tag(),
        "authors": authors,
        "earlier_authors": earlier[: max(0, MAX_AUTHORS - len(authors))],
    }
    return {name: value for name, value in source.items() if value}


# ── commands.py ───────────────────────────────────────────────────────────────────────────────────
# The subcommands. Each docstring is also the help text of its command.


def handle_register(client: ApiClient, args: argparse.Namespace) -> int:
    """Register an artifact by its digest or tag, or vouch for a model in a registry."""
    if args.model:
        client.console.result = vouch_for_model(client, args)
        return EXIT_SUCCESS
    if args.model_config and args.kind != "prompt":
        raise CommandError(EXIT_USAGE, "--model-config requires --kind prompt.")
    described = []
    for reference in args.references:
        descriptions = describe_artifacts(reference, args, client.console)
        if args.report:
            require_single_artifact(descriptions, "--report")
        described += [(reference, description) for description in descriptions]
    names = {description["artifact"] for _, description in described}
    if len(names) < len(described) or (args.uri and len(described) > 1):
        raise CommandError(
            EXIT_USAGE,
            f"{', '.join(args.references)} would share an artifact name or --uri. Remove the "
            "outdated files, or register each separately.",
        )
    for reference, description in described:
        set_artifact_uri(client, description, reference, args)
    items = [register_artifact(client, description, args) for _, description in described]
    client.console.result = items[0] if len(items) == 1 else {"artifact_versions": items}
    for item in items if args.report else ():
        item["evidence"] = upload_reports(client, item, args.report, args)
    return EXIT_SUCCESS


def handle_report(client: ApiClient, args: argparse.Namespace) -> int:
    """Upload reports for a registered artifact: tests, coverage, scans or metrics."""
    version = resolve_version(args)
    if args.to_release and args.artifact:
        raise CommandError(EXIT_USAGE, "Use either --release or --artifact.")
    names = [resolve_model_name(client, args.artifact, version, args)] if args.artifact else []
    if args.to_release:
        newest = get_current_build(client, version).get("newest_release")
        items = [get_release(client, newest or get_exact_label(version))]
    else:
        by_name = list_current_artifacts(client, version, expand_variables(detect_ci().build_url))
        items = select_artifacts(by_name, version, names)
    if len(items) > 1:
        choices = ", ".join(item["artifact"] for item in items)
        raise CommandError(
            EXIT_USAGE,
            f"Version {version} has several artifacts: {choices}. Select one with --artifact.",
        )
    client.console.result["evidence"] = upload_reports(client, items[0], args.files, args)
    return EXIT_SUCCESS


def handle_release(client: ApiClient, args: argparse.Namespace) -> int:
    """Create a release from the artifacts registered with this version."""
    notes = read_text(args.notes_file) if args.notes_file else ""
    items = [import_model(client, name, number, args) for name, number in args.model]
    version = ""
    if len(items) != 1 or args.version or args.artifact or args.reuse or args.expect:
        version = resolve_version(args)
        args.artifact = [resolve_model_name(client, name, version, args) for name in args.artifact]
        args.expect = resolve_names(client, args.expect, args)
        args.reuse = resolve_names(client, args.reuse, args)
        args.reuse += [f"{item['artifact']}={item['version']}" for item in items]
        items = select_release_items(client, version, args)
    client.console.result = create_release(client, version, items, notes)
    return EXIT_SUCCESS


def group_reports(client: ApiClient, args: argparse.Namespace) -> list[dict[Any, list[str]]]:
    """Return the reports of each --artifact and of each --model."""
    groups: dict[str, dict[Any, list[str]]] = {"--artifact": {}, "--model": {}}
    owner, previous = "", ""
    reports: list[str] = []
    for flag, value in args.ordered_options or ():
        if flag != "--report":
            own = groups[flag].setdefault(value, [])
            # Pipelines rely on "--artifact A --model M --report F" attaching F to A.
            if (owner, flag) != ("--artifact", "--model"):
                owner, reports = flag, own
            previous = flag
            continue
        if not owner:
            raise CommandError(
                EXIT_USAGE, "--report must follow the --artifact or --model that it belongs to."
            )
        if owner != previous:
            client.console.warn(
                f"{value} is attached to the preceding --artifact. If it is about the model, put "
                "--model and its reports first."
            )
        reports.append(value)
    return list(groups.values())


def handle_ship(client: ApiClient, args: argparse.Namespace) -> int:
    """Run register, report, release and request in one command."""
    reports_by_artifact, reports_by_model = group_reports(client, args)
    if not (reports_by_artifact or reports_by_model or args.reuse):
        raise CommandError(
            EXIT_USAGE,
            "No artifact specified. Use --artifact IMAGE@sha256:… for each artifact, or --model NAME/N.",
        )
    items = []
    for (name, number), reports in reports_by_model.items():
        items.append(import_model(client, name, number, args))
        if reports:
            upload_reports(client, items[-1], reports, args)
    for reference, reports in reports_by_artifact.items():
        descriptions = describe_artifacts(reference, args, client.console)
        if reports:
            require_single_artifact(descriptions, "--report")
        items += [register_artifact(client, description, args) for description in descriptions]
        if reports:
            upload_reports(client, items[-1], reports, args)
    args.reuse = resolve_names(client, args.reuse, args)
    args.release_version = resolve_version(args) if reports_by_artifact else args.version
    items = complete_release_items(client, items, args)
    version = args.release_version if is_single_model(items) else resolve_version(args)
    release = create_release(client, version, items, "")
    args.release_version = release["version"]
    return request_release(client, release["id"], args)


def handle_check(client: ApiClient, args: argparse.Namespace) -> int:
    """Check whether a release would pass the gates, and list freezes and locks; nothing is created."""
    models = [import_model(client, name, number, args)["id"] for name, number in args.model]
    body: dict[str, Any] = {"environment": args.environment}
    if models:
        body["artifact_versions"] = models
    else:
        body["release"] = identify_release(client, resolve_version(args))
    try:
        result = client.post(f"{client.project_path}check/", body)
    except CommandError as error:
        if error.status != EXIT_FORBIDDEN or error.problem.get("status") != 404:
            raise
        client.get(client.project_path)  # raises if the 404 was for the project
        raise CommandError(
            EXIT_UNKNOWN,
            "This Gatehouse server does not support the check command. Upgrade the server.",
        ) from error
    client.console.result = result
    client.console.info("Dry run passed." if result["would_pass"] else "Dry run failed.")
    reasons = result.get("reasons")
    for gate in result.get("gates", ()):
        if gate.get("applicable") is False:
            client.console.item(f"{gate['name']}: Not applicable. {gate['detail']}")
        elif gate["outcome"] == "warn" or not (reasons or gate["outcome"] in ("pass", "waived")):
            client.console.item(f"{gate['name']}: {gate['detail']} {gate.get('satisfied_by', '')}")
    for line in format_check_reasons(reasons) if reasons else format_older_check(result):
        client.console.item(line)
    return EXIT_SUCCESS if result["would_pass"] is True else EXIT_FAILURE


def format_check_reasons(reasons: list[dict[str, Any]]) -> list[str]:
    stops, risks = [], []
    for reason in reasons:
        labels = {"block": reason["params"].get("gate"), "wait": "Cannot start now", "approval": ""}
        if reason["effect"] in labels:
            parts = filter(None, (labels[reason["effect"]], reason["message"]))
            stops.append({**reason, "message": ": ".join(parts)})
        elif reason["effect"] == "risk" and reason["code"] != "gate_warning":
            risks.append(f"Risk: {reason['message']}")
    return risks + format_reasons(stops)


def format_older_check(result: dict[str, Any]) -> list[str]:
    """Servers before 0.6.0 return no reasons."""
    lines = [f"Cannot start now: {text}" for text in result.get("may_begin", {}).get("reasons", ())]
    for rule in result.get("rules", ()):
        approvers = ", ".join(approver["name"] for approver in rule.get("eligible", ())) or "none"
        title = rule.get("title") or rule["name"]
        lines.append(f"{title}: needs {rule['required']}; eligible approvers: {approvers}.")
    return lines


def get_reference_digest(client: ApiClient, args: argparse.Namespace) -> str:
    """Return the digest of the one image or file to verify."""
    # An image has a colon in its last part, before the tag or in the digest.
    if not os.path.exists(args.reference) and ":" not in os.path.basename(args.reference):
        raise CommandError(
            EXIT_USAGE,
            f"The folder or file {args.reference} does not exist. Check the path. To verify an "
            "image, use IMAGE@sha256:….",
        )
    descriptions = describe_artifacts(args.reference, args, client.console)
    require_single_artifact(descriptions, "verify")
    if "definition" in descriptions[0]:
        raise CommandError(EXIT_USAGE, "verify does not support prompts or hosted models.")
    if "digest" not in descriptions[0]:
        raise CommandError(
            EXIT_USAGE,
            f"{args.reference} has no digest, and a tag can move. Use IMAGE@sha256:… to verify it.",
        )
    return str(descriptions[0]["digest"])


def handle_verify(client: ApiClient, args: argparse.Namespace) -> int:
    """Check whether an image, file or model folder is currently approved for an environment."""
    environment, is_folder = args.environment, os.path.isdir(args.reference)
    digest = "" if is_folder else get_reference_digest(client, args)
    current = client.get(f"{client.project_path}environments/{environment}/")
    if is_folder:
        name = resolve_model_name(client, args.name, "", args) if args.name else None
        digest = identify_model_folder(client, args.reference, current, name)
    client.console.result = {"digest": digest, "environment": environment, "approved": False}
    versions = client.get(f"{client.project_path}artifact-versions/", digest=digest)["results"]
    if not versions:
        raise CommandError(EXIT_FAILURE, f"{digest} is not registered in this project.")
    if any(version["barred"] for version in versions):
        raise CommandError(
            EXIT_FAILURE, f"{digest} is quarantined. See {client.url}/bars/ for the reason."
        )
    approved = (item for item in current["should_run"] if not item.get("report_only"))
    number = next((item["change_request"] for item in approved if item["digest"] == digest), None)
    reasons = []
    if number is None:
        number = find_request_by_digest(client, environment, digest)
        if number is None:
            raise CommandError(
                EXIT_FAILURE, f"No approved change request for {environment} contains {digest}."
            )
        reasons = client.get(f"change-requests/{number}/clearance/")["reasons"]
    client.console.result.update(approved=not reasons, change_request=number)
    client.console.info(
        f"CR-{number} "
        f"{'contains this digest but is not ready to deploy' if reasons else 'approves this digest'} "
        f"for {environment}."
    )
    for reason in reasons:
        client.console.item(reason)
    return EXIT_PENDING if reasons else EXIT_SUCCESS


def handle_status(client: ApiClient, args: argparse.Namespace) -> int:
    """Show the release and artifacts deployed to an environment."""
    path = f"{client.project_path}environments/{args.environment}/"
    current = client.get(path)
    client.console.result = current
    since = (
        f" since {current['since']}, by CR-{current['change_request']}"
        if current["change_request"]
        else ""
    )
    fixes = describe_manual_fixes(current)
    release = f"{'changed manually; approved: ' if fixes else ''}{current['release'] or 'nothing deployed'}"
    client.console.info(f"{args.environment}: {release}{since}")
    for line in fixes:
        client.console.item(line)
    reasons = {entry["artifact"]: entry["reason"] for entry in current.get("verification", ())}
    for item in current["should_run"]:
        line = f"{item['artifact']} {item['version']} {item['digest'][:19]}…"
        line += " Report-only, not approved." if item.get("report_only") else ""
        client.console.item(f"{line} {reasons.get(item['artifact'], '')}".rstrip())
    for warning in current["doubts"]:
        client.console.item(warning)
    if (observed := current.get("observed") or {}).get("at") and observed["why_not"]:
        client.console.item(f"The live state is unknown. {observed['why_not']}")
    if current["release"] and not current["should_run"]:
        client.console.item("Its artifacts were retired.")
    print_restrictions(client, current)
    print_failed_deployment(client, current)
    return EXIT_SUCCESS


def print_restrictions(client: ApiClient, environment: dict[str, Any]) -> None:
    """Print the warnings, and what keeps changes from starting."""
    messages = list(environment.get("warnings", ()))
    if not environment.get("report_only"):
        messages += environment.get("may_begin", {}).get("reasons", ())
        if pin := environment.get("pinned"):
            messages.append(
                f"Pinned by the rollback CR-{pin['change_request']}. Only rollbacks and emergency "
                "changes can be deployed."
            )
    for message in messages:
        client.console.item(message)


def print_failed_deployment(client: ApiClient, environment: dict[str, Any]) -> None:
    """Print the latest unsuccessful deployment, unless another has succeeded since."""
    path, name = f"{client.project_path}change-requests/", environment["name"]
    failures = [
        request
        for state in ("failed", "errored", "aborted_by_freeze")
        for request in client.get(path, environment=name, state=state)["results"]
        if request["state_since"] > (environment["since"] or "")
    ]
    if last := max(failures, key=lambda request: request["state_since"], default=None):
        client.console.result["failed_change_request"] = last["number"]
        client.console.info(
            f"The last deployment, {last['release']['version']} by {last['label']}:"
        )
        print_verdict(
            client.console, client.get(f"change-requests/{last['number']}/verdict/"), set()
        )


def handle_doctor(client: ApiClient, args: argparse.Namespace) -> int:
    """Check the connection, clock, CI system, Git history, token and project."""
    info, checkout = client.console.info, Checkout()
    info(f"Server: {client.url}")
    response = send_http_request("GET", f"{client.url}/livez", ca_file=client.ca_file)
    if response.status != 200:
        raise CommandError(
            EXIT_UNKNOWN,
            f"{client.url} returned HTTP {response.status}. Check that it is a Gatehouse server.",
        )
    if skew := measure_clock_skew(response.headers.get("date")):
        info(
            f"Clock: differs from the server by {skew:.0f} seconds. Identity tokens may be rejected."
        )
    ci = detect_ci()
    info(f"CI: {ci.name}")
    info(f"Commit: {checkout.commit or checkout.error}")
    if checkout.commit and checkout.git("rev-parse", "--is-shallow-repository") == "true":
        info("History: shallow clone. Fetch the full history so that all authors are found.")
    me = client.get("me/")
    token = me.get("token") or {}
    client.console.result = {"me": me, "ci": ci.name}
    info(
        f"Account: {me['username']}, {', '.join(token.get('scopes', ()))}, until {token.get('expires_at')}"
    )
    environments = [item["name"] for item in client.paginate(f"{client.project_path}environments/")]
    info(f"Project: {args.project}, with {', '.join(environments) or 'no environments'}")
    return EXIT_SUCCESS


def measure_clock_skew(date: str | None) -> float:
    """Return the clock difference in seconds, or 0 if it is negligible."""
    from email.utils import parsedate_to_datetime

    if not date:
        return 0.0
    skew = time.time() - parsedate_to_datetime(date).timestamp()
    return skew if abs(skew) > 10 else 0.0


# ── configuration.py ──────────────────────────────────────────────────────────────────────────────
# The ``config`` commands. The server reads and writes the YAML.

MAX_CONFIG_BYTES = 1024 * 1024
CONFIG_TIMEOUT_SECONDS = 600.0
"""Creating many projects is one long request."""
CHANGE_SYMBOLS = {"create": "+", "update": "~", "remove": "-"}


def add_config_export_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config export``."""
    help_text = "file to write (default: standard output)"
    parser.add_argument("file", type=require_non_empty, nargs="?", metavar="FILE", help=help_text)


def add_config_apply_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config apply``."""
    help_text = "YAML files; use - for standard input"
    parser.add_argument("files", type=require_non_empty, nargs="+", metavar="FILE", help=help_text)
    help_text = "remove the environments, memberships and bindings that the listed projects omit"
    parser.add_argument("--prune", action="store_true", help=help_text)


def add_config_plan_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config plan``."""
    add_config_apply_arguments(parser)
    parser.add_argument("--exit-code", action="store_true", help="exit with 8 if there are changes")


def handle_config_export(client: ApiClient, args: argparse.Namespace) -> int:
    """Export the configuration as YAML: all visible projects, or the one in --project."""
    result = client.get("config/", **({"project": args.project} if args.project else {}))
    client.console.result = result
    content = result["content"].encode()
    if args.file and args.file != "-":
        write_output(args.file, content)
        client.console.info(f"Exported {args.project or 'all visible projects'} to {args.file}.")
    elif not client.console.as_json:
        write_output("-", content)
    return EXIT_SUCCESS


def handle_config_plan(client: ApiClient, args: argparse.Namespace) -> int:
    """Show what applying configuration files would change; nothing is changed."""
    result = send_config(client, "plan", args)
    print_config_summary(
        client.console, result["changes"], "Plan", ("to create", "to update", "to remove")
    )
    if result["changes"] and not result["token_can_apply"]:
        client.console.warn("Applying these changes requires a token with the admin scope.")
    return EXIT_PENDING if args.exit_code and result["changes"] else EXIT_SUCCESS


def handle_config_apply(client: ApiClient, args: argparse.Namespace) -> int:
    """Apply configuration files. Changes to protected environments wait for a second person."""
    result = send_config(client, "apply", args)
    changes = result["changes"]
    for review in result.get("reviews", ()):
        client.console.info(f"Review all changes: {review['url']}")
    print_config_summary(client.console, changes, "Applied", ("created", "updated", "removed"))
    is_complete = all(change["status"] == "immediate" for change in changes)
    return EXIT_SUCCESS if is_complete else EXIT_PENDING


def send_config(client: ApiClient, operation: str, args: argparse.Namespace) -> Any:
    """Send the files, print the changes or the errors, and return the response."""
    paths = (
        ["-"] if args.files == ["-"] else expand_file_patterns(args.files, hint="Check the path.")
    )
    files = [
        {"name": "<stdin>" if path == "-" else path, "content": read_config_file(path)}
        for path in paths
    ]
    if sum(len(file["content"].encode()) for file in files) > MAX_CONFIG_BYTES:
        raise CommandError(
            EXIT_USAGE, "The files exceed the limit of 1 MB. Apply fewer projects at once."
        )
    body = json.dumps({"files": files, "prune": args.prune}, ensure_ascii=False).encode()
    client.timeout = CONFIG_TIMEOUT_SECONDS
    try:
        result = client.request("POST", f"config/{operation}/", body=body).json()
    except CommandError as error:
        for problem in error.problem.get("problems", ()):
            client.console.diagnostic(format_config_message(problem, "error"))
        raise
    client.console.result = result
    for change in result["changes"]:
        print_config_change(client.console, change)
    for warning in result["warnings"]:
        client.console.diagnostic(format_config_message(warning, "warning"))
    return result


def read_config_file(path: str) -> str:
    """Return the text of a UTF-8 file, or of the UTF-16 that Windows PowerShell redirects to."""
    limit = 4 * MAX_CONFIG_BYTES
    content = sys.stdin.buffer.read(limit) if path == "-" else read_bytes(path, limit)
    if len(content) == limit:
        raise CommandError(EXIT_USAGE, f"{path} exceeds the limit of 1 MB.")
    encoding = "utf-8-sig"
    if content.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        encoding = "utf-32"
    elif content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = "utf-16"
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        problem = "The text is not valid UTF-8"
    else:
        if "\0" not in text:
            return text
        line = text.count("\n", 0, text.index("\0")) + 1
        problem = "The text contains a NUL character"
    raise CommandError(EXIT_USAGE, f"{path}:{line}: {problem}. Save the file as UTF-8.")


def format_config_message(message: Mapping[str, Any], severity: str) -> str:
    """Format a message as compilers do, so that editors link to its line."""
    path = f"{message['path']}: " if message["path"] else ""
    return f"{message['file']}:{message['line']}: {severity}: {path}{message['message']}"


def print_config_change(console: Console, change: Mapping[str, Any]) -> None:
    """Print one change with its fields."""
    status = {"needs_approval": " (needs approval)", "deferred": " (deferred)"}.get(
        change["status"], ""
    )
    console.info(f"{CHANGE_SYMBOLS[change['action']]} {change['type']} {change['name']}{status}")
    for row in change["diff"]:
        console.info(format_config_field(row["field"], row["before"], row["after"]), indent=4)
    if change["note"]:
        console.info(change["note"], indent=4)
    if change["url"]:
        console.info(f"Review: {change['url']}", indent=4)


def format_config_field(field: str, before: str | None, after: str | None) -> str:
    """Format one row of a diff. Values that differ only in invisible characters are escaped."""
    if before is None:
        return f"+ {field}: {after}"
    if after is None:
        return f"- {field}: {before}"
    if not (before and after) or sanitize_log_line(before) == sanitize_log_line(after):
        before, after = json.dumps(before), json.dumps(after)
    return f"~ {field}: {before} -> {after}"


def print_config_summary(
    console: Console, changes: Sequence[Mapping[str, Any]], title: str, verbs: Sequence[str]
) -> None:
    """Print the number of changes of each kind."""
    if not changes:
        console.info("No changes. The configuration matches the files.")
        return
    outcomes = [row["action"] if row["status"] == "immediate" else row["status"] for row in changes]
    labels = dict(zip(CHANGE_SYMBOLS, verbs))
    waiting = {"needs_approval": "waiting for approval", "deferred": "deferred"}
    labels.update({status: label for status, label in waiting.items() if status in outcomes})
    counts = ", ".join(f"{outcomes.count(outcome)} {label}" for outcome, label in labels.items())
    console.info(f"{title}: {counts}.")


# ── deploy_requests.py ────────────────────────────────────────────────────────────────────────────
# Choosing the change request that ``deploy`` runs its command under.


def find_named_request(client: ApiClient, environment: str, args: argparse.Namespace) -> Any:
    """Return the environment's change request that the option or variable names, or None."""
    reference = args.request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    if not reference:
        return None
    request = client.get(f"change-requests/{parse_request_number(reference)}/")
    if (request["project"], request["environment"]) == (args.project, environment):
        if args.request and request["state"] in UNFINISHED_STATES:
            require_approved_commit(client, request)
        return request
    if args.request:  # the variable may be left from the job for an earlier environment
        raise CommandError(
            EXIT_USAGE,
            f"CR-{request['number']} is for {request['project']}/{request['environment']}, "
            f"not {args.project}/{environment}.",
        )
    return None


def find_request_to_deploy(client: ApiClient, environment: str, args: argparse.Namespace) -> Any:
    """Return the named change request, or else this version's open or newest one."""
    request = find_named_request(client, environment, args)
    if args.request and request["state"] in ("failed", "errored"):
        return (
            request  # a failed rollback would count as an outdated build, and the job would succeed
        )
    version = request["release"]["version"] if request else resolve_version(args)
    check_not_outdated(client, version, args)
    if request and (args.request or request["state"] in UNFINISHED_STATES):
        return request
    # A rerun keeps the first run's variable, but is meant for a rollback or a retry.
    path = f"{client.project_path}change-requests/"
    requests = list(client.paginate(path, release=version, environment=environment))
    if not requests:
        raise CommandError(
            EXIT_USAGE,
            f"Release {version} has no change request for {environment}. Run gatehouse request "
            f"{environment} first, or use --request.",
        )
    return next((item for item in requests if item["state"] in UNFINISHED_STATES), requests[0])


def request_redeployment(client: ApiClient, ended: dict[str, Any], args: argparse.Namespace) -> Any:
    """Return a new request for the release of one that has ended."""
    if ended["state"] in ("deployed", "rolled_back"):
        check_still_deployed(client, ended)
    release = ended["release"]
    body = {
        "release": release["id"],
        "environment": ended["environment"],
        "reason": f"Redeploy {release['version']} after CR-{ended['number']}.",
        **({"no_downgrade": True} if args.no_downgrade else {}),
    }
    environment = client.get(f"{client.project_path}environments/{ended['environment']}/")
    is_deployed = any(row["release"] == release["version"] for row in environment["should_run"])
    if is_deployed and environment.get("uncertain"):  # it restores the state from before a failure
        body["kind"] = "rollback"
    return create_or_get_request(client, body, release["version"])[0]


# ── checksums.py ──────────────────────────────────────────────────────────────────────────────────
# ``--save-checksums``: file a deployed build under its version, to find it again without Gatehouse.


def save_checksums(
    digests: dict[str, str], version: str, args: argparse.Namespace, console: Console
) -> None:
    """Write the digests, by path, in the format of ``sha256sum``. A failure does not fail the deployment."""
    from tempfile import TemporaryDirectory

    name = f"{args.project}/{args.environment}/{get_base_label(version)}.sha256"
    uri = f"{args.save_checksums}/deployed/{name}"
    lines = [f"{digest.partition(':')[2]}  {path}\n" for path, digest in digests.items()]
    try:
        with TemporaryDirectory() as folder:
            file = Path(folder, "checksums")
            file.write_bytes("".join(lines).encode())
            upload_file(str(file), uri)
    except OSError as error:
        console.warn(
            f"Cannot write {uri}: {str(error).rstrip('.')}. To redeploy this build during an outage, "
            "take its address from this log."
        )


# ── downloads.py ──────────────────────────────────────────────────────────────────────────────────
# Downloading a file from its registered URI, with the job's own tools and credentials.

_CURL_DOWNLOAD = ("curl", "--fail", "--netrc-optional", "-L", "-sS", "--globoff")


def download_file(uri: str, path: str) -> None:
    """Write the URI's content to an absolute path."""
    scheme = uri.partition("://")[0].lower()
    commands = {
        "s3": ("aws", "s3", "cp", uri, path),
        "gs": ("gcloud", "storage", "cp", uri, path),
        **dict.fromkeys(("http", "https"), (*_CURL_DOWNLOAD, "--output", path, uri)),
    }
    if scheme == "file":
        problem = copy_from_file_uri(uri, path)
    elif scheme in commands:
        problem = run_download_command(*commands[scheme])
    else:
        problem = "--fetch supports only file://, s3://, gs://, http:// and https://"
    if problem:
        raise CommandError(
            EXIT_FAILURE,
            f"Cannot download {strip_uri_credentials(uri)}: {problem.rstrip('.')}. Nothing was deployed.",
        )


def strip_uri_credentials(uri: str) -> str:
    return re.sub(r"(?<=://)[^/]*@|\?.*", "", uri)


def copy_from_file_uri(uri: str, path: str) -> str:
    """Copy the file, and return the problem if there is one."""
    from shutil import copy
    from urllib.request import url2pathname

    source = url2pathname(re.sub(r"(?i)^file://(localhost(?=/))?", "", uri))
    if not os.path.isfile(source):
        return "the file does not exist on this machine"
    copy(source, path)
    return ""


def run_download_command(program: str, *arguments: str) -> str:
    """Run the program, and return the problem if there is one."""
    from shutil import which

    process = run_process(which(program) or program, *arguments)  # gcloud.cmd on Windows
    if process is None:
        return f"{program} is not installed"
    if process.returncode:
        return process.stderr.strip()[-500:] or f"{program} exited with status {process.returncode}"
    return ""


# ── release_files.py ──────────────────────────────────────────────────────────────────────────────
# Comparing the files of a deployment job with those of the release.

MAX_SEARCH_DEPTH = 4
MAX_SEARCH_ENTRIES = 20_000
_UNSEARCHED_FOLDERS = ("node_modules", "venv", "vendor", "__pycache__")


class UnverifiedFileError(CommandError):
    """A file cannot be shown to be in the release. This is neither retried nor an outage."""

    def __init__(self, message: str) -> None:
        super().__init__(
            EXIT_FAILURE, f"{message} Nothing was deployed.", {"code": "file_not_verified"}
        )


class ReleaseFiles:
    """Implements ``--verify`` and ``--fetch``, and the warning for files that neither covers."""

    def __init__(
        self, release: Mapping[str, Any], args: argparse.Namespace, console: Console
    ) -> None:
        self.version = release["version"]
        self.items = [item for item in release["items"] if item["kind"] != "image"]
        self.args = args
        self.console = console
        self._digests: dict[tuple[object, ...], str] = {}
        self._verified: set[str] = set()
        self._warned: set[str] = set()

    def prepare(self) -> None:
        """Download the files if requested, and verify them."""
        if folder := next(filter(os.path.isdir, self.args.verify), None):
            raise UnverifiedFileError(
                f"{folder} is a folder, and --verify compares only files. Name the files, or leave "
                "out --verify and check the deployed folder with gatehouse snapshot."
            )
        for pattern in self.args.verify if self.args.fetch else ():
            try:
                for path, item in self._match_items(pattern).items():
                    if not os.path.isfile(path) or self._hash(path) != item["digest"]:
                        self._fetch(item, path)
            except (OSError, ValueError) as error:
                raise UnverifiedFileError(f"Cannot fetch {pattern}: {error}.") from error
        for path, digest in self.verify().items():
            self.console.info(f"Verified {path}: {digest[:19]}… is in release {self.version}.")

    def verify(self) -> dict[str, str]:
        """Return the digests by path, provided that all are in the release."""
        try:
            paths = expand_file_patterns(self.args.verify, "Download it first, or add --fetch.")
            digests = {path: self._hash(path) for path in paths}
        except (CommandError, OSError) as error:
            raise UnverifiedFileError(f"{str(error).rstrip('.')}.") from error
        for path, digest in digests.items():
            named = [item for item in self.items if os.path.basename(path) in list_file_names(item)]
            if all(item["digest"] != digest for item in named or self.items):
                expected = f", which has {named[0]['digest'][:19]}…" if named else ""
                advice = (
                    "Remove it" if self.args.fetch else "Use --fetch to get the registered file"
                )
                raise UnverifiedFileError(
                    f"{path} ({digest[:19]}…) is not in release {self.version}{expected}. {advice}."
                )
        self._verified = set(digests.values())
        return digests

    def describe(self) -> dict[str, Any]:
        """Return the verified digests and the differing files, for the job's claim."""
        return {"verified": sorted(self._verified), "differing": self._find_differing()}

    def _find_differing(self) -> dict[str, str]:
        """Warn about local files that only have the name of an item. Return their digests by artifact."""
        by_name = {
            name: item
            for item in self.items
            for name in list_file_names(item)
            if item["digest"] not in self._verified
            and (item["kind"] in ("package", "file") or "." in name)
        }
        known, differing = {item["digest"] for item in self.items}, {}
        for path in map(
            os.path.normpath, (*self.args.program, *iter_nearby_paths()) if by_name else ()
        ):
            item = by_name.get(os.path.basename(path))
            try:
                if not item or not os.path.isfile(path) or (digest := self._hash(path)) in known:
                    continue
            except OSError:  # the command cannot read it either
                continue
            differing[item["artifact"]] = digest
            if path not in self._warned:
                self._warned.add(path)
                self.console.warn(
                    f"{path} ({digest[:19]}…) differs from the file in release {self.version} "
                    f"({item['digest'][:19]}…). To deploy the registered file, add --fetch --verify {path}."
                )
        return differing

    def _match_items(self, pattern: str) -> dict[str, Any]:
        """Return the items that belong at the path or pattern, by destination."""
        from fnmatch import fnmatchcase
        from glob import has_magic

        folder, wanted = os.path.split(pattern)
        if has_magic(folder) and not os.path.isdir(folder):
            raise UnverifiedFileError(
                f"Cannot fetch {pattern}: only the file name can be a pattern."
            )
        matches: dict[str, Any] = {}
        for item in self.items:
            names = [n for n in list_file_names(item) if n == wanted or fnmatchcase(n, wanted)]
            if names and matches.setdefault(os.path.join(folder, names[0]), item) is not item:
                raise UnverifiedFileError(
                    f"Several files in release {self.version} are named {names[0]}. Use an "
                    f"artifact's name instead, such as {os.path.join(folder, item['artifact'])}."
                )
        if matches:
            return matches
        files = ", ".join(list_file_names(item)[0] for item in self.items) or "none"
        raise UnverifiedFileError(
            f"No file in release {self.version} matches {pattern}. Its files: {files}."
        )

    def _fetch(self, item: Mapping[str, Any], path: str) -> None:
        """Replace the path only with a complete download that has the right digest."""
        from tempfile import TemporaryDirectory

        name = f"{item['artifact']} {item['version']}"
        if not item["uri"]:
            raise UnverifiedFileError(
                f"Cannot fetch {name}, because it has no URI. Put the file at {path}, and register "
                "builds with --upload or --uri."
            )
        folder = os.path.dirname(os.path.abspath(path))
        os.makedirs(folder, exist_ok=True)
        with TemporaryDirectory(prefix=".gatehouse-", dir=folder) as temporary:
            download = os.path.join(temporary, "download")
            download_file(item["uri"], download)
            if (digest := self._hash(download)) != item["digest"]:
                raise UnverifiedFileError(
                    f"The file at the URI of {name} is {digest[:19]}…, but {item['digest'][:19]}… "
                    "was registered. Restore the stored file."
                )
            os.replace(download, path)
        self.console.info(f"Downloaded {name} to {path}.")

    def _hash(self, path: str) -> str:
        """Return the file's digest. It is read again only after a change."""
        stat = os.stat(path)
        key = (path, stat.st_ino, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns)
        if key not in self._digests or os.name != "posix":  # on Windows, ctime is the creation time
            self._digests[key] = describe_file(path)["digest"]
        return self._digests[key]


def prepare_release_files(
    client: ApiClient, release_id: int, args: argparse.Namespace
) -> ReleaseFiles:
    """Fetch and verify the files. A release of only models is deployed with the files that run."""
    release = client.get(f"releases/{release_id}/")
    if args.fetch and all(item["kind"] in ("model", "prompt") for item in release["items"]):
        running = client.get(f"{client.project_path}environments/{args.environment}/")["should_run"]
        release["items"] += [
            client.get(f"artifact-versions/{row['artifact_version']}/")
            for row in running
            if row["kind"] in ("file", "package")
        ]
    files = ReleaseFiles(release, args, client.console)
    files.prepare()
    return files


def list_file_names(item: Mapping[str, Any]) -> list[str]:
    """Return the names that an item's file may have, the most specific first."""
    from urllib.parse import unquote

    names = (item.get("file_name"), item["artifact"], unquote(item["uri"].partition("?")[0]))
    return [os.path.basename(name) for name in names if name]


def iter_nearby_paths() -> Iterator[str]:
    """Yield a limited number of paths under the working directory, the nearest first."""
    from contextlib import suppress
    from itertools import islice

    folders, remaining = [(".", 0)], MAX_SEARCH_ENTRIES
    while folders and remaining:
        folder, depth = folders.pop(0)
        with suppress(OSError), os.scandir(folder) as entries:
            for entry in islice(entries, remaining):
                remaining -= 1
                is_searched = entry.name[0] != "." and entry.name not in _UNSEARCHED_FOLDERS
                if not entry.is_dir():
                    yield entry.path
                elif is_searched and depth < MAX_SEARCH_DEPTH:
                    folders.append((entry.path, depth + 1))


# ── supervisor.py ─────────────────────────────────────────────────────────────────────────────────
# Running a deployment command and forwarding signals to it.

_WATCHDOG = 'read -r line; kill -s TERM -- "-$1"'
"""Stops the command if this program is killed, which closes the pipe. SIGKILL cannot be forwarded."""


class Supervisor:
    """A context in which signals go to the command instead of ending this program."""

    def __init__(self) -> None:
        self.received = 0
        """The last signal that was forwarded, or 0."""
        self._process: Any = None
        self._handlers: dict[int, Any] = {}

    def __enter__(self) -> None:
        import signal

        for name in ("SIGTERM", "SIGINT", "SIGHUP"):
            number = getattr(signal, name, None)
            if number and signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                self._handlers[number] = signal.signal(number, lambda sent, _: self.forward(sent))

    def __exit__(self, *_: object) -> None:
        import signal

        for number, handler in self._handlers.items():
            signal.signal(number, handler)

    def forward(self, number: int) -> None:
        """Send a signal to the command and its children."""
        from contextlib import suppress

        if self._process is not None and self._process.returncode is not None:
            return  # the result is already known
        self.received = number
        if self._process is not None:
            with suppress(OSError):  # it has just ended
                if hasattr(os, "killpg"):
                    os.killpg(self._process.pid, number)
                else:
                    self._process.terminate()

    def run(self, command: Sequence[str], env: Mapping[str, str], *, to_stderr: bool) -> int:
        """Return the command's exit status, which is negative if a signal killed it.

        The command gets its own process group. Otherwise a runner that signals the whole group would
        reach it twice, which tools such as Terraform treat as an order to abort without cleanup.
        """
        import subprocess

        self._process = subprocess.Popen(
            command, env=env, stdout=sys.stderr if to_stderr else None, start_new_session=True
        )
        if self.received:  # it arrived while the command was starting
            self.forward(self.received)
        if os.name != "posix":
            return int(self._process.wait())
        try:
            watchdog = subprocess.Popen(
                ["/bin/sh", "-c", _WATCHDOG, "sh", str(self._process.pid)],
                stdin=subprocess.PIPE,
                start_new_session=True,
            )
        except OSError:  # an image without a shell
            return int(self._process.wait())
        code = int(self._process.wait())
        watchdog.kill()
        watchdog.communicate()
        return code


# ── deployment_job.py ─────────────────────────────────────────────────────────────────────────────
# Running the command of a deployment, with heartbeats and a final report.

REPORT_RETRY_SECONDS = 600
"""How long to keep trying to deliver the result while Gatehouse is unavailable."""
EXIT_CANNOT_EXECUTE, EXIT_SIGNAL_BASE = 126, 128  # as in a shell
_ARTIFACT_VARIABLE = re.compile(r"GATEHOUSE_(DIGEST|IMAGE|MODEL_URI|PROMPT_URI)(_.*)?")


def build_artifact_variables(items: Sequence[Mapping[str, str]]) -> dict[str, str]:
    """Return the approved digests and references. Ambiguous variable names stay unset."""
    variables = {"GATEHOUSE_ARTIFACTS": json.dumps(items)}
    names = [re.sub(r"[^A-Z0-9]", "_", item["artifact"].upper()) for item in items]
    for index, item in enumerate(items):
        suffixes = [f"_{names[index]}"] if names.count(names[index]) == 1 else []
        for suffix in [*suffixes, ""] if len(items) == 1 else suffixes:
            variables[f"GATEHOUSE_DIGEST{suffix}"] = item["digest"]
            if item["kind"] == "image" and item["uri"]:
                repository = item["uri"].partition("@")[0]
                variables[f"GATEHOUSE_IMAGE{suffix}"] = f"{repository}@{item['digest']}"
        if item.get("reference"):
            is_only = sum(other["kind"] == item["kind"] for other in items) == 1
            for suffix in [*suffixes, ""] if is_only else suffixes:
                variables[f"GATEHOUSE_{item['kind'].upper()}_URI{suffix}"] = item["reference"]
    return variables


def run_deploy_command(
    supervisor: Supervisor, command: Sequence[str], variables: Mapping[str, str], console: Console
) -> tuple[str, int]:
    """Return the result to report and the exit status."""
    with supervisor:
        try:
            code = supervisor.run(command, variables, to_stderr=console.as_json)
        except OSError as error:
            console.warn(f"Cannot run {command[0]}: {error}")
            code = EXIT_CANNOT_EXECUTE
    # A command that handles the signal and exits with 0 may still have stopped halfway.
    if signal_number := -code if code < 0 else supervisor.received:
        return "interrupted", code if code > 0 else EXIT_SIGNAL_BASE + signal_number
    return "failed" if code else "succeeded", code


def post_claim(
    client: ApiClient,
    route: str,
    body: Mapping[str, Any],
    files: Mapping[str, Any],
    args: argparse.Namespace,
) -> Any:
    """Claim the deployment. Servers before 0.6.0 do not record the job's inputs."""
    path = f"{client.project_path}environments/{args.environment}/gate/{route}/"
    try:
        return client.post(
            path, {**body, "inputs": {"command": fingerprint_command(args), **files}}
        )
    except CommandError as error:
        if "inputs" not in error.problem.get("errors", {}):
            raise
    return client.post(path, body)


class DeploymentJob:
    """Runs the command of a claimed deployment. Reports use the claim token, which does not expire."""

    def __init__(
        self, client: ApiClient, claim: Mapping[str, Any], token: str, *, report_only: bool = False
    ) -> None:
        self.client = client
        self.claim = claim
        self.token = token
        self.report_only = report_only
        self.supervisor = Supervisor()

    def run(self, command: Sequence[str], environment: str, files: ReleaseFiles | None) -> int:
        """Run the command, report its result and return its exit status."""
        from threading import Event, Thread

        try:
            digests = files.verify() if files else {}  # an outage can delay the claim
        except UnverifiedFileError:
            self._report("failed", "A verified file changed, so the command was not run.")
            raise
        console, has_ended = self.client.console, Event()
        variables = {
            **{k: v for k, v in os.environ.items() if not _ARTIFACT_VARIABLE.fullmatch(k)},
            "GATEHOUSE_CHANGE_REQUEST": f"CR-{self.claim['change_request']}",
            "GATEHOUSE_CHANGE_KIND": self.claim["kind"],
            "GATEHOUSE_ENVIRONMENT": environment,
            "GATEHOUSE_RELEASE": self.claim["release"],
            **build_artifact_variables(self.claim["items"]),
        }
        if self.claim["kind"] == "rollback" and "GATEHOUSE_VERSION" in variables:
            variables["GATEHOUSE_VERSION"] = self.claim["release"]  # not that of the job's start
        console.info(f"Deploying {self.claim['release']} to {environment}.")
        for item in self.claim["items"]:  # the log is readable while Gatehouse is down
            address = strip_uri_credentials(item["uri"])
            console.item(f"{item['artifact']} {item['digest']} {address}".rstrip())
        Thread(target=self._send_heartbeats, args=(has_ended,), daemon=True).start()
        status, code = run_deploy_command(self.supervisor, command, variables, console)
        if files and digests and status == "succeeded" and files.args.save_checksums:
            save_checksums(digests, self.claim["release"], files.args, console)
        has_ended.set()
        log = expand_variables(detect_ci().build_url) or "the pipeline log"
        try:
            state = self._report(status, f"The command exited with status {code}. See {log}.")
        except (CommandError, *UNEXPECTED_ERRORS) as cause:
            error = to_command_error(cause)
            message = f"The command exited with status {code}, but the result was not recorded."
            is_tolerated = self.report_only and (self.client.fail_open or not error.is_outage)
            raise CommandError(
                code if is_tolerated else code or EXIT_UNKNOWN, f"{message} {error.message}"
            ) from cause
        console.result.update(
            state="deployed" if state == "succeeded" else state,
            decision="deployed" if state == "succeeded" else "failed",
            deployment=self.claim["deployment"],
            done=True,
            reasons=[],
        )
        console.info(f"The deployment {state}.")
        return code or (EXIT_FAILURE if state == "failed" else 0)

    def _send(self, status: str, comment: str = "") -> Any:
        body = json.dumps({"token": self.token, "status": status, "comment": comment}).encode()
        path = f"deployments/{self.claim['deployment']}/job-status/"
        return self.client.request("POST", path, body=body, anonymous=True).json()

    def _send_heartbeats(self, has_ended: Event) -> None:
        from signal import SIGTERM

        is_stopping = False
        # The heartbeats go on after a stop, so that a rollback waits for a command that ignores the signal.
        while not has_ended.wait(self.claim["heartbeat_seconds"]):
            try:
                response = self._send("running")
            except CommandError as error:
                self.client.console.warn(f"Heartbeat failed. {error.message}")
                continue
            if response["should_stop"] and not (is_stopping or has_ended.is_set()):
                self.client.console.warn(
                    "The deployment was stopped or has ended in Gatehouse. Stopping the command."
                )
                self.supervisor.forward(SIGTERM)
                is_stopping = True

    def _report(self, status: str, comment: str) -> str:
        deadline = time.monotonic() + (0 if self.client.fail_open else REPORT_RETRY_SECONDS)
        while True:
            try:
                return str(self._send(status, comment)["state"])
            except CommandError as error:
                # A proxy without a backend may answer 404 or redirect; only Gatehouse sends a code.
                if "code" in error.problem or time.monotonic() >= deadline:
                    raise
                self.client.console.warn(f"{error.message} Retrying.")
                time.sleep(self.claim["heartbeat_seconds"])


# ── report_only.py ────────────────────────────────────────────────────────────────────────────────
# ``deploy`` in a report-only environment, which needs no approval.

TURN_POLL_SECONDS = 3.0


def prepare_report_only(
    client: ApiClient, environment: str, token: str, args: argparse.Namespace
) -> Callable[[], int]:
    """Record the start of the deployment. Return the remaining work, which must not fail open."""
    client.console.result["report_only"] = True
    args.environment = environment  # the job may use a former name
    request = find_named_request(client, environment, args)
    version = (
        request["release"]["version"] if request else (args.version or get_build_version())[:200]
    )
    body = {"token": token, "release": version}
    if request and (args.request or not args.no_downgrade):
        body["change_request"] = request["number"]
    if args.no_downgrade:
        body["no_downgrade"] = True
    check_not_outdated(client, version, args)
    if args.request and args.no_downgrade and request["state"] not in UNFINISHED_STATES:
        return lambda: report_ended_request(client, request["number"], args)
    files = prepare_report_only_files(client, version, args)
    try:
        claim = claim_in_turn(client, body, files, args)
    except CommandError as error:
        if error.is_outage and files:
            files.verify()  # the release is known, so failing open excuses no other file
        if error.problem.get("code") != "request_ended":
            raise
        return lambda: report_ended_request(client, request["number"], args)
    return lambda: run_report_only(client, claim, token, files, args)


def run_report_only(
    client: ApiClient, claim: Any, token: str, files: ReleaseFiles | None, args: argparse.Namespace
) -> int:
    if claim is None:
        reason = "This version has no release. Deploying in report-only mode."
        return deploy_unrecorded(client, reason, args)
    export_change_request(client, claim["change_request"], args)
    client.console.result["would_block"] = claim["would_block"]
    client.console.info(f"{args.environment} is report-only, so no approval is requested.")
    for message in dict.fromkeys(row["message"] for row in claim["would_block"]):
        client.console.item(f"Would block: {message}")
    job = DeploymentJob(client, claim, token, report_only=True)
    return job.run(args.program, args.environment, files)


def prepare_report_only_files(
    client: ApiClient, version: str, args: argparse.Namespace
) -> ReleaseFiles | None:
    """Fetch and verify the release's files. A build that failed open has no release."""
    releases = version and client.get(f"{client.project_path}releases/", version=version)["results"]
    if releases:
        return prepare_release_files(client, releases[0]["id"], args)
    if args.verify and not client.fail_open:
        raise UnverifiedFileError(
            f"Cannot verify {args.verify[0]}, because release {version} does not exist. Run "
            "gatehouse release first."
        )
    return None


def claim_in_turn(
    client: ApiClient, body: dict[str, Any], files: ReleaseFiles | None, args: argparse.Namespace
) -> Any:
    """Return the claim, or None without a release. ``--no-downgrade`` waits for other deployments."""
    deadline, waiting_for = time.monotonic() + args.timeout, ""

    def claim() -> Any:
        if files:
            files.verify()
        return post_claim(client, "report-only", body, files.describe() if files else {}, args)

    while True:
        try:
            return (client.retry(deadline, claim) if waiting_for else claim())["claim"]
        except CommandError as error:
            if error.problem.get("code") != "being_carried_out":
                raise
            if (remaining := deadline - time.monotonic()) <= 0:
                raise CommandError(EXIT_PENDING, f"Timed out. {error.message}") from error
            if error.message != waiting_for:
                waiting_for = error.message
                client.console.info(f"{waiting_for} Waiting for it to end.")
        client.fail_open = WaitBudget() if client.fail_open else None  # this wait is no outage
        time.sleep(min(TURN_POLL_SECONDS, remaining))


def report_ended_request(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Say why the named request is not deployed again."""
    export_change_request(client, number, args)
    request = client.get(f"change-requests/{number}/")
    if request["state"] == "deployed":
        return skip_deployed_request(client, request, args)
    return report_current_verdict(client, number, args)


def deploy_unrecorded(client: ApiClient, reason: str, args: argparse.Namespace) -> int:
    """Run the command without a deployment to report on, and without the artifact variables."""
    client.console.warn(f"{reason} The result will not be recorded.")
    unchecked = {
        "--fetch": args.fetch,
        "--verify": args.verify,
        "--no-downgrade": args.no_downgrade,
    }
    if options := ", ".join(option for option, is_given in unchecked.items() if is_given):
        client.console.warn(f"The command runs without the protection of {options}.")
    variables = {
        **os.environ,
        "GATEHOUSE_ENVIRONMENT": args.environment,
        "GATEHOUSE_RELEASE": args.version or get_build_version(),
    }
    return run_deploy_command(Supervisor(), args.program, variables, client.console)[1]


# ── deploy.py ─────────────────────────────────────────────────────────────────────────────────────
# The ``deploy`` command: run the team's own deployment step under an approved change request.


def add_deploy_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``deploy``."""
    parser.add_argument("environment", type=parse_environment)
    parser.add_argument(
        "--request",
        type=require_non_empty,
        metavar="CR-42",
        help="change request to deploy (default: the one for this version and environment)",
    )
    add_string_options(parser, run=RUN_HELP)
    parser.add_argument(
        "--timeout",
        type=parse_duration,
        default=3600.0,
        help="maximum wait for clearance, such as 90, 30m or 2h (default: 1h)",
    )
    parser.add_argument(
        "--through-blocks", action="store_true", help="keep waiting while a gate fails"
    )
    parser.add_argument(
        "--verify",
        type=require_non_empty,
        action="append",
        metavar="PATH",
        help="refuse to deploy unless this file is in the release; can be a pattern or repeated",
    )
    parser.add_argument(
        "--fetch",
        action="store_true",
        help="first download the files for --verify from their registered URIs",
    )
    parser.add_argument(
        "--save-checksums",
        type=parse_upload_location,
        metavar="STORE",
        help="after deploying, list the verified files in the build store, for use during an outage",
    )
    add_rerun_options(parser)
    parser.add_argument(
        "program",
        nargs="+",
        metavar="COMMAND",
        help="deployment command and its arguments, after --",
    )
    parser.set_defaults(wait_for="clearance", dotenv="")


def handle_deploy(client: ApiClient, args: argparse.Namespace) -> int:
    """Wait for clearance, run your deployment command and report its result."""
    from shutil import which

    if which(args.program[0]) is None:
        raise CommandError(
            EXIT_USAGE, f"Cannot run {args.program[0]}: it does not exist or is not executable."
        )
    if args.fetch and not args.verify:
        raise CommandError(
            EXIT_USAGE, "--fetch requires --verify PATH, which names the destination."
        )
    if args.redeploy and args.request and args.no_downgrade:
        raise CommandError(
            EXIT_USAGE,
            "--request with --no-downgrade deploys only that request. To redeploy, omit one of them.",
        )
    return skip_if_outdated(client, args, lambda: deploy_to_environment(client, args))


def deploy_to_environment(client: ApiClient, args: argparse.Namespace) -> int:
    """Deploy in the environment's mode, or fail open."""
    path = f"{client.project_path}environments/{args.environment}/"
    token = os.urandom(32).hex()
    try:
        environment = client.get(path)
        client.check_fail_open(environment, environment["name"])
        finish = (
            prepare_report_only(client, environment["name"], token, args)
            if environment.get("report_only")
            else None
        )
    except (CommandError, *UNEXPECTED_ERRORS) as cause:
        error = to_command_error(cause)
        # That request would stay queued, and be deployed a second time.
        if not (client.fail_open and error.is_outage) or (args.request and args.no_downgrade):
            raise
        client.console.result["failed_open"] = True
        return deploy_unrecorded(client, f"{error.message} Deploying because of --fail-open.", args)
    return finish() if finish else deploy_with_clearance(client, environment, token, args)


def deploy_with_clearance(
    client: ApiClient, environment: Mapping[str, Any], token: str, args: argparse.Namespace
) -> int:
    """Deploy to an enforced environment."""
    path = f"{client.project_path}environments/{args.environment}/"
    if client.get(f"{path}target/")["executor"] not in ("pipeline", "manual"):
        raise CommandError(
            EXIT_USAGE,
            f"Gatehouse deploys to {args.environment} itself. Set its deployment target to "
            "Pipeline, or use gatehouse wait.",
        )
    request = find_request_to_deploy(client, environment["name"], args)
    if args.redeploy and request["state"] not in UNFINISHED_STATES:
        request = request_redeployment(client, request, args)
    number = int(request["number"])
    export_change_request(client, number, args)
    if request["state"] == "deployed":
        return skip_deployed_request(client, request, args)
    if request["state"] not in UNFINISHED_STATES:
        return wait_for_clearance(client, number, args) or EXIT_FAILURE  # the gate says why
    files = prepare_release_files(client, request["release"]["id"], args)
    args.run = get_run_id(args)  # under nohup, the parent process can change during the wait
    # A report may have arrived after the approval. Lists do not include risks.
    print_serious_risks(client, client.get(f"change-requests/{number}/"))
    status = wait_for_clearance(client, number, args, files.verify)
    if status != EXIT_SUCCESS:
        return status
    body = {"run": args.run, "change_request": number, "token": token}
    deadline = time.monotonic() + REPORT_RETRY_SECONDS  # the approval is used up by now
    claim = client.retry(deadline, post_claim, client, "claim", body, files.describe(), args)
    claim.update(change_request=number, kind=request["kind"])
    return DeploymentJob(client, claim, token).run(args.program, environment["name"], files)


# ── snapshot_items.py ─────────────────────────────────────────────────────────────────────────────
# The files and images of a snapshot, from arguments or from standard input.

MAX_SNAPSHOT_INPUT_BYTES = 8 * 1024 * 1024

NAMED_ITEM = re.compile(r"([A-Za-z0-9][\w./-]*)=(.+)")
_ITEM_DIGEST = re.compile(r"(?:([^@]+)@)?(sha256:[0-9a-f]{64})", re.IGNORECASE)
_ITEM_TAG = re.compile(r"(?!sha256:)[a-z0-9][a-z0-9._-]*(:\d+)?(/[a-z0-9._-]+)*(:\w[\w.-]*)?")
_REPO_DIGESTS = re.compile(r"\[[^\"',\[\]]*\]")
"""How Docker prints the references of one image. Their digests can differ (moby/moby#36789)."""
_INNERMOST_LIST = re.compile(r"\[[^\[\]]*\]")
_CHECKSUM_LINE = re.compile(r"([0-9a-f]{64}) [ *](.+)")
_NO_DIGEST = ("None", "null", "<none>")
"""How the AWS CLI, JSON and Docker print one. ECS omitted it outside ECR (aws/containers-roadmap#1640)."""


def make_printable(text: str, limit: int) -> str:
    """Return text that the server accepts, so that one odd name does not fail the report."""
    return "".join(char if char.isprintable() else "?" for char in text[:limit])


def build_file_uri(path: str) -> str:
    return Path(os.path.abspath(path)).as_uri()[:1000]


def describe_running_file(path: str, **fields: str) -> dict[str, Any]:
    name = parse_file_name(path)[0] or os.path.basename(path)
    name = name[:255] if name.isprintable() else ""
    return {**fields, "artifact": name, "uri": build_file_uri(path)}


def parse_running_image(text: str) -> dict[str, Any]:
    """Return an item with an error if the text has no digest. Without a URI, it is not an image at all."""
    named = NAMED_ITEM.fullmatch(text)
    name, reference = (named[1][:255], named[2]) if named else ("", text)
    if match := _ITEM_DIGEST.fullmatch(reference):
        uri = make_printable(match[1] or "", 1000)
        return {"digest": match[2].lower(), "uri": uri, "artifact": name}
    if not _ITEM_TAG.fullmatch(reference):
        return {"artifact": name, "error": "It is not an image with a digest. Use IMAGE@sha256:…."}
    error = (
        f"{reference:.200} has no SHA-256 digest, and a tag does not identify the content. Use "
        "IMAGE@sha256:…."
    )
    return {"uri": reference[:1000], "artifact": name, "error": error}


def read_snapshot_input() -> str:
    if sys.stdin is None or sys.stdin.isatty():
        raise CommandError(
            EXIT_USAGE, "Name the files to report, or pipe image references to this command."
        )
    content = sys.stdin.buffer.read(MAX_SNAPSHOT_INPUT_BYTES + 1)
    if len(content) > MAX_SNAPSHOT_INPUT_BYTES:
        raise CommandError(EXIT_USAGE, "Standard input is larger than 8 MB. Nothing was reported.")
    is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
    return content.decode("utf-16" if is_utf16 else "utf-8-sig", "replace")


def parse_snapshot_input(text: str) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the items, and the lines that could not be read.

    Raises:
        CommandError: most lines are unreadable, so the digests in the others may mean something else.
    """
    if re.match(r"\s*\[\s*\[", text):  # JSON with a list for each image
        text = _INNERMOST_LIST.sub(lambda match: f"\n{' '.join(match[0].split())}\n", text)
    items, unreadable = [], []
    for line in map(str.strip, text.splitlines()):
        found = parse_snapshot_line(line)
        if all("uri" in item for item in found):
            items += found
        else:
            unreadable.append(line)
    if len(unreadable) > len(items):
        raise CommandError(
            EXIT_USAGE,
            f"Cannot read {unreadable[0]!r:.200} in standard input. List one IMAGE@sha256:… on "
            "each line. Nothing was reported.",
        )
    return items, unreadable


def parse_snapshot_line(line: str) -> list[dict[str, Any]]:
    """Read a list of references, an image and its digest, or a line from sha256sum."""
    if checksum := _CHECKSUM_LINE.fullmatch(line):
        return [describe_running_file(checksum[2], digest=f"sha256:{checksum[1]}")]
    if line == "[]":
        return [{"uri": "", "error": "An image that was never pushed has no SHA-256 digest."}]
    words = re.findall(r"""[^\s,;"'\[\]]+""", line.partition("#")[0])
    if [word.lower().startswith("sha256:") for word in words] == [False, True]:
        words = [f"{words[0].partition('@')[0]}@{words[1]}"]
    elif len(words) == 2 and words[1] in _NO_DIGEST:
        words.pop()
    images = list(map(parse_running_image, words))
    if images and all("digest" in image for image in images) and is_one_image(line, words):
        return [{**images[0], "other_digests": [image["digest"] for image in images[1:]]}]
    return images


def is_indented_repo_digests(text: str) -> bool:
    """The AWS CLI prints a list of containers in the same way, so such input is ambiguous."""
    line = " ".join(text.split())
    return bool(_INNERMOST_LIST.fullmatch(line)) and len(parse_snapshot_line(line)) == 1


def is_one_image(line: str, references: list[str]) -> bool:
    """Return whether the line is Docker's ``RepoDigests``.

    As JSON, that looks like a list of containers, but has one repository, no tag and no duplicate.
    """
    if _REPO_DIGESTS.fullmatch(line):
        return True
    names = {reference.partition("@")[0].rpartition("/")[2] for reference in references}
    is_unique = len(set(references)) == len(references)
    is_list = bool(_INNERMOST_LIST.fullmatch(line))
    is_one_name = len(names) == 1 and not set(names.pop()) & set(":=")
    return is_list and is_unique and is_one_name and not has_unrelated_references(references)


def has_unrelated_references(references: list[str]) -> bool:
    """Return whether they have neither a repository nor a digest in common."""
    parts = [reference.rpartition("@") for reference in references]
    return len({part[0] for part in parts}) > 1 and len({part[2] for part in parts}) > 1


def merges_repositories(line: str) -> bool:
    """Docker's ``[a b]`` can name an image's mirrors, but a script could list containers in that way."""
    is_merged = bool(_REPO_DIGESTS.fullmatch(line)) and len(parse_snapshot_line(line)) == 1
    return is_merged and has_unrelated_references(line[1:-1].split())


# ── snapshot_folders.py ───────────────────────────────────────────────────────────────────────────
# Comparing the folders of a host with the registered files and exclusions.

MAX_FOLDER_FILES = 200
"""A larger folder cannot stand for separate artifacts."""
MAX_DIFFERING_FILES = 50
MAX_REPORTED_PATTERNS = 200


class FolderInspector:
    """Describes the folders of one snapshot. It downloads the lists of files only if a folder differs."""

    def __init__(self, client: ApiClient, snapshots_path: str, ignored: Sequence[str]) -> None:
        self._client, self._path, self._ignored = client, f"{snapshots_path}folders/", ignored
        self._responses: dict[bool, list[dict[str, Any]]] = {}
        self._is_server_current = False
        """Known once a folder has been read. Gatehouse 0.6.0 rejects the fields that it lacks."""

    def describe_exclusions(self) -> dict[str, list[str]]:
        """Return the report's field for the host's own patterns, if they applied to a folder."""
        patterns = [make_printable(pattern, 200) for pattern in self._ignored]
        if more := patterns[MAX_REPORTED_PATTERNS - 1 :]:
            patterns[MAX_REPORTED_PATTERNS - 1 :] = [f"({len(more)} more)"]
        return {"exclude": patterns} if patterns and self._is_server_current else {}

    def describe(self, folder: str, name: str) -> dict[str, Any]:
        """Return the item, or nothing for an empty folder."""
        reader = FolderReader(folder, self._ignored)
        item, version = self._compare(reader, name)
        metadata = reader.find_download_metadata(version["exclude"] if version else ())
        if item and metadata and self._is_server_current:
            item["download_metadata"] = make_printable(metadata, 300)
        return item

    def _compare(
        self, reader: FolderReader, name: str
    ) -> tuple[dict[str, Any], dict[str, Any] | None]:
        """Return the item, and the version whose exclusions were applied."""
        folder = reader.folder
        versions = self._list_versions(folder, name, with_files=False)
        match = next((row for row in versions if has_version_files(reader, row)), None)
        if match and match["is_deployed"]:
            return describe_matching_folder(reader, match), match
        deployed = self._list_versions(folder, name, with_files=True) if versions else []
        compared = [
            (list_folder_changes(reader, row), row)
            for row in deployed
            if row["is_deployed"] and (name or resembles_version(folder, row))
        ]
        changes, closest = min(compared, key=lambda pair: len(pair[0]), default=([], None))
        if match:
            item = describe_matching_folder(reader, match)
        else:
            item = describe_other_folder(reader, closest, has_changes=bool(changes))
        if item and closest and changes:
            item["comparison"] = build_comparison(closest["artifact"], changes)
            self._warn_about_ignored_files(folder, changes)
        return item, match or closest

    def _list_versions(self, folder: str, name: str, *, with_files: bool) -> list[dict[str, Any]]:
        """Return the versions that the folder may be, the most likely first."""
        if with_files not in self._responses:
            self._responses[with_files] = self._fetch(with_files=with_files)
        own_name = os.path.basename(os.path.abspath(folder))
        return sorted(
            (row for row in self._responses[with_files] if name in ("", row["artifact"])),
            key=lambda row: (not row["is_deployed"], row["artifact"] != own_name),
        )

    def _fetch(self, *, with_files: bool) -> list[dict[str, Any]]:
        try:
            response = self._client.post(self._path, {"with_files": with_files}, key=None)
        except CommandError as error:
            if error.problem.get("status") != 404:
                raise
            return []  # Gatehouse 0.6.0
        self._is_server_current = True
        return list(response["folders"])

    def _warn_about_ignored_files(self, folder: str, changes: Sequence[tuple[str, str]]) -> None:
        for change, path in changes:
            if change == "missing" and os.path.isfile(os.path.join(folder, path)):
                self._client.console.warn(
                    f"--exclude leaves out {path}, which is registered, so it counts as missing. "
                    "Use register --exclude instead."
                )
                return


def has_version_files(reader: FolderReader, version: Mapping[str, Any]) -> bool:
    """Count the files first, so that logs and uploads are not hashed for another artifact."""
    count, exclude = version["file_count"], version["exclude"]
    if count is not None and not reader.has_file_count(count, exclude):
        return False
    return bool(compute_folder_digest(reader.read(exclude).files) == version["compared_digest"])


def resembles_version(folder: str, version: Mapping[str, Any]) -> bool:
    """Return whether the folder has the artifact's name, its earlier location or most of its paths."""
    if os.path.basename(os.path.abspath(folder)) == version["artifact"]:
        return True
    present = sum(os.path.lexists(os.path.join(folder, file["path"])) for file in version["files"])
    return build_file_uri(folder) in version["uris"] or 2 * present > len(version["files"])


def list_folder_changes(reader: FolderReader, version: Mapping[str, Any]) -> list[tuple[str, str]]:
    """What cannot be read is not known to be missing."""
    if not version["files"]:
        return []
    content = reader.read(version["exclude"])
    unread = tuple(
        f"/{row.path}/".replace("//", "/") for row in content.problems if row.may_have_content
    )
    changes = compare_files(content.files, version["files"])
    return [(change, path) for change, path in changes if not f"/{path}/".startswith(unread)]


def describe_matching_folder(reader: FolderReader, version: Mapping[str, Any]) -> dict[str, Any]:
    """Another artifact can have the same digest without these exclusions."""
    return {
        "digest": version["digest"],
        "uri": build_file_uri(reader.folder),
        **({"artifact": version["artifact"]} if version["exclude"] else {}),
        **describe_folder_problems(reader.read(version["exclude"])),
    }


def describe_other_folder(
    reader: FolderReader, closest: Mapping[str, Any] | None, *, has_changes: bool
) -> dict[str, Any]:
    content = reader.read(closest["exclude"] if closest else ())
    if not (content.files or content.problems):
        return {}
    item: dict[str, Any] = {
        "uri": build_file_uri(reader.folder),
        **describe_folder_problems(content),
    }
    if has_changes or not any(entry.may_have_content for entry in content.problems):
        item["digest"] = compute_folder_digest(content.files)
    elif closest:
        item["artifact"] = closest["artifact"]
    if not closest and len(content.files) <= MAX_FOLDER_FILES:
        item["files"] = [
            describe_running_file(
                os.path.join(reader.folder, path), digest=f"sha256:{file['sha256']}"
            )
            for path, file in content.files.items()
        ]
    return item


def describe_folder_problems(content: FolderContent) -> dict[str, str]:
    if not content.problems:
        return {}
    first, more = content.problems[0], len(content.problems) - 1
    fix = "Let the job read it" if first.may_have_content else "Remove it"
    return {
        "error": f"Cannot read {make_printable(first.path, 200) or 'the folder'}: {first.problem}. "
        f"{fix}, or leave it out with --exclude.{f' Other unreadable paths: {more}.' if more else ''}"
    }


def build_comparison(artifact: str, changes: Sequence[tuple[str, str]]) -> dict[str, Any]:
    files = [
        {"change": change, "path": make_printable(path, 300)}
        for change, path in changes[:MAX_DIFFERING_FILES]
    ]
    return {"artifact": artifact, "total": len(changes), "files": files}


# ── snapshot.py ───────────────────────────────────────────────────────────────────────────────────
# The ``snapshot`` command.

MAX_SNAPSHOT_BYTES = 1536 * 1024


def add_snapshot_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``snapshot``."""
    parser.add_argument("environment", type=parse_environment)
    help_text = (
        "a file, folder, digest or IMAGE@DIGEST, optionally after ARTIFACT=; use - to read images "
        "from standard input (the default)"
    )
    parser.add_argument("items", type=require_non_empty, nargs="*", metavar="ITEM", help=help_text)
    add_string_options(
        parser, source="name of this host or job (default: the host name, or ci in CI)"
    )
    help_text = "longest time between reports, such as 30m (default: unchanged, at first 1h)"
    parser.add_argument("--interval", type=parse_duration, help=help_text)
    help_text = (
        "name or end of a path to leave out of folders, such as '*.log', besides the exclusions from "
        "register; can be repeated"
    )
    parser.add_argument(
        "--exclude",
        type=require_non_empty,
        action="append",
        default=[],
        help=help_text,
        metavar="PATTERN",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show the differences, and record nothing"
    )


def handle_snapshot(client: ApiClient, args: argparse.Namespace) -> int:
    """Report the live state of an environment, from a host or a scheduled job."""
    from socket import gethostname

    console = client.console
    path = f"{client.project_path}environments/{args.environment}/snapshots/"
    folders = FolderInspector(client, path, args.exclude)
    items, is_complete = collect_items(args, folders, console)
    if args.items and "-" not in args.items:
        require_any_digest(items)
    shorten_file_lists(items)
    source = args.source or ("ci" if detect_ci().marker or os.environ.get("CI") else gethostname())
    body: dict[str, Any] = {"source": source, "dry_run": args.dry_run, "artifacts": items}
    body.update(folders.describe_exclusions())
    if args.interval != "":
        body["interval_seconds"] = int(args.interval)
    result = console.result = client.post(path, body, key=None)
    count, verb = len(items), "Would report" if args.dry_run else "Reported"
    console.info(
        f"{verb} {count} item{'' if count == 1 else 's'} in {args.environment} as {source}."
    )
    if "config_change" in result:
        console.warn(
            "The longer interval needs a second person: "
            f"{client.url}/config-changes/{result['config_change']}/"
        )
        result.update(client.post(path, {**body, "dry_run": True}, key=None))  # for the differences
    unverified = result.get("unverified", [])
    if result.get("why_not") and not unverified:
        console.warn(f"The live state is unknown. {result['why_not']}")
    for message in (*unverified, *result.get("differences", ())):
        console.warn(message)
    has_failed = unverified and any(item.keys() & {"error", "download_metadata"} for item in items)
    return EXIT_SUCCESS if is_complete and not has_failed else EXIT_FAILURE


def collect_items(
    args: argparse.Namespace, folders: FolderInspector, console: Console
) -> tuple[list[dict[str, Any]], bool]:
    """Return the distinct items, and whether every argument had one."""
    items, is_complete = [], True
    for argument in args.items or ["-"]:
        if argument == "-":
            found = describe_standard_input(console)
        else:
            found = describe_running_item(argument, folders)
        if not found:
            is_complete = False
            console.warn(f"Found nothing in {'standard input' if argument == '-' else argument}.")
        items += found
    return list({str(item): item for item in items}.values()), is_complete


def describe_standard_input(console: Console) -> list[dict[str, Any]]:
    """An unreadable line stays on the host, because it could contain anything."""
    text = read_snapshot_input()
    items, unreadable = parse_snapshot_input(text)
    if len(items) > 1 and is_indented_repo_digests(text):
        console.warn(
            f"Reading the JSON list as {len(items)} containers. If it is the RepoDigests of one "
            "image, print it on one line, as jq -c does."
        )
    for line in filter(merges_repositories, map(str.strip, text.splitlines())):
        console.warn(
            f"Reading {line!r:.400} as the RepoDigests of one image, so only one of its digests has "
            "to be approved. If these are separate containers, print each on its own line."
        )
    for line in unreadable:
        console.warn(f"Cannot read {line!r:.200} in standard input.")
    error = "A line of the job's input is not an image with a digest. Check the job's log."
    return [*items, {"error": error}] if unreadable else items


def describe_running_item(argument: str, folders: FolderInspector) -> list[dict[str, Any]]:
    """Return the item, or nothing for a missing path or an empty folder: a deleted file is a change."""
    named = None if os.path.lexists(argument) else NAMED_ITEM.fullmatch(argument)
    name, text = named.groups() if named else ("", argument)
    if os.path.isdir(text):
        item = folders.describe(text, name)
    elif ":" in text[2:] and not (os.path.isabs(text) or os.path.isfile(text)):
        item = parse_running_image(text)
    else:
        item = describe_running_path(text)
    return [{**item, "artifact": name} if name else item] if item else []


def describe_running_path(path: str) -> dict[str, Any]:
    try:
        os.stat(path)  # isfile() hides a denied access
        if os.path.isfile(path):
            return describe_running_file(path, digest=describe_file(path)["digest"])
    except (FileNotFoundError, NotADirectoryError):
        pass
    except OSError as error:
        message = f"Cannot read the file: {error.strerror}. Let the job read it."
        return describe_running_file(path, error=message)
    return {}


def require_any_digest(items: list[dict[str, Any]]) -> None:
    """Arguments that are all tags are a usage error. In standard input, they are what a platform knows."""
    if items and not any(
        "digest" in row or row.get("uri", "").startswith("file:") for row in items
    ):
        raise CommandError(EXIT_USAGE, f"{items[0]['error']} Nothing was reported.")


def shorten_file_lists(items: list[dict[str, Any]]) -> None:
    """Report the largest folders only as a whole, until the request is small enough."""
    size = len(json.dumps(items))
    for item in sorted(items, key=lambda item: -len(item.get("files", ()))):
        if size > MAX_SNAPSHOT_BYTES:
            size -= len(json.dumps(item.pop("files", ())))


# ── main.py ───────────────────────────────────────────────────────────────────────────────────────

VERSION = "0.7.0"


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="gatehouse", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--version", action="version", version=f"gatehouse {VERSION}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    groups = {"": commands}
    common = build_common_parser()
    for command, (handler, add_arguments) in COMMANDS.items():
        group, _, name = command.rpartition(" ")
        if group not in groups:
            parent = commands.add_parser(group, help=COMMAND_GROUPS[group])
            groups[group] = parent.add_subparsers(dest="command", required=True, metavar="COMMAND")
        description = handler.__doc__
        subparser = groups[group].add_parser(
            name, parents=[common], help=description, description=description
        )
        subparser.set_defaults(command=command)
        if command in FAIL_OPEN_COMMANDS:
            add_fail_open_option(subparser)
        if add_arguments:
            add_arguments(subparser)
    return parser


def parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    """Parse the command line. Omitted options become empty strings."""
    parser = build_parser()
    words = list(sys.argv[1:] if argv is None else argv)
    args, extra = parser.parse_known_args(words)
    if (
        args.command == "snapshot"
        and not any(word.startswith("-") and word != "-" for word in extra)
        and all(extra)
    ):
        args.items += extra  # before Python 3.12, argparse rejects items after an option
    elif extra:
        parser.error(f"unrecognized arguments: {' '.join(extra)}")
    if args.command == "deploy" and "--" in words:  # argparse drops a "--" within the command
        args.program = words[words.index("--") + 1 :]
        if not args.program:
            parser.error("the deployment command must follow --")
    if args.command == "register" and not (args.references or args.model):
        parser.error("register needs an image or a file, or --model NAME/N")
    for name, value in vars(args).items():
        if value is None:
            setattr(args, name, "")
    return args


COMMANDS: dict[str, tuple[Callable[[ApiClient, argparse.Namespace], int], Any]] = {
    "can-skip-build": (handle_can_skip_build, None),
    "register": (handle_register, add_register_arguments),
    "report": (handle_report, add_report_arguments),
    "release": (handle_release, add_release_arguments),
    "request": (handle_request, add_request_arguments),
    "ship": (handle_ship, add_ship_arguments),
    "rollback": (handle_rollback, add_rollback_arguments),
    "wait": (handle_wait, add_wait_arguments),
    "checkout": (handle_checkout, add_checkout_arguments),
    "deploy": (handle_deploy, add_deploy_arguments),
    "finish": (handle_finish, add_finish_arguments),
    "check": (handle_check, add_check_arguments),
    "verify": (handle_verify, add_verify_arguments),
    "status": (handle_status, add_environment_argument),
    "snapshot": (handle_snapshot, add_snapshot_arguments),
    "stop": (handle_stop, add_stop_arguments),
    "unpin": (handle_unpin, add_unpin_arguments),
    "record-fix": (handle_record_fix, add_record_fix_arguments),
    "withdraw": (handle_withdraw, add_withdraw_arguments),
    "change-report": (handle_change_report, add_change_report_arguments),
    "doctor": (handle_doctor, None),
    "config export": (handle_config_export, add_config_export_arguments),
    "config plan": (handle_config_plan, add_config_plan_arguments),
    "config apply": (handle_config_apply, add_config_apply_arguments),
}
"""The handler of each command, and the function that adds its arguments."""
FAIL_OPEN_COMMANDS = {
    "can-skip-build",
    "register",
    "report",
    "release",
    "request",
    "ship",
    "wait",
    "deploy",
    "finish",
    "check",
    "status",
}
COMMAND_GROUPS = {"config": "Export, plan and apply the configuration as YAML."}


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    escape_unencodable_output()
    args = parse_arguments(argv)
    console = Console(as_json=args.output == "json", quiet=args.quiet)
    client = None
    try:
        if getattr(args, "wait_for", "") in ("queued", "clearance"):  # a deployment follows
            stop_with_job(console)
        client = ApiClient(args, console)
        select_build(client, args)
        return console.finish(COMMANDS[args.command][0](client, args))
    except (CommandError, *UNEXPECTED_ERRORS) as error:
        failure = to_command_error(error)
        console.warn(failure.message)
        partial = console.result if failure is error else {}  # it may be the unexpected response
        console.result = {**partial, "detail": failure.message, **failure.problem}
        if client and may_fail_open(client, failure, args):
            if getattr(args, "detach", False) and "change_request" not in partial:
                console.warn("Nothing was requested, so Gatehouse will start no deployment.")
                return console.finish(EXIT_UNKNOWN)
            console.warn(
                "Continuing because of --fail-open. Gatehouse's record of this build is incomplete."
            )
            console.result["failed_open"] = True
            return console.finish(EXIT_SUCCESS)
        return console.finish(failure.status)
    except KeyboardInterrupt:
        console.warn("Interrupted.")
        return console.finish(EXIT_UNKNOWN)


def may_fail_open(client: ApiClient, error: CommandError, args: argparse.Namespace) -> bool:
    """Return whether the error is an outage, or may follow from one. ``deploy`` handles its own."""
    if not client.fail_open or args.command in ("deploy", "can-skip-build"):
        return False
    if not isinstance(error, MissingBuildError):
        return error.is_outage
    try:
        rows = list(client.paginate(f"{client.project_path}environments/"))
    except CommandError as second:
        return second.is_outage
    is_detached = getattr(args, "detach", False)
    name = "" if is_detached else getattr(args, "environment", "")
    modes = {
        row.get("report_only")
        for row in rows
        if name in ("", row["name"]) and not row["retired_at"]
    }
    # A deployment to any of them may depend on "wait" or "--detach".
    return modes == {True} if args.command == "wait" or is_detached else True in modes


if __name__ == "__main__":
    sys.exit(main())
