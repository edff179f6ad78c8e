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
