"""The public keys of issuers: fetched by the guarded client, kept for a while, or typed in.

OpenID Connect Discovery 1.0, section 4: the issuer's address and ``/.well-known/openid-configuration``.
"""

import math
import threading
import time
from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

import jwt
import orjson
import structlog

from audit import outgoing
from catalog.errors import InvalidInput, Unavailable

log = structlog.get_logger(__name__)

FRESH_SECONDS: Final = 600.0
ASKED_AGAIN_AFTER: Final = 60.0
"""Seconds: a token may name any key, and each unknown one must not be a call."""
STALE_SECONDS: Final = 24 * 3600.0
"""How long keys go on counting while their issuer does not answer."""
MOST_KEYS: Final = 50

Keys = Mapping[str, jwt.PyJWK]


@dataclass
class Kept:
    """Keys of an issuer, when it told them, and when it was asked last."""

    keys: Keys = field(default_factory=dict)
    told_at: float = -math.inf
    asked_at: float = -math.inf
    lock: threading.Lock = field(default_factory=threading.Lock)


_kept: defaultdict[str, Kept] = defaultdict(Kept)


def keys_of(issuer: str, wanted: str) -> Keys:
    """Return the issuer's keys. It is asked again when they are old or do not hold the wanted one.

    Raises:
        Unavailable: it does not tell its keys, and none are kept that are young enough.
    """
    kept = _kept[issuer]
    with kept.lock:  # one dead issuer delays nobody but its own jobs
        now = time.monotonic()
        is_good = wanted in kept.keys and now - kept.told_at < FRESH_SECONDS
        if not is_good and now - kept.asked_at >= ASKED_AGAIN_AFTER:
            _ask(issuer, kept, now)
        if now - kept.told_at > STALE_SECONDS:
            raise Unavailable(f"{issuer} does not tell its keys at present. Try again in a minute.")
        return kept.keys


def _ask(issuer: str, kept: Kept, now: float) -> None:
    kept.asked_at = now
    with suppress(Unavailable):  # which is in the log; what was told before goes on counting
        kept.keys = fetched(issuer)
        kept.told_at = now


def keep_keys_of(issuer: str) -> None:
    """Ask the issuer now, since somebody waits to hear whether it answers.

    Raises:
        Unavailable: it does not, and why.
    """
    keys = fetched(issuer)
    kept = _kept[issuer]
    with kept.lock:
        kept.keys = keys
        kept.told_at = kept.asked_at = time.monotonic()


def fetched(issuer: str) -> Keys:
    """Ask the issuer for its keys.

    Raises:
        Unavailable: why it does not tell them, in words.
    """
    discovery = _document(f"{issuer.rstrip('/')}/.well-known/openid-configuration")
    if discovery.get("issuer") != issuer:
        raise Unavailable(
            f"What answers at {issuer} calls itself {discovery.get('issuer')!r:.200}."
        )
    found = read_keys(_document(str(discovery.get("jwks_uri"))))
    if not found:
        raise Unavailable(f"{issuer} shows no key that can be used.")
    return found


def _document(url: str) -> dict[str, Any]:
    try:
        answer = outgoing.send("GET", url, b"", {"Accept": "application/json"})
    except outgoing.OutgoingError as error:
        log.warning("ci_identity.keys_not_fetched", url=url, why=error.sentence)
        raise Unavailable(f"The issuer's keys cannot be read: {error.sentence}") from error
    if answer.status != 200:  # noqa: PLR2004 -- of HTTP
        raise Unavailable(f"The issuer's keys cannot be read: {url} answered {answer.status}.")
    try:
        document = orjson.loads(answer.content)
    except orjson.JSONDecodeError as error:
        raise Unavailable(f"The issuer's keys cannot be read: {url} is no JSON.") from error
    return document if isinstance(document, dict) else {}


def read_keys(document: Mapping[str, Any]) -> Keys:
    """Return the usable keys of a JWKS by their ids; those of another use or kind are left out."""
    keys: dict[str, jwt.PyJWK] = {}
    listed = document.get("keys")
    for each in listed[:MOST_KEYS] if isinstance(listed, list) else ():
        if (
            not isinstance(each, dict)
            or each.get("use", "sig") != "sig"
            or each.get("kty") == "oct"
        ):
            continue
        try:
            keys[str(each.get("kid", ""))] = jwt.PyJWK(each)
        except (jwt.PyJWTError, ValueError, TypeError):
            continue
    return keys


def checked_keys(typed: Any) -> dict[str, Any] | None:
    """Return a JWKS that somebody typed in, public keys only; None when nothing was.

    Raises:
        InvalidInput: it holds no key, or a private one.
    """
    if not typed:
        return None
    if not isinstance(typed, dict) or not read_keys(typed):
        raise InvalidInput.of(
            "keys", 'This holds no key that can be used. Paste the issuer\'s JWKS: {"keys": [{…}]}.'
        )
    if any("d" in each for each in typed["keys"] if isinstance(each, dict)):
        raise InvalidInput.of("keys", "This holds a private key. Only the public ones belong here.")
    return {"keys": typed["keys"][:MOST_KEYS]}
