"""Ask a forge's interface about one repository, and say in words what it refuses."""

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
"""Bytes of one answer: a comparison comes with the files that changed, wanted or not."""
_MOST_MOVES: Final = 3
_MOVED: Final = frozenset({301, 302, 307, 308})
_MISSING: Final = frozenset({404, 409, 410, 422})
"""GitHub answers 409 for an empty repository, and 422 for a commit that it does not have."""


class Missing(NotDone):
    """There is no such thing there, or none that may be read."""


class Denied(Away):
    """It is there, and this token may not read it; another may, tomorrow."""


@dataclass
class Calls:
    """Calls to one repository.

    Attributes:
        forge: how people know it.
        home: the repository's address in the interface; every path is below it.
        headers: with the token, if there is one.
        has_moved: whether the forge sent us on, since the repository has another address now.
    """

    forge: str
    home: str
    headers: Mapping[str, str]
    has_moved: bool = field(default=False, init=False)

    def get(self, path: str = "", **asked: str | int) -> Any:
        """Return the JSON of an answer.

        Raises:
            Missing: there is nothing of that name, or none that may be read.
            Denied: the token is wrong, or may not read this.
            Away: the forge does not answer, or not now.
        """
        url = f"{self.home}{path}" + (f"?{urlencode(asked)}" if asked else "")
        for _ in range(_MOST_MOVES):
            answer = self._send(url)
            if answer.status not in _MOVED:
                return self._read(answer)
            url = self._onward(url, answer)
            self.has_moved = True
        raise Away(f"{self.forge} sends from one address to the next.")

    def _send(self, url: str) -> Answer:
        usual = {"accept": "application/json", "user-agent": "Gatehouse"}
        try:
            return send("GET", url, b"", {**usual, **self.headers}, largest=LARGEST)
        except OutgoingError as error:
            raise Away(error.sentence) from error

    def _onward(self, url: str, answer: Answer) -> str:
        """Return where it is now: at the same host, since the token is for nobody else."""
        here, there = urlsplit(url), urlsplit(urljoin(url, answer.headers.get("location", "")))
        if there.hostname != here.hostname:
            raise Away(
                f"{self.forge} sends us to {there.hostname or 'another place'}, which Gatehouse does not "
                "follow. Give the repository's new address."
            )
        return there._replace(scheme=here.scheme, netloc=here.netloc).geturl()

    def _read(self, answer: Answer) -> Any:
        if answer.status in _MISSING:
            raise Missing(f"{self.forge} answered {answer.status}.")
        wait = rate_limit_wait(
            answer.status, answer.headers, answer.content, retry_after=answer.wait
        )
        if wait is not None:
            until = datetime.fromtimestamp(time.time() + wait, UTC)
            hint = "" if self._has_token else " A token has a higher limit."
            raise Away(
                f"{self.forge} takes no more calls until {until:%Y-%m-%d %H:%M} UTC.{hint}",
                wait=wait,
            )
        if answer.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
            raise Denied(
                f"{self.forge} refuses the token: it is wrong, has ended, or may not read this repository."
                if self._has_token
                else f"{self.forge} wants a token for this repository."
            )
        if answer.status != HTTPStatus.OK:
            raise Away(f"{self.forge} answered {answer.status}.")
        if not answer.is_whole:
            raise Missing(f"{self.forge} answered with more than {LARGEST // 1024**2} MiB.")
        try:
            return orjson.loads(answer.content)
        except orjson.JSONDecodeError as error:
            raise Away(
                f"What answers there is not the interface of {self.forge}: it wrote no JSON."
            ) from error

    @property
    def _has_token(self) -> bool:
        return bool({"authorization", "private-token"} & self.headers.keys())
