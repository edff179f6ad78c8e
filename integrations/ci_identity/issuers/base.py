"""Base class for CI systems that issue OIDC identity tokens."""

import re
from collections.abc import Mapping
from typing import Any, ClassVar, Final

Claims = Mapping[str, Any]

DIGITS_PATTERN: Final = re.compile(r"[0-9]{1,20}")
UUID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
ANY_TAG_REF_GLOB: Final = "refs/tags/*"
"""The only supported wildcard. The CI system's own rules control who can push tags."""


class OidcIssuerType:
    """A type of OIDC issuer. Subclasses in this package are discovered automatically.

    Attributes:
        kind: the key used in the database and the API.
        title: the display name.
        url_pattern: matches issuer URLs that can only be of this type.
        default_url: the issuer URL, if there is a standard one; otherwise see ``example_url``.
        identity_claims: the immutable IDs that every trust must specify, with their formats.
        optional_claims: other claims that a trust can require.
        example_claim: a sample ``name=value`` line for the form.
        ref_claims: the optional claims that accept ``refs/tags/*``.
        algorithms: accepted signature algorithms; never read from the token.
        audience: the fixed audience, if jobs cannot choose one. Defaults to the Gatehouse URL.
        logged_claims: claims that identify the run in the audit log.
        identity_help: tells users where to find the IDs.
    """

    kind: ClassVar[str]
    title: ClassVar[str]
    url_pattern: ClassVar[re.Pattern[str]]
    default_url: ClassVar[str] = ""
    example_url: ClassVar[str] = ""
    identity_claims: ClassVar[Mapping[str, re.Pattern[str]]]
    optional_claims: ClassVar[tuple[str, ...]] = ()
    example_claim: ClassVar[str] = ""
    ref_claims: ClassVar[frozenset[str]] = frozenset()
    algorithms: ClassVar[tuple[str, ...]] = ("RS256",)
    audience: ClassVar[str] = ""
    logged_claims: ClassVar[tuple[str, ...]] = ("sub",)
    identity_help: ClassVar[str]

    def get_claim(self, claims: Claims, name: str) -> str | None:
        """Return a claim as a string, or None. CI systems encode numbers and booleans inconsistently."""
        value = claims.get(name)
        if isinstance(value, bool):
            return str(value).lower()
        return str(value) if isinstance(value, str | int) else None

    def get_identity(self, claims: Claims) -> str | None:
        """Return the identity claims joined into one string, or None if one is missing."""
        parts = [self.get_claim(claims, name) for name in self.identity_claims]
        return " ".join(map(str, parts)) if all(parts) else None

    def matches(self, required: Mapping[str, str], claims: Claims) -> bool:
        """Return whether the token's claims match those that a trust requires."""
        return all(
            self._claim_matches(name, value, self.get_claim(claims, name))
            for name, value in required.items()
        )

    def _claim_matches(self, name: str, required: str, actual: str | None) -> bool:
        if required == ANY_TAG_REF_GLOB and name in self.ref_claims:
            return actual is not None and actual.startswith("refs/tags/")
        return actual == required

    def get_denial_reason(self, claims: Claims, required: Mapping[str, str]) -> str:
        """Return why an otherwise matching job must be denied, or an empty string."""
        return ""
