"""Fetch, cache and validate the public keys of OIDC issuers.

Follows OpenID Connect Discovery 1.0, section 4 (``/.well-known/openid-configuration``).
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

from catalog.errors import InvalidInput, Unavailable
from common.http import guard

log = structlog.get_logger(__name__)

KEY_CACHE_TTL_SECONDS: Final = 600.0
MIN_REFETCH_SECONDS: Final = 60.0
"""Limits refetching, so that tokens with unknown key IDs cannot each trigger a request."""
MAX_STALE_KEY_AGE_SECONDS: Final = 24 * 3600.0
"""How long cached keys remain valid while the issuer is unavailable."""
MAX_KEYS: Final = 50

IssuerKeys = Mapping[str, jwt.PyJWK]


@dataclass
class CachedKeys:
    """An issuer's keys, with the times of the last successful fetch and the last attempt."""

    keys: IssuerKeys = field(default_factory=dict)
    fetched_at: float = -math.inf
    attempted_at: float = -math.inf
    lock: threading.Lock = field(default_factory=threading.Lock)


_key_cache: defaultdict[str, CachedKeys] = defaultdict(CachedKeys)


def get_issuer_keys(issuer: str, key_id: str) -> IssuerKeys:
    """Return the issuer's keys, refetching them if they are stale or lack the key ID.

    Raises:
        Unavailable: the fetch failed, and the cached keys are too old or lack the key ID.
    """
    cached = _key_cache[issuer]
    with cached.lock:  # per issuer, so that an outage delays only that issuer's jobs
        now = time.monotonic()
        is_fresh = key_id in cached.keys and now - cached.fetched_at < KEY_CACHE_TTL_SECONDS
        if not is_fresh and now - cached.attempted_at >= MIN_REFETCH_SECONDS:
            _try_refresh(issuer, cached, now)
        may_be_new = key_id not in cached.keys and cached.attempted_at > cached.fetched_at
        if may_be_new or now - cached.fetched_at > MAX_STALE_KEY_AGE_SECONDS:
            raise Unavailable(f"Cannot fetch the signing keys of {issuer}. Try again in a minute.")
        return cached.keys


def _try_refresh(issuer: str, cached: CachedKeys, now: float) -> None:
    cached.attempted_at = now
    with suppress(Unavailable):  # already logged; the cached keys stay valid
        cached.keys = fetch_issuer_keys(issuer)
        cached.fetched_at = now


def refresh_issuer_keys(issuer: str) -> None:
    """Fetch and cache the issuer's keys now, ignoring the refetch limit.

    Raises:
        Unavailable: the keys cannot be fetched.
    """
    keys = fetch_issuer_keys(issuer)
    cached = _key_cache[issuer]
    with cached.lock:
        cached.keys = keys
        cached.fetched_at = cached.attempted_at = time.monotonic()


def fetch_issuer_keys(issuer: str) -> IssuerKeys:
    """Fetch the issuer's keys through OIDC discovery.

    Raises:
        Unavailable: the keys cannot be fetched.
    """
    discovery = _fetch_json(f"{issuer.rstrip('/')}/.well-known/openid-configuration")
    if discovery.get("issuer") != issuer:
        raise Unavailable(
            f"The discovery document at {issuer} names a different issuer: {discovery.get('issuer')!r:.200}."
        )
    keys = parse_jwks(_fetch_json(str(discovery.get("jwks_uri"))))
    if not keys:
        raise Unavailable(f"{issuer} publishes no usable signing key.")
    return keys


def _fetch_json(url: str) -> dict[str, Any]:
    try:
        response = guard.send("GET", url, b"", {"Accept": "application/json"})
    except guard.OutboundRequestError as error:
        log.warning("ci_identity.keys_not_fetched", url=url, why=error.message)
        raise Unavailable(f"Cannot fetch the issuer's keys: {error.message}") from error
    if response.status != 200:  # noqa: PLR2004 -- of HTTP
        raise Unavailable(f"Cannot fetch the issuer's keys: {url} returned HTTP {response.status}.")
    try:
        document = orjson.loads(response.content)
    except orjson.JSONDecodeError as error:
        raise Unavailable(f"Cannot fetch the issuer's keys: {url} did not return JSON.") from error
    return document if isinstance(document, dict) else {}


def parse_jwks(document: Mapping[str, Any]) -> IssuerKeys:
    """Return the asymmetric signing keys of a JWKS by key ID, skipping all others."""
    keys: dict[str, jwt.PyJWK] = {}
    entries = document.get("keys")
    for entry in entries[:MAX_KEYS] if isinstance(entries, list) else ():
        if (
            not isinstance(entry, dict)
            or entry.get("use", "sig") != "sig"
            or entry.get("kty") == "oct"
        ):
            continue
        try:
            keys[str(entry.get("kid", ""))] = jwt.PyJWK(entry)
        except jwt.PyJWTError, ValueError, TypeError:
            continue
    return keys


def validate_jwks(jwks: Any) -> dict[str, Any] | None:
    """Validate a user-supplied JWKS. Return None if it is empty.

    Raises:
        InvalidInput: it has no usable key, or contains a private key.
    """
    if not jwks:
        return None
    if not isinstance(jwks, dict) or not parse_jwks(jwks):
        raise InvalidInput.for_field(
            "keys", 'No usable key found. Paste the issuer\'s JWKS: {"keys": [{…}]}.'
        )
    if any("d" in entry for entry in jwks["keys"] if isinstance(entry, dict)):
        raise InvalidInput.for_field(
            "keys", "The JWKS contains a private key. Enter public keys only."
        )
    return {"keys": jwks["keys"][:MAX_KEYS]}
