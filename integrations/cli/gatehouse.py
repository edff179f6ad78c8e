#!/usr/bin/env python3
# Generated from integrations/cli/src/ by `python -m devkit.build_programs`. Do not edit.
"""Take a build to an environment, from a pipeline: the command line client of Gatehouse.

    gatehouse register IMAGE@sha256:… --report 'reports/*.xml'   tell what was built, and how it was tested
    gatehouse release                                            seal what was registered as one release
    gatehouse request production --wait                          ask for the environment, wait for the verdict

    gatehouse ship production --artifact IMAGE@sha256:… --report report.xml --wait       all of it in one call

Set GATEHOUSE_URL and GATEHOUSE_PROJECT. The token is GATEHOUSE_TOKEN, or none at all where the CI gives its
jobs an identity that the portal trusts. Version, commit, authors and the build's address come from Git and
the CI's own variables. Everything may be run twice.

Exit status: 0 yes · 1 no · 2 wrong use · 3 could not tell · 4 not allowed · 8 still pending.

Needs Python 3.9 or newer and nothing else. One file on purpose: the portal serves it at /cli/gatehouse.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import sys
import time
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence


# ── errors.py ─────────────────────────────────────────────────────────────────────────────────────
# Exit statuses and the exception that ends a command.

YES, NO, WRONG_USE, NOT_TOLD, NOT_ALLOWED, PENDING = 0, 1, 2, 3, 4, 8


class Stop(Exception):
    """Ends the command with an exit status and the sentence that explains it."""

    def __init__(
        self, status: int, sentence: str, problem: Mapping[str, Any] | None = None
    ) -> None:
        super().__init__(sentence)
        self.status = status
        self.sentence = sentence
        self.problem = dict(problem or {})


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
        raise Stop(WRONG_USE, f"{path} cannot be read: {error}.") from error


def read_bytes(path: str, most: int = -1) -> bytes:
    """Return a file's bytes."""
    try:
        with open(path, "rb") as file:
            return file.read(most)
    except OSError as error:
        raise Stop(WRONG_USE, f"{path} cannot be read: {error}.") from error


def files_named(patterns: Sequence[str]) -> list[str]:
    """Return the files; a pattern that the shell left alone is spelled out here."""
    from glob import glob

    found: list[str] = []
    for pattern in patterns:
        named = [pattern] if os.path.isfile(pattern) else sorted(glob(pattern, recursive=True))
        named = [path for path in named if os.path.isfile(path)]
        if not named:
            raise Stop(
                WRONG_USE, f"There is no file {pattern}. A report that is not there proves nothing."
            )
        found += [path for path in named if path not in found]
    return found


# ── process.py ────────────────────────────────────────────────────────────────────────────────────
# Running external programs.


def run(*command: str) -> Any:
    """Run a program and return how it went, None when there is none of that name."""
    import subprocess

    try:
        return subprocess.run(
            command, capture_output=True, text=True, check=False, encoding="utf-8", errors="replace"
        )
    except OSError:
        return None


# ── transport.py ──────────────────────────────────────────────────────────────────────────────────
# HTTP requests, directly or through a proxy.


class Answer:
    """What came back."""

    def __init__(self, status: int, headers: Mapping[str, str], content: bytes) -> None:
        self.status = status
        self.headers = headers
        self.content = content

    def document(self) -> Any:
        """Return the JSON in it, None when it holds none."""
        try:
            return json.loads(self.content)
        except ValueError:
            return None


def fetch(
    method: str,
    url: str,
    *,
    body: bytes | None = None,
    headers: Mapping[str, str] | None = None,
    ca_file: str = "",
    seconds: float = 60,
) -> Answer:
    """Make one call. Redirects are not followed: they would carry the token to wherever they lead."""
    # Neither urllib.request nor requests: both take longer to load than the whole command may.
    from http.client import HTTPConnection, HTTPSConnection
    from urllib.parse import urlsplit

    parts = urlsplit(url)
    place = parts.path or "/"
    target = f"{place}?{parts.query}" if parts.query else place
    sent = {"User-Agent": "gatehouse-cli", "Accept": "application/json", **(headers or {})}
    host, port, proxy = parts.hostname or "", parts.port, proxy_for(url)
    connection: HTTPConnection
    if parts.scheme == "https":
        import ssl

        believed = ssl.create_default_context(cafile=ca_file or None)
        at = (proxy.hostname, proxy.port or 8080) if proxy else (host, port)
        connection = HTTPSConnection(at[0] or "", at[1], timeout=seconds, context=believed)
        if proxy:
            connection.set_tunnel(host, port or 443, headers=proxy_sign_in(proxy))
    elif proxy:
        connection = HTTPConnection(proxy.hostname or "", proxy.port or 8080, timeout=seconds)
        target = f"http://{parts.netloc}{target}"
        sent.update(proxy_sign_in(proxy))
    else:
        connection = HTTPConnection(host, port, timeout=seconds)
    try:
        connection.request(method, target, body=body, headers=sent)
        response = connection.getresponse()
        said = {name.lower(): value for name, value in response.headers.items()}
        return Answer(response.status, said, response.read())
    finally:
        connection.close()


def proxy_for(url: str) -> Any:
    """Return the parts of the proxy's address that the environment names for this one, else None."""
    if not any(name.lower().endswith("_proxy") for name in os.environ):
        return None
    from urllib.parse import urlsplit
    from urllib.request import getproxies, proxy_bypass

    parts = urlsplit(url)
    named = getproxies().get(parts.scheme)
    if not named or proxy_bypass(parts.netloc):
        return None
    return urlsplit(named if "://" in named else f"http://{named}")


def proxy_sign_in(proxy: Any) -> dict[str, str]:
    """Return the header for a proxy that wants a name and a password."""
    if not proxy.username:
        return {}
    from base64 import b64encode
    from urllib.parse import unquote

    pair = f"{unquote(proxy.username)}:{unquote(proxy.password or '')}"
    return {"Proxy-Authorization": f"Basic {b64encode(pair.encode()).decode()}"}


# ── oidc.py ───────────────────────────────────────────────────────────────────────────────────────
# OIDC identity tokens from CI systems.

IDENTIFYING = (
    "repository_id", "repository_owner_id", "project_id", "namespace_id", "oidc.circleci.com/org-id",
    "oidc.circleci.com/project-id", "oidc.circleci.com/vcs-origin", "organization_id", "pipeline_id", "sub",
)  # fmt: skip
"""Claims by which portals trust jobs, of every CI."""


def spoken_of(identity: str) -> str:
    """Return by which claims a portal can trust this job; the token itself is shown to nobody."""
    from base64 import urlsafe_b64decode

    try:
        claims = json.loads(urlsafe_b64decode(identity.split(".")[1] + "=="))
    except (ValueError, IndexError):
        return "not known by a token that can be read"
    identifying = [f"{name} {claims[name]}" for name in IDENTIFYING if claims.get(name)]
    return ", ".join([f"issuer {claims.get('iss')}", *identifying])


class Identity:
    """How a CI vouches for a job."""

    def __init__(self, of_job: str, token: Callable[[str], str]) -> None:
        self.of_job = of_job
        """What is another in every job; only its hash is written anywhere."""
        self.token = token


def identity_source() -> Identity | None:
    """Return how this CI gives identity tokens, None where it gives none to this job."""
    env = os.environ
    if given_one := env.get("GATEHOUSE_ID_TOKEN"):  # GitLab's id_tokens, Jenkins' withCredentials
        return Identity(given_one, lambda _: given_one)
    if path := env.get("GATEHOUSE_ID_TOKEN_FILE"):  # Kubernetes renews the file
        return Identity(path, lambda _: read_text(path).strip())
    asked = {
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": of_github,
        "CIRCLE_WORKFLOW_JOB_ID": of_circleci,
        "BUILDKITE_JOB_ID": of_buildkite,
        "SYSTEM_ACCESSTOKEN": of_azure,
    }
    return next((Identity(env[name], ask) for name, ask in asked.items() if env.get(name)), None)


