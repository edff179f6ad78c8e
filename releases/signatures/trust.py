"""Matches a report's signatures against a project's trusted signers."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Any

from releases.signatures.dsse import holds, holds_over_sha256, key_in, what_is_signed
from releases.signatures.errors import NotVerified
from releases.signatures.signed import Signed
from releases.signatures.sigstore import verify


@dataclass(frozen=True, slots=True)
class Trust:
    """A trusted signer: either a public key or a certificate identity under a trusted root.

    Attributes:
        public_key: the key in PEM format; empty for an identity.
        identity: the certificate's subject alternative name. The ref after `@` can contain `*`.
        repository: if set, the repository URL or ID that the certificate must contain.
    """

    name: str
    public_key: str = ""
    issuer: str = ""
    identity: str = ""
    repository: str = ""
    root: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Signer:
    """The signer of a verified signature.

    Attributes:
        trust: the name of the project's matching trusted signer.
        at: the signing time in RFC 3339 format; empty for key-based signatures.
        claims: the certificate's claims about the pipeline.
    """

    trust: str
    identity: str = ""
    issuer: str = ""
    at: str = ""
    claims: Mapping[str, str] = field(default_factory=dict)

    def listed(self) -> dict[str, str]:
        """Return the signer as facts for gates."""
        return {
            "trust": self.trust,
            "identity": self.identity,
            "issuer": self.issuer,
            "at": self.at,
        }


def signers_of(signed: Signed, trusts: Iterable[Trust]) -> list[Signer]:
    """Return the trusted signers that signed; empty if unsigned or if no signers are configured.

    Raises:
        SignatureVerificationError: the statement is signed, but not by a trusted signer.
    """
    trusts = list(trusts)
    if not signed.signatures or not trusts:
        return []
    signers: list[Signer] = []
    reasons: dict[str, None] = {}
    for trust in trusts:
        try:
            signer = _by_key(signed, trust) if trust.public_key else _by_identity(signed, trust)
        except NotVerified as reason:
            reasons[str(reason)] = None
        else:
            signers.append(signer)
    if not signers:
        raise NotVerified(
            f"The file is not signed by any of the project's trusted signers. {' '.join(reasons)}"
        )
    return signers


def _by_key(signed: Signed, trust: Trust) -> Signer:
    key = key_in(trust.public_key)
    if signed.payload:
        message = what_is_signed(signed.payload_type, signed.payload)
        if any(holds(key, signature, message) for signature in signed.signatures):
            return Signer(trust.name)
    else:
        digest = bytes.fromhex(signed.about[0].removeprefix("sha256:"))
        if any(holds_over_sha256(key, signature, digest) for signature in signed.signatures):
            return Signer(trust.name)
    raise NotVerified(f"The signature does not match the key {trust.name}.")


def _by_identity(signed: Signed, trust: Trust) -> Signer:
    if not signed.material:
        raise NotVerified(f"The signature has no certificate, which {trust.name} requires.")
    claims, at = verify(signed, trust.root)
    issuer, identity = claims.get("issuer", ""), claims["identity"]
    if issuer != trust.issuer or not _fits(identity, trust.identity):
        raise NotVerified(
            f"The signer {identity or '(no identity)'} does not match the issuer and identity of "
            f"{trust.name}."
        )
    if trust.repository and trust.repository not in {
        claims.get("repository"),
        claims.get("repository_id"),
    }:
        repository = claims.get("repository", "an unspecified repository")
        raise NotVerified(
            f"The certificate was issued for {repository}, which is not the repository of {trust.name}."
        )
    return Signer(trust.name, identity, issuer, f"{at:%Y-%m-%dT%H:%M:%SZ}", claims)


def _fits(identity: str, pattern: str) -> bool:
    """Return whether an identity matches the pattern. Only the ref can contain wildcards."""
    name, at, ref = identity.partition("@")
    pattern_name, pattern_at, pattern_ref = pattern.partition("@")
    return name == pattern_name and at == pattern_at and fnmatchcase(ref, pattern_ref)
