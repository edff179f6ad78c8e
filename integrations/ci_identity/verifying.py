"""Is this identity token good, and whom does it speak of.

What a token says is believed only after its signature was checked against the keys of the issuer that a
trust names. Before, its issuer and identity choose the trusts to look at, and nothing else.
"""

import hashlib
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import jwt
from django.conf import settings
from jwt.exceptions import PyJWTError
from jwt.types import Options

from integrations.ci_identity.errors import IdentityNotTrusted, IdentityRefused
from integrations.ci_identity.issuers.known import known
from integrations.ci_identity.issuers.port import Claims
from integrations.ci_identity.keys import Keys, keys_of, read_keys
from integrations.ci_identity.models import Trust

LONGEST: Final = 16 * 1024
LEEWAY: Final = 30
_OTHERWISE: Final[Options] = {
    "require": ["iss", "aud", "exp", "iat"],
    "verify_sub": False,  # CIs write null where they have nothing to say
    "verify_jti": False,
    "verify_nbf": False,
}


def audience() -> str:
    """Return for whom a token has to be: this portal, so that none for another tool opens anything here."""
    return str(settings.PUBLIC_URL)


def verified(token: str) -> tuple[list[Trust], Claims]:
    """Return the trusts that a good token fits, and its claims.

    Raises:
        IdentityRefused: it is no token, or not a good one.
        IdentityNotTrusted: no trust speaks of this job.
        Unavailable: the issuer does not tell its keys now.
    """
    key_id, unverified = _opened(token)
    candidates = _candidates(unverified)
    if not candidates:
        raise IdentityNotTrusted(
            "Nobody trusts this job here. Whoever manages the machine's tokens lets it in on the "
            "machine's page."
        )
    found: list[Trust] = []
    believed: Claims = {}
    why = ""
    for keys, trusts in _by_keys(candidates, key_id):
        try:
            claims = _checked(token, keys.get(key_id), trusts[0])
        except IdentityRefused as refused:
            why = why or refused.sentence
            continue
        if fitting := _fitting(trusts, claims):
            found, believed = [*found, *fitting], claims
    if not found:
        raise IdentityRefused(
            why or "This job is of a trusted project, and no trust fits all of it."
        )
    return found, believed


def digest_of(token: str, claims: Claims) -> str:
    """Return what tells a token from all others: its issuer and id, or the whole where it has no id."""
    own = claims.get("jti")
    # Only what is signed counts: the signature itself can be written in more than one way.
    named = f"id {own}" if isinstance(own, str) and own else f"token {token.rpartition('.')[0]}"
    return hashlib.sha256(f"{claims['iss']} {named}".encode()).hexdigest()


def _opened(token: str) -> tuple[str, Claims]:
    """Return the key's id and the claims, neither of them believed yet."""
    try:
        if len(token) > LONGEST:
            raise IdentityRefused(f"An identity token has at most {LONGEST} characters.")
        header = jwt.get_unverified_header(token)
        claims = jwt.decode(token, options={"verify_signature": False})
    except (PyJWTError, ValueError, TypeError, RecursionError) as error:
        raise IdentityRefused("This is no identity token of a CI.") from error
    return str(header.get("kid", "")), claims


def _candidates(unverified: Claims) -> list[Trust]:
    identities = [
        {"kind": kind.kind, "identity": identity}
        for kind in known().values()
        if (identity := kind.identity_in(unverified))
    ]
    issuer = unverified.get("iss")
    if not isinstance(issuer, str) or not identities or "\x00" in issuer:
        return []
    rows = Trust.objects.standing().filter(
        issuer=issuer, identity__in={each["identity"] for each in identities}
    )
    rows = rows.select_related("account__user", "account__project").order_by("id")
    return [row for row in rows if {"kind": row.kind, "identity": row.identity} in identities]


def _by_keys(trusts: Sequence[Trust], key_id: str) -> Iterator[tuple[Keys, list[Trust]]]:
    """Yield keys with the trusts of one kind for which they speak; typed keys speak for their own alone."""
    for kind in sorted({trust.kind for trust in trusts if trust.keys is None}):
        of_kind = [trust for trust in trusts if trust.kind == kind and trust.keys is None]
        yield keys_of(of_kind[0].issuer, key_id), of_kind
    for trust in trusts:
        if trust.keys is not None:
            yield read_keys(trust.keys), [trust]


def _checked(token: str, key: jwt.PyJWK | None, trust: Trust) -> Claims:
    """Return the claims of a token that is signed, for us, and of now."""
    kind = known()[trust.kind]
    if key is None:
        raise IdentityRefused("The token is signed with a key that its issuer does not show.")
    wanted = kind.audience or audience()
    try:
        claims = jwt.decode(
            token, key, algorithms=list(kind.algorithms), issuer=trust.issuer, audience=wanted,
            leeway=LEEWAY, options=_OTHERWISE,
        )  # fmt: skip
    except (PyJWTError, ValueError, TypeError, OverflowError) as error:
        raise IdentityRefused(f"The identity token is not good: {_in_words(error)}") from error
    if claims["aud"] not in (wanted, [wanted]):
        raise IdentityRefused(
            "The identity token is for several; it must be for this portal alone."
        )
    begins = claims.get("nbf")
    if isinstance(begins, int | float) and begins > time.time() + LEEWAY:
        raise IdentityRefused("The identity token is not good yet. Compare the clocks.")
    return claims


def _in_words(error: Exception) -> str:
    words: dict[type[Exception], str] = {
        jwt.ExpiredSignatureError: "it has run out. Ask for a new one, and compare the clocks.",
        jwt.ImmatureSignatureError: "it was issued in the future. Compare the clocks.",
        jwt.InvalidAudienceError: f"it is for somebody else. Ask for one with the audience {audience()}.",
        jwt.InvalidSignatureError: "its signature is not its issuer's.",
        jwt.InvalidAlgorithmError: "it is signed in a way that its issuer does not use.",
    }
    return words.get(type(error), f"{error}.")


def _fitting(trusts: Sequence[Trust], claims: Claims) -> list[Trust]:
    kind = known()[trusts[0].kind]
    found = [trust for trust in trusts if kind.fits(trust.claims, claims)]
    refusals = [kind.refusal(claims, trust.claims) for trust in found]
    allowed = [trust for trust, refusal in zip(found, refusals, strict=True) if not refusal]
    if found and not allowed:
        raise IdentityRefused(refusals[0])
    return allowed


def run_in_words(trust: Trust, claims: Mapping[str, Any]) -> str:
    """Return which run it was, for the log."""
    kind = known()[trust.kind]
    shown = ((name.rpartition("/")[2], kind.said(claims, name)) for name in kind.logged_claims)
    return ", ".join(f"{name} {value}" for name, value in shown if value)[:500]