def of_github(audience: str) -> str:
    """Ask GitHub's runner; docs.github.com: "OpenID Connect reference", the two request variables."""
    from urllib.parse import quote

    url = f"{os.environ['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience={quote(audience, safe='')}"
    return asked_for(url, "GET", os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN", ""), "value")


def of_azure(_audience: str) -> str:
    """Ask Azure Pipelines, as azure-identity's AzurePipelinesCredential does; the audience is fixed there."""
    from urllib.parse import quote

    url = f"{os.environ['SYSTEM_OIDCREQUESTURI']}?api-version=7.1"
    if connection := os.environ.get("GATEHOUSE_SERVICE_CONNECTION_ID"):
        url += f"&serviceConnectionId={quote(connection, safe='')}"
    return asked_for(url, "POST", os.environ["SYSTEM_ACCESSTOKEN"], "oidcToken")


def asked_for(url: str, method: str, bearer: str, member: str) -> str:
    """Return the identity token that the CI's own server gives."""
    headers = {"Authorization": f"Bearer {bearer}", "X-TFS-FedAuthRedirect": "Suppress"}
    body = b"" if method == "POST" else None
    for pause in (1, 3, 0):
        try:
            answer = fetch(method, url, headers=headers, body=body)
            if answer.status < 300:
                return str(answer.document()[member])
            why = f"it answered {answer.status}"
        except (OSError, KeyError, TypeError) as error:
            why = str(error)
        time.sleep(pause)
    raise Stop(NOT_TOLD, f"The CI gave no identity token: {why}.")


def of_circleci(audience: str) -> str:
    """Ask CircleCI's agent; only the audience of a token can be chosen."""
    return said_by("circleci", "run", "oidc", "get", "--claims", json.dumps({"aud": audience}))


def of_buildkite(audience: str) -> str:
    """Ask Buildkite's agent; the ids are only in the token when they are asked for."""
    wanted = ("--audience", audience, "--lifetime", "300", "--claim", "organization_id,pipeline_id")
    return said_by("buildkite-agent", "oidc", "request-token", *wanted)


def said_by(*command: str) -> str:
    """Return what a program of the CI prints."""
    done = run(*command)
    if done is None or done.returncode or not done.stdout.strip():
        why = done.stderr.strip() if done else "it is not installed"
        raise Stop(NOT_TOLD, f"{command[0]} gave no identity token: {why}.")
    return str(done.stdout).strip()


# ── output.py ─────────────────────────────────────────────────────────────────────────────────────
# Text and JSON output.


def plain(text: object) -> str:
    """Return a text in one line that no CI takes for a command to itself.

    GitHub and Azure obey lines of a job's log such as ``::add-path::…`` and ``##vso[…]``; reasons and
    comments are written by people.
    """
    line = " ".join("".join(c if c.isprintable() else " " for c in str(text)).split())
    line = re.sub(r"##(?=\[|vso\[)", "# #", line)
    return f": {line[1:]}" if line.startswith("::") else line


class Voice:
    """What the command says: lines for people, or one JSON object on standard output."""

    def __init__(self, *, as_json: bool, quiet: bool) -> None:
        self.as_json = as_json
        self.quiet = quiet
        self.result: dict[str, Any] = {}

    def say(self, text: object) -> None:
        """Tell how it goes."""
        if not self.quiet:
            print(plain(text), file=sys.stderr if self.as_json else sys.stdout, flush=True)

    def item(self, text: object) -> None:
        """Tell one of several things."""
        if not self.quiet:
            print(f"  - {plain(text)}", file=sys.stderr if self.as_json else sys.stdout, flush=True)

    def warn(self, text: object) -> None:
        """Tell what is no reason to stop, also when quiet."""
        print(f"gatehouse: {plain(text)}", file=sys.stderr, flush=True)

    def end(self, status: int) -> int:
        """Write the result, where one was asked for."""
        if self.as_json:
            print(
                json.dumps({**self.result, "exit_status": status}, ensure_ascii=False), flush=True
            )
        return status


# ── token_cache.py ────────────────────────────────────────────────────────────────────────────────
# A private on-disk cache that shares an API token between the commands of one job.


def place_for(what: str) -> str:
    """Return where something waits for the job's next command; only this account may read there."""
    from hashlib import sha256
    from tempfile import gettempdir

    account = os.getuid() if hasattr(os, "getuid") else "me"
    folder = os.path.join(os.environ.get("RUNNER_TEMP") or gettempdir(), f"gatehouse-{account}")
    return os.path.join(folder, sha256(what.encode()).hexdigest())


def is_private(folder: str) -> bool:
    """Return whether the folder is there, and nobody else can have put it there or look into it."""
    os.makedirs(folder, mode=0o700, exist_ok=True)
    found = os.lstat(folder)
    return not hasattr(os, "getuid") or (
        found.st_uid == os.getuid() and found.st_mode & 0o170077 == 0o040000
    )


def read_kept(place: str) -> dict[str, Any]:
    """Return the token that an earlier command of this job got."""
    try:
        kept = json.loads(read_text(place)) if is_private(os.path.dirname(place)) else {}
    except (OSError, ValueError, Stop):
        return {}
    return kept if isinstance(kept, dict) else {}


def keep(place: str, text: str, *, first: bool = False) -> str:
    """Keep a text for the job's next command, and return what is there then.

    Args:
        first: what another command wrote before goes on standing.
    """
    new = f"{place}.{os.getpid()}"
    try:
        if not is_private(os.path.dirname(place)):
            return text
        with os.fdopen(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
            file.write(text)
        if not first:
            os.replace(new, place)
            return text
        try:
            os.link(new, place)
        except FileExistsError:
            text = read_text(place)
        os.unlink(new)
    except OSError:  # without it, some jobs can sign in only once
        pass
    return text


# ── api_client.py ─────────────────────────────────────────────────────────────────────────────────
# The Gatehouse API client: authentication, retries and error responses.

TRIES = 6
LONGEST_PAUSE = 30.0
RENEW_BEFORE = 180
"""Seconds before the end of a token that the CI's identity was exchanged for."""


class Portal:
    """The portal's REST API, with retries."""

    def __init__(self, settings: argparse.Namespace, voice: Voice) -> None:
        self.url = checked_url(settings.url)
        self.ca_file: str = settings.ca_file
        self.voice = voice
        self.sign_in = SignIn(settings, self)
        self._project: str = settings.project

    @property
    def project(self) -> str:
        """The beginning of the project's own addresses."""
        if not re.fullmatch(r"[\w-]+", self._project):
            raise Stop(WRONG_USE, "Name the project: --project or GATEHOUSE_PROJECT.")
        return f"projects/{self._project}/"

    def get(self, path: str, **query: str) -> Any:
        """Return what is there."""
        return self.ask("GET", with_query(path, query)).document()

    def pages(self, path: str, **query: str) -> Iterator[Any]:
        """Yield every row of a list."""
        url: str | None = with_query(path, query)
        while url:
            page = self.ask("GET", url).document()
            yield from page["results"]
            url = (page.get("next") or "").partition("/api/v1/")[2]

    def post(self, path: str, document: Mapping[str, Any], *, key: str = "") -> Any:
        """Do something, once: every try has the same key."""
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
        """Make a call until it is answered, and refuse what is no good answer.

        Args:
            key: makes the call one and the same with an earlier one; of its own when empty.
            known: the ETag of the answer that one has.
            is_open: for calls without a token.
        """
        headers = {"Content-Type": content_type} if body is not None else {}
        if method == "POST":
            headers["Idempotency-Key"] = key or os.urandom(16).hex()
        if known:
            headers["If-None-Match"] = known
        if not is_open:
            headers["Authorization"] = f"Bearer {self.sign_in.token()}"
        answer = self._persist(method, path, body, headers)
        if answer.status == 304 or (answer.status < 300 and answer.document() is not None):
            return answer
        raise refusal(answer, self.url)

    def _persist(
        self, method: str, path: str, body: bytes | None, headers: Mapping[str, str]
    ) -> Answer:
        from http.client import HTTPException

        why, pause = "", 0.0
        for tried in range(TRIES):
            time.sleep(pause)
            pause = float(min(2**tried, LONGEST_PAUSE))
            try:
                url = f"{self.url}/api/v1/{path}"
                answer = fetch(method, url, body=body, headers=headers, ca_file=self.ca_file)
            except (OSError, HTTPException) as error:
                if "CERTIFICATE" in str(error):
                    raise Stop(
                        NOT_TOLD, f"{error}. Name the authority's file: --ca-file."
                    ) from error
                why = f"{type(error).__name__}: {error}"
                continue
            if not may_try_again(answer):
                return answer
            why = f"it answered {answer.status}"
            pause = min(max(pause, seconds_in(answer.headers.get("retry-after"))), LONGEST_PAUSE)
        raise Stop(NOT_TOLD, f"{self.url} gave no answer in {TRIES} tries; last time: {why}.")


def checked_url(url: str) -> str:
    """Return the portal's address as it is put before others."""
    if not re.match(r"https?://[^/]", url):
        raise Stop(
            WRONG_USE,
            "Name the portal: --url or GATEHOUSE_URL, such as https://gatehouse.example.com.",
        )
    return url.rstrip("/")


def with_query(path: str, query: Mapping[str, str]) -> str:
    """Return the address with its query."""
    from urllib.parse import urlencode

    return f"{path}?{urlencode(query)}" if query else path


def may_try_again(answer: Answer) -> bool:
    """Return whether the same call may be answered otherwise in a moment."""
    if answer.status == 409:
        return (answer.document() or {}).get("code") == "still_in_progress"
    return answer.status == 429 or answer.status >= 500


def seconds_in(header: str | None) -> float:
    """Return the seconds of a Retry-After that names them."""
    return float(header) if header and header.isdecimal() else 0.0


def refusal(answer: Answer, url: str) -> Stop:
    """Return what an answer means that is no good one."""
    problem = answer.document()
    if answer.status < 300:
        return Stop(NOT_TOLD, f"{url} answers, but not as Gatehouse does. Is the address right?")
    if answer.status < 400:
        place = answer.headers.get("location", "elsewhere")
        return Stop(
            WRONG_USE, f"{url} leads on to {place}. Set GATEHOUSE_URL to where the portal is."
        )
    if not isinstance(problem, dict):
        problem = {}
    sentence = problem.get("detail") or f"{url} answered {answer.status}."
    if answer.status == 404:
        sentence += " If it is there, this account has no role that shows it."
    meaning = {401: NOT_ALLOWED, 403: NOT_ALLOWED, 404: NOT_ALLOWED, 409: NO}
    return Stop(meaning.get(answer.status, WRONG_USE), sentence, problem)


class SignIn:
    """The token: one that was given to the pipeline, or one for the CI's own word about the job."""

    def __init__(self, settings: argparse.Namespace, portal: Portal) -> None:
        self.portal = portal
        self.given = os.environ.get("GATEHOUSE_TOKEN", "").strip()
        if settings.token_file:
            self.given = read_text(settings.token_file).strip()
        self.project: str = settings.project
        self.uses_identity = not settings.no_oidc
        self._exchanged: dict[str, Any] = {}

    def token(self) -> str:
        """Return a token that is good for a while."""
        if self.given:
            return self.given
        source = identity_source() if self.uses_identity else None
        if source is None:
            raise Stop(
                NOT_ALLOWED,
                "There is no token. Set GATEHOUSE_TOKEN, or let the CI give this job an identity token "
                "(GitHub: permissions: id-token: write; GitLab: id_tokens).",
            )
        place = place_for(f"{self.portal.url} {self.project} {source.of_job}")
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = read_kept(place)
        if self._exchanged.get("renew_at", 0) <= time.time():
            self._exchanged = self._exchange(source, place)
            keep(place, json.dumps(self._exchanged))
        return str(self._exchanged["token"])

    def _exchange(self, source: Identity, place: str) -> dict[str, Any]:
        audience = self.portal.ask("GET", "ci/audience/", is_open=True).document()["audience"]
        identity = source.token(audience)
        body = {"token": identity, **({"project": self.project} if self.project else {})}
        # Some CIs give one identity for a whole job: all its commands show the same word with it.
        word = keep(f"{place}.word", os.urandom(16).hex(), first=True)
        try:
            answer = self.portal.ask(
                "POST", "ci/tokens/", body=json.dumps(body).encode(), key=word, is_open=True
            )
        except Stop as stop:
            if stop.problem.get("code", "").startswith("identity_"):
                self.portal.voice.warn(f"This job is {spoken_of(identity)}.")
            raise
        given = answer.document()
        lasts = seconds_until(given["expires_at"], answer.headers.get("date"))
        self.portal.voice.say(f"Signed in as {given['service_account']} by the word of this CI.")
        return {"token": given["token"], "renew_at": time.time() + max(lasts - RENEW_BEFORE, 5)}


def seconds_until(end: str, date: str | None) -> float:
    """Return how long a token lasts by the portal's own clock; that of a runner may be wrong."""
    from datetime import datetime
    from email.utils import parsedate_to_datetime

    now = parsedate_to_datetime(date).timestamp() if date else time.time()
    moment = datetime.fromisoformat(end.replace("Z", "+00:00"))  # noqa: FURB162 -- Python 3.9
    return moment.timestamp() - now


# ── arguments.py ──────────────────────────────────────────────────────────────────────────────────
# Command-line arguments of the subcommands.

_TIME = re.compile(r"(\d+)([smhd]?)")
_SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


def duration(text: str) -> float:
    """Return the seconds of 90, 30m or 2h."""
    found = _TIME.fullmatch(text)
    if found is None:
        raise argparse.ArgumentTypeError(f"{text!r} is no time. Write 90, 30m or 2h.")
    return float(found[1]) * _SECONDS[found[2]]


class InOrder(argparse.Action):
    """Keeps flags in the order in which they came: a report is about the artifact before it."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        """Note one."""
        namespace.things = [*(namespace.things or ()), (self.option_strings[0], values)]


def given(value: str) -> str:
    """Refuse an empty value: a variable that is not set must not mean the default."""
    if not value.strip():
        raise argparse.ArgumentTypeError("it is empty; is the variable set?")
    return value


def approval_job(job: str) -> str:
    """Refuse to leave a job on hold where there is none."""
    if not os.environ.get("CIRCLE_WORKFLOW_ID"):
        raise argparse.ArgumentTypeError("only CircleCI has approval jobs. Use --wait.")
    return given(job)


def texts(parser: argparse.ArgumentParser, **flags: str) -> None:
    """Add flags that take a text; each may be a variable too: --since is GATEHOUSE_SINCE."""
    for name, help_text in flags.items():
        default = os.environ.get(f"GATEHOUSE_{name.upper()}") or None
        flag = f"--{name.replace('_', '-')}"
        parser.add_argument(flag, type=given, default=default, help=help_text, metavar="…")


def for_every_command() -> argparse.ArgumentParser:
    """Return the flags that all commands take."""
    flags = argparse.ArgumentParser(add_help=False)
    texts(
        flags,
        url="where the portal is",
        project="the project's short name",
        version="of this build; the tag that is built, or else the commit",
        token_file="holds the token; - is standard input",
        ca_file="certificates (PEM) under which the portal is believed",
    )
    flags.add_argument("--no-oidc", action="store_true", help="do not sign in by the CI's word")
    output = os.environ.get("GATEHOUSE_OUTPUT", "text")
    flags.add_argument("--output", choices=("text", "json"), default=output)
    flags.add_argument("--quiet", action="store_true", help="print problems only")
    return flags


def about_artifacts(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about something that was built."""
    texts(
        parser,
        name="of the artifact, where it is not that of the image or the file",
        kind="image, model, dataset, package, chart or file",
        since="the last release, as a tag or commit: authors are counted from there",
    )


def about_reports(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about a report."""
    texts(
        parser,
        report_name="the job or check that the report is of",
        report_kind="of the report; the portal finds it out",
    )


def about_requests(parser: argparse.ArgumentParser) -> None:
    """Add what can be said when one asks for an environment."""
    parser.add_argument("environment", type=given)
    texts(
        parser,
        reason="what it is for; people decide by it",
        not_before="when to begin at the earliest, as 2027-01-10T07:00:00+01:00",
        when="next_window, to begin when the next change window opens",
        ticket="key or address of the ticket that asks for it",
        incident="number or address of the incident that an emergency change mends",
    )
    kinds = ("promotion", "rollback", "emergency")
    parser.add_argument("--change-kind", choices=kinds, default="promotion")
    either = parser.add_mutually_exclusive_group()
    either.add_argument("--wait", action="store_true", help="wait for the verdict")
    help_text = "the approval job of CircleCI behind this one; Gatehouse approves it"
    either.add_argument("--hold", type=approval_job, help=help_text, metavar="JOB")


RUN_HELP = "id of this pipeline run, which uses up the approval; default: the CI's own"


def about_waiting(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about the wait for a verdict."""
    ends = ("deployed", "approved", "clearance")
    help_text = "use clearance if this pipeline deploys: approved is also true during a freeze"
    parser.add_argument("--for", dest="wait_for", choices=ends, default="deployed", help=help_text)
    texts(parser, run=RUN_HELP)
    parser.add_argument("--timeout", type=duration, default=3600.0, help="90, 30m or 2h; 1h")
    more = "go on waiting while a gate blocks, such as for a report of another job"
    parser.add_argument("--through-blocks", action="store_true", help=more)
    texts(parser, dotenv="a file to leave the change request's number in")


def of_register(parser: argparse.ArgumentParser) -> None:
    """Add the words of register."""
    parser.add_argument("what", type=given, metavar="IMAGE@DIGEST|FILE")
    parser.add_argument("--report", type=given, action="append", metavar="FILE", help="about it")
    about_artifacts(parser)
    about_reports(parser)


def of_report(parser: argparse.ArgumentParser) -> None:
    """Add the words of report."""
    parser.add_argument("files", type=given, nargs="+", metavar="FILE")
    texts(parser, artifact="what it is about, where there are several")
    about_reports(parser)


def of_release(parser: argparse.ArgumentParser) -> None:
    """Add the words of release."""
    help_text = "one that is in it; all that are registered as this version, when left out"
    parser.add_argument("--artifact", type=given, action="append", metavar="NAME", help=help_text)
    texts(parser, notes_file="what is new in it")


def of_request(parser: argparse.ArgumentParser) -> None:
    """Add the words of request."""
    about_requests(parser)
    about_waiting(parser)


def of_ship(parser: argparse.ArgumentParser) -> None:
    """Add the words of ship."""
    what: dict[str, Any] = {"action": InOrder, "type": given, "dest": "things"}
    parser.add_argument("--artifact", metavar="IMAGE@DIGEST|FILE", help="once for each", **what)
    parser.add_argument("--report", metavar="FILE", help="about the artifact before it", **what)
    texts(parser, since="the last release, as a tag or commit: authors are counted from there")
    parser.set_defaults(name="", kind="")
    about_reports(parser)
    of_request(parser)


def of_wait(parser: argparse.ArgumentParser) -> None:
    """Add the words of wait."""
    parser.add_argument("change_request", type=given, nargs="?", metavar="CR-42")
    about_waiting(parser)


def of_finish(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of finish."""
    parser.add_argument("environment", type=given)
    parser.add_argument("--result", choices=("succeeded", "failed"), required=True)
    texts(parser, comment="details, such as why it failed", run=RUN_HELP)


def of_verify(parser: argparse.ArgumentParser) -> None:
    """Add the words of verify."""
    parser.add_argument("what", type=given, metavar="IMAGE@DIGEST|FILE")
    parser.add_argument("--environment", type=given, required=True)
    about_artifacts(parser)


def of_withdraw(parser: argparse.ArgumentParser) -> None:
    """Add the words of withdraw."""
    parser.add_argument("change_request", type=given, metavar="CR-42")
    texts(parser, comment="why")


def of_environment(parser: argparse.ArgumentParser) -> None:
    """Add the words of what is asked about an environment."""
    parser.add_argument("environment", type=given)


# ── ci.py ─────────────────────────────────────────────────────────────────────────────────────────
# CI system detection and the variables that describe a build.


class Ci:
    """Where a CI says what it builds; names in braces are its variables."""

    def __init__(
        self, name: str, marker: str, *, tag: str, commit: str, home: str, build: str, run: str
    ) -> None:
        self.name = name
        self.marker = marker
        self.tag = tag
        self.commit = commit
        self.home = home
        self.build = build
        self.run = run


KNOWN_CIS = (
    Ci("GitHub Actions", "GITHUB_ACTIONS", tag="{GITHUB_REF}", commit="{GITHUB_SHA}", run="{GITHUB_RUN_ID}",
       home="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}",
       build="{GITHUB_SERVER_URL}/{GITHUB_REPOSITORY}/actions/runs/{GITHUB_RUN_ID}"),
    Ci("GitLab", "GITLAB_CI", tag="refs/tags/{CI_COMMIT_TAG}", commit="{CI_COMMIT_SHA}",
       home="{CI_PROJECT_URL}", build="{CI_PIPELINE_URL}", run="{CI_PIPELINE_ID}"),
    Ci("CircleCI", "CIRCLECI", tag="refs/tags/{CIRCLE_TAG}", commit="{CIRCLE_SHA1}",
       home="{CIRCLE_REPOSITORY_URL}", build="{CIRCLE_BUILD_URL}", run="{CIRCLE_WORKFLOW_ID}"),
    Ci("Buildkite", "BUILDKITE", tag="refs/tags/{BUILDKITE_TAG}", commit="{BUILDKITE_COMMIT}",
       home="{BUILDKITE_REPO}", build="{BUILDKITE_BUILD_URL}", run="{BUILDKITE_BUILD_ID}"),
    Ci("Azure Pipelines", "TF_BUILD", tag="{BUILD_SOURCEBRANCH}", commit="{BUILD_SOURCEVERSION}",
       home="{BUILD_REPOSITORY_URI}", run="{BUILD_BUILDID}",
       build="{SYSTEM_COLLECTIONURI}{SYSTEM_TEAMPROJECT}/_build/results?buildId={BUILD_BUILDID}"),
    Ci("Jenkins", "JENKINS_URL", tag="refs/tags/{TAG_NAME}", commit="{GIT_COMMIT}",
       home="{GIT_URL}", build="{BUILD_URL}", run="{BUILD_TAG}"),
)  # fmt: skip


def filled(template: str) -> str:
    """Return the text with the values of its variables; nothing when one is missing."""
    names = re.findall(r"\{(\w+)\}", template)
    if not all(os.environ.get(name) for name in names):
        return ""
    return template.format(**{name: os.environ[name] for name in names})


def this_ci() -> Ci:
    """Return the CI that runs this job, or one that knows nothing."""
    nobody = Ci("no CI that is known here", "", tag="", commit="", home="", build="", run="")
    return next((ci for ci in KNOWN_CIS if os.environ.get(ci.marker)), nobody)


def run_id(settings: argparse.Namespace) -> str:
    """Return the id of this pipeline run. Outside a known CI, one shell or script is one run."""
    from socket import gethostname

    return str(settings.run or filled(this_ci().run) or f"{gethostname()}-{os.getppid()}")[-120:]


# ── git.py ────────────────────────────────────────────────────────────────────────────────────────
# Commits and authors from the Git checkout.

FROM_THE_BEGINNING = "0" * 40
MOST_COMMITS = 200
"""People read them; more would be skipped."""


class Checkout:
    """The Git repository that this is run in, if it is in one."""

    def __init__(self) -> None:
        found = run("git", "rev-parse", "--verify", "HEAD")
        self.why_not = ""
        if found is None:
            self.why_not = "there is no git on this machine"
        elif found.returncode and self.git("rev-parse", "--git-dir"):
            self.why_not = "this repository has no commit yet"
        elif found.returncode:
            self.why_not = found.stderr.strip() or "this is no Git repository"
        self.commit = "" if self.why_not else str(found.stdout).strip()

    def git(self, *words: str) -> str | None:
        """Return what git prints; None when it refuses."""
        done = run("git", *words)
        return str(done.stdout).strip() if done is not None and not done.returncode else None

    def home(self) -> str:
        """Return where the repository lies; never with the password that a CI put there."""
        url = filled(this_ci().home) or self.git("remote", "get-url", "origin") or ""
        return re.sub(r"^(\w+://)[^/@]*@", r"\1", url)[:500]

    def since(self, named: str, registered: Iterable[str]) -> str:
        """Return the commit of the last release: the one that is named, else the last one registered."""
        if named:
            commit = self.git("rev-parse", "--verify", "--quiet", f"{named}^{{commit}}")
            if commit is None:
                raise Stop(
                    WRONG_USE,
                    f"This clone has no commit {named!r}. Fetch the tags and the whole history.",
                )
            return commit
        for commit in registered:
            if commit == self.commit or not re.fullmatch(r"[0-9a-f]{7,64}", commit):
                continue
            if self.git("merge-base", "--is-ancestor", commit, self.commit) is not None:
                return commit
        return FROM_THE_BEGINNING

    def starting_commit(self, project_created_at: str) -> str:
        """Return the last commit from before the project existed, never HEAD; empty if there is none."""
        from calendar import timegm

        created = timegm(time.strptime(project_created_at[:19], "%Y-%m-%dT%H:%M:%S"))
        form = "--format=%H %at %ct"
        log = self.git("log", "--no-show-signature", "--first-parent", form, self.commit, "--")
        start = ""
        # Oldest first, so that a backdated commit cannot move the start past newer ones.
        for commit, *times in map(str.split, reversed((log or "").splitlines()[1:])):
            if max(map(int, times), default=created) >= created:
                break
            start = commit
        return start

    def authors(self, since: str) -> tuple[list[dict[str, str]], bool]:
        """Return everybody whom a commit after that one names, and whether the clone hides some."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        form = (
            "%x00%H%n%an <%ae>%n%cn <%ce>%n%aN <%aE>%n%cN <%cE>%n"
            "%(trailers:key=Co-authored-by,valueonly)"
        )
        span = self.commit if since == FROM_THE_BEGINNING else f"{since}..{self.commit}"
        log = self.git(
            "--no-replace-objects", "log", "--no-show-signature", f"--format={form}", span, "--"
        )
        if log is None:
            raise Stop(WRONG_USE, f"git could not tell who wrote {span}.")
        people: dict[str, dict[str, str]] = {}
        commits = set()
        for each in log.split("\0")[1:]:
            commit, *lines = each.splitlines()
            commits.add(commit)
            for line in lines:
                found = re.fullmatch(r"\s*(.*?)\s*<([^<>]*)>\s*", line)
                if found and any(found.groups()):
                    name, email = found.groups()
                    people.setdefault(f"{name} {email}", {"name": name[:254], "email": email[:254]})
        return list(people.values()), bool(commits & self._cut_off())

    def commits(self, since: str) -> list[dict[str, str]]:
        """Return the newest commits after that one, each with the first line of its message."""
        span = self.commit if since == FROM_THE_BEGINNING else f"{since}..{self.commit}"
        log = self.git(
            "log",
            "--no-show-signature",
            f"--max-count={MOST_COMMITS}",
            "--format=%H %s",
            span,
            "--",
        )
        listed = (line.partition(" ") for line in (log or "").splitlines())
        return [{"id": commit, "title": title[:300]} for commit, _, title in listed if commit]

    def _cut_off(self) -> set[str]:
        """Return the commits whose parents a shallow clone left out."""
        path = self.git("rev-parse", "--git-path", "shallow")
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.home()}
    return source if all(source.values()) else {}


# ── artifacts.py ──────────────────────────────────────────────────────────────────────────────────
# Identifying and registering artifact versions.

MAX_AUTHORS = 450
"""The portal accepts 500; the rest is left for authors who are added later."""
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_IMAGE = re.compile(r"(?P<uri>[^@\s]+?)(:[\w][\w.-]{0,127})?@(?P<digest>sha256:[0-9a-f]{64})")


def version_of(settings: argparse.Namespace) -> str:
    """Return the label of this build: as named, else the tag that is built, else the commit."""
    if settings.version:
        return str(settings.version)
    tag = filled(this_ci().tag)
    if tag.startswith("refs/tags/"):
        return re.sub(r"[^A-Za-z0-9.+_-]+", "-", tag[len("refs/tags/") :])
    commit = filled(this_ci().commit) or Checkout().commit
    if not commit:
        raise Stop(WRONG_USE, "Name the version: --version or GATEHOUSE_VERSION.")
    return commit[:12]


def described(what: str, settings: argparse.Namespace) -> dict[str, Any]:
    """Return name, kind, digest and place of an image by its digest, or of a file."""
    if os.path.isfile(what):
        thing = of_buildx(what) or of_file(what)
    elif found := _IMAGE.fullmatch(what):
        thing = of_image(found["uri"], found["digest"])
    elif _DIGEST.fullmatch(what) and settings.name:
        thing = {"artifact": settings.name, "kind": "image", "digest": what}
    else:
        raise Stop(
            WRONG_USE,
            f"{what} is neither an image with its digest (registry.example.com/api@sha256:…) nor a file. "
            "Push first; then the registry, or docker buildx with --metadata-file, tells the digest.",
        )
    if settings.name:
        thing["artifact"] = settings.name
    if settings.kind:
        thing["kind"] = settings.kind
    return thing


def of_image(uri: str, digest: str) -> dict[str, Any]:
    """Return an image; its name is the last part of its place."""
    return {"artifact": uri.rpartition("/")[2], "kind": "image", "digest": digest, "uri": uri}


def of_buildx(path: str) -> dict[str, Any] | None:
    """Return the image that a file tells of which ``docker buildx build --metadata-file`` wrote."""
    if not path.endswith(".json") or os.path.getsize(path) > 1_000_000:
        return None
    try:
        metadata = json.loads(read_text(path))
        digest, name = metadata["containerimage.digest"], metadata["image.name"]
    except (ValueError, KeyError, TypeError):
        return None
    return of_image(re.sub(r":[\w.-]+$", "", name.partition(",")[0]), digest)


def of_file(path: str) -> dict[str, Any]:
    """Return a file by the hash of its bytes."""
    from hashlib import sha256

    total = sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            total.update(block)
    kind = "package" if path.endswith((".whl", ".tar.gz", ".deb", ".rpm", ".jar")) else "file"
    return {
        "artifact": os.path.basename(path),
        "kind": kind,
        "digest": f"sha256:{total.hexdigest()}",
    }


def source_of(
    portal: Portal, artifact: str, settings: argparse.Namespace, start: str | None = None
) -> dict[str, Any]:
    """Return where it came from and who wrote it since the version that was registered before.

    `start` is the starting commit that the portal has recorded, if it rejected the computed one.
    """
    checkout, ci = Checkout(), this_ci()
    source: dict[str, Any] = {
        "build_url": filled(ci.build),
        "commit": checkout.commit or filled(ci.commit),
    }
    if checkout.why_not:
        portal.voice.warn(
            f"Nobody can tell who wrote this, and policies may ask: {checkout.why_not}."
        )
        return {name: value for name, value in source.items() if value}
    earlier = portal.get(f"{portal.project}artifact-versions/", artifact=artifact)["results"]
    since = checkout.since(settings.since, (each["source"]["commit"] for each in earlier))
    authors, are_hidden = checkout.authors(since)
    if are_hidden:
        raise Stop(
            WRONG_USE,
            "This is a shallow clone: it hides who wrote the commits since the last release, and nobody may "
            "approve their own work. Fetch the whole history (GitHub: fetch-depth: 0, GitLab: GIT_DEPTH: 0, "
            "Jenkins: no shallow clone, anywhere: git fetch --unshallow).",
        )
    source |= (
        {"authors": authors, "authors_since": since}
        if since != FROM_THE_BEGINNING
        else {"authors": authors}
    )
    if since == FROM_THE_BEGINNING:
        if start is None:
            start = checkout.starting_commit(portal.get(portal.project)["created_at"])
        since = checkout.since("", [start])
        if since != FROM_THE_BEGINNING:
            recent = checkout.authors(since)[0]
            former = [author for author in authors if author not in recent]
            former = former[: max(0, MAX_AUTHORS - len(recent))]
            source |= {"authors": recent, "starting_commit": since, "earlier_authors": former}
    source["commits"] = checkout.commits(since)
    source["repository"] = checkout.home()
    return {name: value for name, value in source.items() if value}


def register(portal: Portal, what: str, settings: argparse.Namespace) -> dict[str, Any]:
    """Register one artifact version and return it; the same again is the same."""
    thing = described(what, settings)
    version = version_of(settings)
    known = portal.get(
        f"{portal.project}artifact-versions/", artifact=thing["artifact"], version=version
    )
    for found in known["results"]:
        if found["digest"] == thing["digest"]:  # who wrote it was said then
            portal.voice.say(f"{found['artifact']} {version} was registered before.")
            return dict(found)
    body = {**thing, "version": version, "source": source_of(portal, thing["artifact"], settings)}
    try:
        made = portal.post(f"{portal.project}artifact-versions/", body)
    except Stop as stop:
        wrong = stop.problem.get("errors", {})
        if "artifact" in wrong:
            sentence = (
                f"{thing['artifact']!r} is no name for it. {stop.sentence} "
                "register --name gives another."
            )
            raise Stop(stop.status, sentence, stop.problem) from stop
        if not {"source.build_url", "source.starting_commit"} & wrong.keys():
            raise
        if "source.starting_commit" in wrong:
            recorded = stop.problem.get("starting_commit", "")
            body["source"] = source_of(portal, thing["artifact"], settings, recorded)
        if "source.build_url" in wrong:
            portal.voice.warn(f"The build's address is left out: {stop.sentence}")
            del body["source"]["build_url"]
        made = portal.post(f"{portal.project}artifact-versions/", body)
    count = len(made["source"]["authors"])
    authors = "1 author" if count == 1 else f"{count} authors"
    portal.voice.say(
        f"Registered {made['artifact']} {version} as {made['digest'][:19]}…, {authors}."
    )
    return dict(made)


# ── change_requests.py ────────────────────────────────────────────────────────────────────────────
# Submitting and finding change requests.

UNFINISHED = (
    "deploying", "verifying", "queued", "scheduled", "approved", "awaiting_approval", "checking",
    "submitted", "blocked",
)  # fmt: skip
"""States of a change request, the most advanced first."""


def ask_for(portal: Portal, release: int | str, settings: argparse.Namespace) -> int:
    """Open a change request and return its number; one that is on its way already is followed."""
    wanted = str(settings.version_there)
    now = portal.get(f"{portal.project}environments/{settings.environment}/")
    if now["release"] == wanted and now["change_request"] and not now["doubts"]:
        portal.voice.say(f"{wanted} is on {settings.environment} already.")
        return int(now["change_request"])
    build = filled(this_ci().build)
    body = {
        "release": release,
        "environment": settings.environment,
        "kind": settings.change_kind,
        "reason": settings.reason or f"Release {wanted}" + (f", built by {build}" if build else ""),
    }
    for name in ("not_before", "when", "ticket", "incident"):
        if getattr(settings, name):
            body[name] = getattr(settings, name)
    try:
        made = portal.post(f"{portal.project}change-requests/", body)
    except Stop as stop:
        if "change_request" not in stop.problem:
            raise
        return int(stop.problem["change_request"])
    return int(made["number"])


def number_of(text: str) -> int:
    """Return the number of CR-42."""
    found = re.fullmatch(r"(?:CR-)?(\d{1,18})", text, re.IGNORECASE)
    if found is None:
        raise Stop(WRONG_USE, f"{text!r} is no change request. Write it as CR-42.")
    return int(found[1])


def hand_on(portal: Portal, number: int, settings: argparse.Namespace) -> None:
    """Tell the address, and leave the number for later steps of the pipeline."""
    url = f"{portal.url}/change-requests/CR-{number}/"
    portal.voice.say(f"CR-{number}: {url}")
    portal.voice.result.update(change_request=number, url=url)
    for path, names in (
        (os.environ.get("GITHUB_OUTPUT"), ("change-request", "url")),
        (settings.dotenv, ("GATEHOUSE_CHANGE_REQUEST", "GATEHOUSE_CHANGE_REQUEST_URL")),
    ):
        if path:
            with open(path, "a", encoding="utf-8") as file:
                file.write(f"{names[0]}=CR-{number}\n{names[1]}={url}\n")


def leave_on_hold(portal: Portal, number: int, settings: argparse.Namespace) -> None:
    """Let the portal approve the approval job behind this one; nothing runs until then."""
    body = {
        "system": "circleci",
        "run": os.environ["CIRCLE_WORKFLOW_ID"],
        "job": settings.hold,
        "change_request": f"CR-{number}",
    }
    portal.post(f"{portal.project}environments/{settings.environment}/gate/", body)
    portal.voice.say(f"{settings.hold} goes on as soon as CR-{number} may begin.")


def find_request(portal: Portal, version: str) -> int:
    """Return the release's only open change request, or its newest if all have ended."""
    requests = list(portal.pages(f"{portal.project}change-requests/", release=version))
    if not requests:
        raise Stop(WRONG_USE, f"Release {version} has no change request. Run gatehouse request.")
    unfinished = [request for request in requests if request["state"] in UNFINISHED]
    if len(unfinished) > 1:
        names = ", ".join(f"CR-{cr['number']} ({cr['environment']})" for cr in unfinished)
        raise Stop(
            WRONG_USE,
            f"Release {version} has several open change requests: {names}. Name one, for example "
            f"gatehouse wait CR-{unfinished[0]['number']}.",
        )
    return int((unfinished or requests)[0]["number"])


def find_request_with(portal: Portal, environment: str, digest: str) -> int | None:
    """Return the most advanced request that is not blocked and brings the digest to the environment."""
    path = f"{portal.project}change-requests/"
    for state in UNFINISHED[:-1]:
        for request in reversed(list(portal.pages(path, environment=environment, state=state))):
            release = portal.get(f"releases/{request['release']['id']}/")
            if any(item["digest"] == digest for item in release["items"]):
                return int(request["number"])
    return None


# ── releases.py ───────────────────────────────────────────────────────────────────────────────────
# Creating releases from registered artifact versions.


def registered(portal: Portal, version: str, names: Sequence[str]) -> list[dict[str, Any]]:
    """Return what is registered under the version: all of it, or what is named."""
    there = {
        each["artifact"]: each
        for each in portal.pages(f"{portal.project}artifact-versions/", version=version)
    }
    missing = [name for name in names if name not in there]
    if missing or not there:
        what = ", ".join(missing) or "Nothing"
        raise Stop(
            WRONG_USE, f"{what} is not registered as {version}: run gatehouse register first."
        )
    return [there[name] for name in names or sorted(there)]


def seal(
    portal: Portal, version: str, items: Iterable[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Seal a release and return it; the same again is the same."""
    ids = [item["id"] for item in items]
    body = {"version": version, "artifact_versions": ids, **({"notes": notes} if notes else {})}
    release = portal.post(f"{portal.project}releases/", body)
    portal.voice.say(
        f"Release {version}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    return dict(release)


# ── reports.py ────────────────────────────────────────────────────────────────────────────────────
# Uploading reports as evidence.

_TEST_SUITES = re.compile(rb"<testsuites?[\s>/]")
_BAD_REPORT = 400
"""The portal's answer to a file that it cannot read as a report."""


def send_reports(
    portal: Portal,
    version: Mapping[str, Any],
    patterns: Sequence[str],
    settings: argparse.Namespace,
) -> list[dict[str, Any]]:
    """Send reports about a version. Files of one test run are one report; what is there already stays.

    One that is refused keeps no other out, and ends the command when all were sent.
    """
    from hashlib import sha256

    place = f"artifact-versions/{version['id']}/evidence/"
    there = portal.get(place, counts="true")["results"]
    sent, refused = [], []
    files = files_named(patterns)
    # The portal never replaces a report whose files belong to the same call.
    sent_with = " ".join(sha256(read_bytes(path)).hexdigest() for path in files)
    for paths in together(files):
        contents = [read_bytes(path) for path in paths]
        found = same_report(there, contents, settings)
        if found is None:
            try:
                found = upload(portal, place, list(zip(paths, contents)), sent_with, settings)
            except Stop as stop:
                if stop.problem.get("status") != _BAD_REPORT:
                    raise
                refused.append(f"{', '.join(paths[:3])}: {stop.sentence}")
                if "kind" in stop.problem.get("errors", {}):
                    refused.append("Send it by itself, with --report-kind.")
                continue
        sent.append(found)
        name = f" {found['name']}" if found["name"] else ""
        portal.voice.say(f"{version['artifact']}: {found['kind']}{name}: {found['summary']}")
        for old in found.get("replaces", ()):
            portal.voice.item(f"Replaces report {old['id']} ({old['file_name']}): {old['summary']}")
    if refused:
        raise Stop(WRONG_USE, " ".join(refused))
    return sent


def together(paths: Iterable[str]) -> Iterator[list[str]]:
    """Yield what is one report: all JUnit files together, since build tools write one for each class."""
    suites = []
    for path in paths:
        if path.lower().endswith(".xml") and _TEST_SUITES.search(read_bytes(path, 4096)):
            suites.append(path)
        else:
            yield [path]
    if suites:
        yield suites


def same_report(
    there: Iterable[dict[str, Any]], contents: Sequence[bytes], settings: argparse.Namespace
) -> dict[str, Any] | None:
    """Return the report that these very bytes are already; sent again they would undo signatures."""
    from hashlib import sha256

    wanted = sorted(sha256(content).hexdigest() for content in contents)
    for each in there:
        hashes = sorted(file["sha256"] for file in each["files"]) or [each["sha256"]]
        if hashes == wanted and settings.report_name in ("", each["name"]):
            return each
    return None


def upload(
    portal: Portal,
    place: str,
    files: Sequence[tuple[str, bytes]],
    sent_with: str,
    settings: argparse.Namespace,
) -> dict[str, Any]:
    """Send files as one report."""
    boundary = os.urandom(16).hex()
    parts = [("name", settings.report_name), ("kind", settings.report_kind)]
    parts += [("sent_with", sent_with), ("path", plain(files[0][0])[-500:])]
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
    return dict(portal.ask("POST", place, body=body, content_type=kind).document())


# ── verdicts.py ───────────────────────────────────────────────────────────────────────────────────
# Waiting for the verdict or clearance of a change request.

HOLD = 25
"""Seconds that the portal holds a call for the verdict."""
MAX_GATE_PAUSE = 10.0
"""Seconds between two calls to the gate, at most."""


def follow(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit status; a reason is printed when it is a new one."""
    if settings.wait_for == "clearance":
        return wait_for_clearance(portal, number, settings)
    until = time.monotonic() + settings.timeout
    said: set[str] = set()
    known, verdict = "", {}
    while True:
        left = until - time.monotonic()
        try:
            hold = f"{max(min(HOLD, left), 0):.0f}"
            answer = portal.ask(
                "GET", with_query(f"change-requests/{number}/verdict/", {"wait": hold}), known=known
            )
        except Stop as stop:
            if stop.status != NOT_TOLD or left <= 0:
                raise
            portal.voice.warn(f"{stop.sentence} Asking again.")
            continue
        if answer.status != 304:
            verdict, known = answer.document(), answer.headers.get("etag", "")
            said = tell(portal.voice, verdict, said)
        portal.voice.result.update(verdict)
        status = meaning_of(verdict, settings)
        if status != PENDING or time.monotonic() >= until:
            return status
        time.sleep(seconds_in(answer.headers.get("retry-after")))


def wait_for_clearance(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Ask the environment's gate until it clears this run, which uses up the approval."""
    until = time.monotonic() + settings.timeout
    request = portal.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    body = {"run": run_id(settings), "change_request": f"CR-{number}", **checked_out_commit()}
    summary, pause = "", 1.0
    while True:
        try:
            answer = portal.post(gate, body)
            verdict = portal.get(f"change-requests/{number}/verdict/")
        except Stop as stop:
            if stop.status != NOT_TOLD or time.monotonic() >= until:
                raise
            portal.voice.warn(f"{stop.sentence} Asking again.")
            continue
        portal.voice.result.update(verdict, clearance=answer["decision"], run=body["run"])
        if answer["summary"] != summary:
            summary = answer["summary"]
            portal.voice.say(summary)
        if answer["decision"] != "pending":
            return YES if answer["decision"] == "approved" else NO
        if meaning_of(verdict, settings) == NO:
            return NO
        if (left := until - time.monotonic()) <= 0:
            return PENDING
        time.sleep(min(pause, left))
        pause = min(2 * pause, MAX_GATE_PAUSE)


def tell(voice: Voice, verdict: Mapping[str, Any], said: set[str]) -> set[str]:
    """Print what is new in a verdict, and return all that it says."""
    lines = {str(verdict["state"]), *verdict["reasons"]}
    if verdict["state"] not in said:
        decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
        voice.say(decision if decision == state else f"{decision} ({state})")
    for reason in verdict["reasons"]:
        if reason not in said:
            voice.item(reason)
    return lines


def meaning_of(verdict: Mapping[str, Any], settings: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    if decision == "deployed" or (decision == "approved" and settings.wait_for == "approved"):
        return YES
    if verdict["done"]:
        return NO
    return NO if decision == "blocked" and not settings.through_blocks else PENDING


def standing(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Say how a request stands; having asked is a yes unless the answer is a no already."""
    verdict = portal.get(f"change-requests/{number}/verdict/")
    portal.voice.result.update(verdict)
    tell(portal.voice, verdict, set())
    return NO if meaning_of(verdict, settings) == NO else YES


# ── commands.py ───────────────────────────────────────────────────────────────────────────────────
# The subcommands. Each docstring is also the help text of its command.


def do_register(portal: Portal, settings: argparse.Namespace) -> int:
    """Tell the portal what was built, by digest."""
    made = register(portal, settings.what, settings)
    portal.voice.result = made
    if settings.report:
        portal.voice.result["evidence"] = send_reports(portal, made, settings.report, settings)
    return YES


def do_report(portal: Portal, settings: argparse.Namespace) -> int:
    """Send reports about something that was registered: tests, coverage, scans, metrics."""
    version = version_of(settings)
    items = registered(portal, version, [settings.artifact] if settings.artifact else [])
    if len(items) > 1:
        names = ", ".join(item["artifact"] for item in items)
        raise Stop(
            WRONG_USE,
            f"What is it about? The version {version} has {names}: name one with --artifact.",
        )
    portal.voice.result["evidence"] = send_reports(portal, items[0], settings.files, settings)
    return YES


def do_release(portal: Portal, settings: argparse.Namespace) -> int:
    """Seal what is registered under the version as a release."""
    version = version_of(settings)
    notes = read_text(settings.notes_file) if settings.notes_file else ""
    portal.voice.result = seal(
        portal, version, registered(portal, version, settings.artifact), notes
    )
    return YES


def do_request(portal: Portal, settings: argparse.Namespace) -> int:
    """Ask for a release to be put on an environment."""
    settings.version_there = version_of(settings)
    return after_asking(portal, ask_for(portal, settings.version_there, settings), settings)


def after_asking(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Hand the number on, and wait in the way that was chosen."""
    hand_on(portal, number, settings)
    if settings.hold:
        leave_on_hold(portal, number, settings)
    return follow(portal, number, settings) if settings.wait else standing(portal, number, settings)


def do_ship(portal: Portal, settings: argparse.Namespace) -> int:
    """Register, report, release and request in one call."""
    things: dict[str, list[str]] = {}
    for flag, value in settings.things or ():
        if flag == "--artifact":
            reports = things.setdefault(value, [])
        elif things:
            reports.append(value)
        else:
            raise Stop(WRONG_USE, "--report comes after the --artifact that it is about.")
    if not things:
        raise Stop(WRONG_USE, "Name what to ship: --artifact IMAGE@sha256:…, once for each.")
    items = []
    for what, reports in things.items():
        items.append(register(portal, what, settings))
        if reports:
            send_reports(portal, items[-1], reports, settings)
    settings.version_there = version_of(settings)
    release = seal(portal, settings.version_there, items, "")
    return after_asking(portal, ask_for(portal, release["id"], settings), settings)


def do_wait(portal: Portal, settings: argparse.Namespace) -> int:
    """Wait for the verdict about a change request."""
    named = settings.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    number = number_of(named) if named else find_request(portal, version_of(settings))
    hand_on(portal, number, settings)
    return follow(portal, number, settings)


def do_finish(portal: Portal, settings: argparse.Namespace) -> int:
    """Report how the deployment ended that this run was cleared for."""
    body = {"run": run_id(settings), "result": settings.result, "comment": settings.comment}
    if settings.result == "failed" and not settings.comment:
        body["comment"] = f"See {filled(this_ci().build) or 'the log of the pipeline'}."
    deployment = portal.post(
        f"{portal.project}environments/{settings.environment}/gate/result/", body
    )
    portal.voice.result = deployment
    portal.voice.say(f"CR-{deployment['change_request']}: the deployment {deployment['state']}.")
    return YES


def do_check(portal: Portal, settings: argparse.Namespace) -> int:
    """Check whether a release would pass the gates, and list freezes and locks; nothing is created."""
    body = {"release": version_of(settings), "environment": settings.environment}
    try:
        found = portal.post(f"{portal.project}check/", body)
    except Stop as stop:
        if stop.status != NOT_ALLOWED or stop.problem.get("status") != 404:
            raise
        portal.get(portal.project)  # says so if it is the project that cannot be seen
        raise Stop(NOT_TOLD, "This portal is too old for check: it has no such call.") from stop
    portal.voice.result = found
    portal.voice.say("It would pass." if found["would_pass"] else "It would not pass.")
    for gate in found.get("gates", ()):
        if gate["outcome"] not in ("pass", "waived"):
            portal.voice.item(f"{gate['name']}: {gate['detail']} {gate.get('satisfied_by', '')}")
    for reason in found.get("may_begin", {}).get("reasons", ()):
        portal.voice.item(f"It could not start now: {reason}")
    for rule in found.get("rules", ()):
        people = (
            ", ".join(person["name"] for person in rule.get("eligible", ())) or "nobody at present"
        )
        portal.voice.item(
            f"{rule.get('title') or rule['name']}: needs {rule['required']}; may sign: {people}."
        )
    return YES if found["would_pass"] is True else NO


def do_verify(portal: Portal, settings: argparse.Namespace) -> int:
    """Ask whether an image or a file is approved for an environment now."""
    thing = described(settings.what, settings)
    digest, there = thing["digest"], settings.environment
    now = portal.get(f"{portal.project}environments/{there}/")
    portal.voice.result = {"digest": digest, "environment": there, "approved": False}
    known = portal.get(f"{portal.project}artifact-versions/", digest=digest)["results"]
    if not known:
        raise Stop(NO, f"{digest} was never registered in this project.")
    if any(version["barred"] for version in known):
        raise Stop(NO, f"{digest} was found to be bad: {portal.url}/bars/ says why.")
    by = next(
        (each["change_request"] for each in now["should_run"] if each["digest"] == digest), None
    )
    reasons = []
    if by is None:
        by = find_request_with(portal, there, digest)
        if by is None:
            raise Stop(NO, f"Nothing that is approved for {there} has {digest}.")
        reasons = portal.get(f"change-requests/{by}/clearance/")["reasons"]
    portal.voice.result.update(approved=not reasons, change_request=by)
    portal.voice.say(
        f"CR-{by} {'asks for it and may not begin yet' if reasons else 'approves it'} on {there}."
    )
    for reason in reasons:
        portal.voice.item(reason)
    return PENDING if reasons else YES


def do_status(portal: Portal, settings: argparse.Namespace) -> int:
    """Show what runs on an environment and what is on its way there."""
    place = f"{portal.project}environments/{settings.environment}/"
    now = portal.get(place)
    portal.voice.result = now
    since = f" since {now['since']}, by CR-{now['change_request']}" if now["change_request"] else ""
    portal.voice.say(f"{settings.environment}: {now['release'] or 'nothing yet'}{since}")
    reasons = {entry["artifact"]: entry["reason"] for entry in now.get("verification", ())}
    for each in now["should_run"]:
        line = f"{each['artifact']} {each['version']} {each['digest'][:19]}…"
        portal.voice.item(f"{line} {reasons.get(each['artifact'], '')}".rstrip())
    for doubt in now["doubts"]:
        portal.voice.item(doubt)
    return YES


def do_withdraw(portal: Portal, settings: argparse.Namespace) -> int:
    """Take back a change request that has not begun."""
    number = number_of(settings.change_request)
    body = {"comment": settings.comment} if settings.comment else {}
    portal.voice.result = portal.post(f"change-requests/{number}/withdraw/", body)
    portal.voice.say(f"CR-{number} is withdrawn.")
    return YES


def do_doctor(portal: Portal, settings: argparse.Namespace) -> int:
    """Say what works from here: address, clock, CI, history, token, project."""
    say, checkout = portal.voice.say, Checkout()
    say(f"Portal: {portal.url}")
    answer = fetch("GET", f"{portal.url}/livez", ca_file=portal.ca_file)
    if answer.status != 200:
        raise Stop(NOT_TOLD, f"{portal.url} answered {answer.status}, not as Gatehouse does.")
    if skew := clock_skew(answer.headers.get("date")):
        say(f"Clock: {skew:.0f} seconds away from the portal's; identity tokens may be refused.")
    ci = this_ci()
    say(f"CI: {ci.name}")
    say(f"Commit: {checkout.commit or checkout.why_not}")
    if checkout.commit and checkout.git("rev-parse", "--is-shallow-repository") == "true":
        say("History: a shallow clone. It may hide authors; fetch all of it.")
    me = portal.get("me/")
    token = me.get("token") or {}
    portal.voice.result = {"me": me, "ci": ci.name}
    say(
        f"Account: {me['username']}, {', '.join(token.get('scopes', ()))}, until {token.get('expires_at')}"
    )
    environments = [each["name"] for each in portal.pages(f"{portal.project}environments/")]
    say(f"Project: {settings.project}, with {', '.join(environments) or 'no environments'}")
    return YES


def clock_skew(date: str | None) -> float:
    """Return how many seconds the clocks differ, if it is worth telling."""
    from email.utils import parsedate_to_datetime

    if not date:
        return 0.0
    skew = time.time() - parsedate_to_datetime(date).timestamp()
    return skew if abs(skew) > 10 else 0.0


# ── main.py ───────────────────────────────────────────────────────────────────────────────────────

VERSION = "0.3.0"


def parsed(words: Sequence[str] | None) -> argparse.Namespace:
    """Return what the command line says; what it leaves out is empty."""
    parser = argparse.ArgumentParser(
        prog="gatehouse", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--version", action="version", version=f"gatehouse {VERSION}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    every = for_every_command()
    for name, (action, add_words) in COMMANDS.items():
        description = action.__doc__
        one = commands.add_parser(name, parents=[every], help=description, description=description)
        if add_words:
            add_words(one)
    settings = parser.parse_args(words)
    for name, value in vars(settings).items():
        if value is None:
            setattr(settings, name, "")
    return settings


COMMANDS: dict[str, tuple[Callable[[Portal, argparse.Namespace], int], Any]] = {
    "register": (do_register, of_register),
    "report": (do_report, of_report),
    "release": (do_release, of_release),
    "request": (do_request, of_request),
    "ship": (do_ship, of_ship),
    "wait": (do_wait, of_wait),
    "finish": (do_finish, of_finish),
    "check": (do_check, of_environment),
    "verify": (do_verify, of_verify),
    "status": (do_status, of_environment),
    "withdraw": (do_withdraw, of_withdraw),
    "doctor": (do_doctor, None),
}
"""What each command does, and the words it takes."""


def main(words: Sequence[str] | None = None) -> int:
    """Do what the command line says and return the exit status."""
    settings = parsed(words)
    voice = Voice(as_json=settings.output == "json", quiet=settings.quiet)
    try:
        return voice.end(COMMANDS[settings.command][0](Portal(settings, voice), settings))
    except Stop as stop:
        voice.warn(stop.sentence)
        voice.result = {**voice.result, "detail": stop.sentence, **stop.problem}
        return voice.end(stop.status)
    except KeyboardInterrupt:
        voice.warn("Stopped.")
        return voice.end(NOT_TOLD)
    except (OSError, LookupError, TypeError, ValueError) as error:
        # An answer of another shape, a full disk: whatever it is, it is no yes.
        voice.warn(f"Could not tell: {type(error).__name__}: {error}")
        return voice.end(NOT_TOLD)


if __name__ == "__main__":
    sys.exit(main())
