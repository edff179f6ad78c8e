"""Verify an identity token and find the trusts that it matches.

Claims are trusted only after the signature is verified against the keys of a trusted issuer. Before
that, they are used only to select candidate trusts.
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
    "verify_sub": False,  # CI systems send null for claims that do not apply
    "verify_jti": False,
    "verify_nbf": False,
}


def audience() -> str:
    """Return the required audience, which keeps tokens issued for other services out."""
    return str(settings.PUBLIC_URL)


def verified(token: str) -> tuple[list[Trust], Claims]:
    """Verify the token, and return the matching trusts and the claims.

    Raises:
        InvalidIdentityToken: the token is malformed or invalid.
        IdentityNotTrusted: no trust exists for this job.
        Unavailable: the issuer's keys cannot be fetched.
    """
    key_id, unverified = _opened(token)
    candidates = _candidates(unverified)
    if not candidates:
        raise IdentityNotTrusted(
            "No OIDC trust matches this job. A project admin can add one on the service account's page."
        )
    matched: list[Trust] = []
    verified_claims: Claims = {}
    first_error = ""
    for keys, trusts in _by_keys(candidates, key_id):
        try:
            claims = _checked(token, keys.get(key_id), trusts[0])
        except IdentityRefused as error:
            first_error = first_error or error.sentence
            continue
        if matching := _fitting(trusts, claims):
            matched, verified_claims = [*matched, *matching], claims
    if not matched:
        raise IdentityRefused(
            first_error
            or "The job's project is trusted, but its other claims do not match any OIDC trust."
        )
    return matched, verified_claims


def digest_of(token: str, claims: Claims) -> str:
    """Return a unique digest of the token, based on the issuer and ``jti`` if there is one."""
    jti = claims.get("jti")
    # Hash only the signed part, because one signature can have several encodings.
    identifier = (
        f"id {jti}" if isinstance(jti, str) and jti else f"token {token.rpartition('.')[0]}"
    )
    return hashlib.sha256(f"{claims['iss']} {identifier}".encode()).hexdigest()


def _opened(token: str) -> tuple[str, Claims]:
    """Return the key ID and the claims without verifying them."""
    try:
        if len(token) > LONGEST:
            raise IdentityRefused(f"The identity token is longer than {LONGEST} characters.")
        header = jwt.get_unverified_header(token)
        claims = jwt.decode(token, options={"verify_signature": False})
    except (PyJWTError, ValueError, TypeError, RecursionError) as error:
        raise IdentityRefused("The identity token is not a valid JWT.") from error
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
        issuer=issuer, identity__in={identity["identity"] for identity in identities}
    )
    rows = rows.select_related("account__user", "account__project").order_by("id")
    return [row for row in rows if {"kind": row.kind, "identity": row.identity} in identities]


def _by_keys(trusts: Sequence[Trust], key_id: str) -> Iterator[tuple[Keys, list[Trust]]]:
    """Yield key sets with the trusts they apply to. Stored keys apply only to their own trust."""
    for kind in sorted({trust.kind for trust in trusts if trust.keys is None}):
        same_kind = [trust for trust in trusts if trust.kind == kind and trust.keys is None]
        yield keys_of(same_kind[0].issuer, key_id), same_kind
    for trust in trusts:
        if trust.keys is not None:
            yield read_keys(trust.keys), [trust]


def _checked(token: str, key: jwt.PyJWK | None, trust: Trust) -> Claims:
    """Return the claims after verifying the signature, audience and validity period."""
    kind = known()[trust.kind]
    if key is None:
        raise IdentityRefused(
            "The identity token is signed with a key that its issuer does not publish."
        )
    expected_audience = kind.audience or audience()
    try:
        claims = jwt.decode(
            token, key, algorithms=list(kind.algorithms), issuer=trust.issuer, audience=expected_audience,
            leeway=LEEWAY, options=_OTHERWISE,
        )  # fmt: skip
    except (PyJWTError, ValueError, TypeError, OverflowError) as error:
        raise IdentityRefused(f"The identity token is invalid: {_in_words(error)}") from error
    if claims["aud"] not in (expected_audience, [expected_audience]):
        raise IdentityRefused(
            "The identity token has several audiences. Request one for Gatehouse only."
        )
    not_before = claims.get("nbf")
    if isinstance(not_before, int | float) and not_before > time.time() + LEEWAY:
        raise IdentityRefused("The identity token is not valid yet. Check for clock skew.")
    return claims


def _in_words(error: Exception) -> str:
    messages: dict[type[Exception], str] = {
        jwt.ExpiredSignatureError: "it has expired. Request a new one, and check for clock skew.",
        jwt.ImmatureSignatureError: "it was issued in the future. Check for clock skew.",
        jwt.InvalidAudienceError: f"the audience is wrong. Request a token with the audience {audience()}.",
        jwt.InvalidSignatureError: "the signature does not match the issuer's key.",
        jwt.InvalidAlgorithmError: "the signing algorithm is not allowed for this issuer.",
    }
    return messages.get(type(error), f"{error}.")


def _fitting(trusts: Sequence[Trust], claims: Claims) -> list[Trust]:
    kind = known()[trusts[0].kind]
    matched = [trust for trust in trusts if kind.fits(trust.claims, claims)]
    denials = [kind.refusal(claims, trust.claims) for trust in matched]
    allowed = [trust for trust, denial in zip(matched, denials, strict=True) if not denial]
    if matched and not allowed:
        raise IdentityRefused(denials[0])
    return allowed


def run_in_words(trust: Trust, claims: Mapping[str, Any]) -> str:
    """Describe the CI run for the audit log."""
    kind = known()[trust.kind]
    logged = ((name.rpartition("/")[2], kind.said(claims, name)) for name in kind.logged_claims)
    return ", ".join(f"{name} {value}" for name, value in logged if value)[:500]
