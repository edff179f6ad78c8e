"""Discover the supported issuer types."""

from functools import cache

from catalog.errors import InvalidInput
from common.plugins import load_modules
from integrations.ci_identity import issuers
from integrations.ci_identity.issuers.port import Issuer


@cache
def known() -> dict[str, Issuer]:
    """Return all issuer types by key, sorted by title."""
    load_modules(issuers)
    kinds = sorted(Issuer.__subclasses__(), key=lambda kind: kind.title.lower())
    return {kind.kind: kind() for kind in kinds}


def kind_for(issuer: str, requested: str) -> Issuer:
    """Return the issuer type that matches the URL, or else the requested type.

    Raises:
        InvalidInput: the type is unknown or contradicts the URL. One type's rules are unsafe for
            another type's claims.
    """
    choices = ", ".join(known())
    if requested and requested not in known():
        raise InvalidInput.of(
            "kind", f"Unknown issuer type {requested!r:.40}. Use one of {choices}."
        )
    matches = [kind for kind in known().values() if kind.address.fullmatch(issuer)]
    if matches and requested and requested != matches[0].kind:
        raise InvalidInput.of("kind", f"{issuer} is a {matches[0].title} issuer. Select that type.")
    if matches:
        return matches[0]
    if not requested:
        raise InvalidInput.of(
            "kind", f"Cannot infer the issuer type from the URL. Specify one of {choices}."
        )
    return known()[requested]
