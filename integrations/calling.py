"""Call another system and say, in one of three ways, that it came to nothing.

Whoever has something to send decides by these what comes next: try again later, leave this one out, or stop.
"""

from collections.abc import Collection, Mapping
from http import HTTPStatus
from typing import Any, Final

import orjson

from audit.outgoing import Answer, OutgoingError, OutgoingRefused, send
from audit.webhooks import SecretUnreadable
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret

LONGEST_WAIT: Final = 6 * 3600.0
"""Seconds. Who asks for more is asked again after this."""
_SHOWN: Final = 200
_LARGEST: Final = 4 * 1024 * 1024
"""Bytes of an answer; a list of GitLab has some kilobytes for each row."""


class NotDone(Exception):
    """Base; ``sentence`` says for people what happened."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class Away(NotDone):
    """Trying again may help; ``wait`` is the seconds that the other side asked for."""

    def __init__(self, sentence: str, *, wait: float | None = None) -> None:
        super().__init__(sentence)
        self.wait = None if wait is None else min(wait, LONGEST_WAIT)


class Refused(NotDone):
    """The other side will never take this one; others it may."""


class Gone(NotDone):
    """Nobody is there any more, and nothing more is to be sent."""


def call(
    url: str,
    body: Any,
    headers: Mapping[str, str] | None = None,
    *,
    method: str = "POST",
    final: Collection[int] = (HTTPStatus.BAD_REQUEST, HTTPStatus.REQUEST_ENTITY_TOO_LARGE),
    gone: Collection[int] = (HTTPStatus.GONE,),
    hidden: Collection[str] = (),
) -> Answer:
    """Send JSON, or bytes as they are, through the guard, and return an answer that says yes.

    Args:
        url: whole; the guard decides whether it may be called.
        body: what is written as JSON; bytes are sent as they are.
        headers: beside those that every call has.
        method: of HTTP.
        final: statuses that blame what was sent.
        gone: statuses that say that nobody is there any more.
        hidden: secrets that an answer may repeat.

    Raises:
        Away: no answer, or one that may be another one later.
        Refused: what was sent will never be taken.
        Gone: the receiver does not exist any more.
    """
    content = body if isinstance(body, bytes) else orjson.dumps(body)
    usual = {"content-type": "application/json", "user-agent": "Gatehouse"}
    try:
        answer = send(method, url, content, {**usual, **(headers or {})}, largest=_LARGEST)
    except OutgoingRefused as error:
        # The operator may allow the host tomorrow; then what waits leaves.
        raise Away(error.sentence) from error
    except OutgoingError as error:
        raise Away(error.sentence) from error
    if HTTPStatus.OK <= answer.status < HTTPStatus.MULTIPLE_CHOICES:
        return answer
    sentence = _sentence(answer, hidden)
    if answer.status in gone:
        raise Gone(sentence)
    if answer.status in final:
        raise Refused(sentence)
    raise Away(sentence, wait=answer.wait)


def document(answer: Answer) -> Any:
    """Return the JSON of an answer that says yes.

    Raises:
        Away: there is none, or not all of it came.
    """
    try:
        return orjson.loads(answer.content)
    except orjson.JSONDecodeError as error:
        raise Away(
            "It answered with something else than JSON. Is that the address of its API?"
        ) from error


def _sentence(answer: Answer, hidden: Collection[str]) -> str:
    if HTTPStatus.MULTIPLE_CHOICES <= answer.status < HTTPStatus.BAD_REQUEST:
        return f"It answered {answer.status} and points elsewhere, which Gatehouse does not follow."
    said = "".join(c for c in answer.text if c.isprintable())
    for secret in hidden:
        said = said.replace(secret, "[removed]") if secret else said
    said = said[:_SHOWN].strip()
    return f"It answered {answer.status}" + (f": {said}" if said else ".")


def load_secret(ref: SecretRef) -> str:
    """Return a secret's value.

    Raises:
        Away: it is missing, or not bound to this project and host. Both can be fixed later.
    """
    try:
        return read_secret(ref)
    except SecretUnreadable as error:
        raise Away(str(error)) from error
