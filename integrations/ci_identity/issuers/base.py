"""Base class for CI systems that issue OIDC identity tokens."""

import re
from collections.abc import Mapping, Sequence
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
        repository_claims: the claims that name one repository or pipeline, which a copy replaces.
            By default, all identity claims.
        example_claim: a sample ``name=value`` line for the form.
        ref_claims: the optional claims that accept ``refs/tags/*``.
        manual_run_claims: each tells a manual or triggered run from a push to the same ref.
        algorithms: accepted signature algorithms; never read from the token.
        logged_claims: claims that identify the run in the audit log.
        source_claims: the claims with the run's repository, commit and ref, if tokens have them.
        starter_claims: the claims with the ``login`` or ``email`` of the user who started the run.
        identity_help: tells users where to find the IDs.
    """

    kind: ClassVar[str]
    title: ClassVar[str]
    url_pattern: ClassVar[re.Pattern[str]]
    default_url: ClassVar[str] = ""
    example_url: ClassVar[str] = ""
    identity_claims: ClassVar[Mapping[str, re.Pattern[str]]]
    optional_claims: ClassVar[tuple[str, ...]] = ()
    repository_claims: ClassVar[tuple[str, ...]] = ()
    example_claim: ClassVar[str] = ""
    ref_claims: ClassVar[frozenset[str]] = frozenset()
    manual_run_claims: ClassVar[Sequence[Mapping[str, str]]] = ()
    algorithms: ClassVar[tuple[str, ...]] = ("RS256",)
    logged_claims: ClassVar[tuple[str, ...]] = ("sub",)
    source_claims: ClassVar[tuple[str, str, str] | None] = None
    starter_claims: ClassVar[Mapping[str, str]] = {}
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

    def get_job_source(self, claims: Claims) -> tuple[str, str]:
        """Return the run's repository and commit, or empty strings.

        A pull request's token names a temporary merge, while its job may build the branch.
        """
        if self.source_claims is None:
            return "", ""
        repository, commit, ref = (
            self.get_claim(claims, name) or "" for name in self.source_claims
        )
        is_merge = ref.startswith(("refs/pull/", "refs/merge-requests/"))
        is_known = repository and re.fullmatch(r"[0-9a-f]{40,64}", commit) and not is_merge
        return (repository, commit) if is_known else ("", "")

    def get_job_starter(self, claims: Claims) -> dict[str, str] | None:
        """Return who started the run, in the format of an author, if the token names them."""
        starter = {}
        for field, name in self.starter_claims.items():
            if value := self.get_claim(claims, name):
                starter[field] = value[:254]
        return starter or None

    def get_trustable_identities(self, claims: Claims) -> list[str]:
        """Return every identity under which a trust can cover this job."""
        identity = self.get_identity(claims)
        return [identity] if identity else []

    def get_fixed_audiences(self, issuer: str) -> tuple[str, ...]:
        """Return the accepted audiences if jobs cannot request the Gatehouse URL."""
        return ()

    def validate_trust(self, required: Mapping[str, str]) -> None:
        """Raise ``InvalidInput`` if a new trust with these claims would be too wide, or never match."""

    def describe_mismatch(self, required: Mapping[str, str], claims: Claims) -> str:
        """Return how the token differs from a trust, without the trust's values; empty if it matches."""
        actual = {name: self.get_claim(claims, name) for name in required}
        return " ".join(
            f"The job's {name} is {value or 'missing':.200}."
            for name, value in actual.items()
            if not self._claim_matches(name, required[name], value)
        )

    def _claim_matches(self, name: str, required: str, actual: str | None) -> bool:
        if required == ANY_TAG_REF_GLOB and name in self.ref_claims:
            return actual is not None and actual.startswith("refs/tags/")
        return actual == required

    def get_denial_reason(self, claims: Claims, required: Mapping[str, str]) -> str:
        """Return why an otherwise matching job must be denied, or an empty string."""
        return ""
