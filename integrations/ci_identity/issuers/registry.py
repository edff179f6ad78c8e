"""Discover the supported issuer types."""

from functools import cache

from catalog.errors import InvalidInput
from common.plugins import load_modules
from integrations.ci_identity import issuers
from integrations.ci_identity.issuers.base import OidcIssuerType


@cache
def get_issuer_types() -> dict[str, OidcIssuerType]:
    """Return all issuer types by key, sorted by title."""
    load_modules(issuers)
    kinds = sorted(OidcIssuerType.__subclasses__(), key=lambda kind: kind.title.lower())
    return {kind.kind: kind() for kind in kinds}


def resolve_issuer_type(issuer: str, requested: str) -> OidcIssuerType:
    """Return the issuer type that matches the URL, or else the requested type.

    Raises:
        InvalidInput: the type is unknown or contradicts the URL. One type's rules are unsafe for
            another type's claims.
    """
    choices = ", ".join(get_issuer_types())
    if requested and requested not in get_issuer_types():
        raise InvalidInput.for_field(
            "kind", f"Unknown issuer type {requested!r:.40}. Use one of {choices}."
        )
    matches = [kind for kind in get_issuer_types().values() if kind.url_pattern.fullmatch(issuer)]
    if matches and requested and requested != matches[0].kind:
        raise InvalidInput.for_field(
            "kind", f"{issuer} is a {matches[0].title} issuer. Select that type."
        )
    if matches:
        return matches[0]
    if not requested:
        raise InvalidInput.for_field(
            "kind", f"Cannot infer the issuer type from the URL. Specify one of {choices}."
        )
    return get_issuer_types()[requested]
