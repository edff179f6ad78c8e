"""All kinds of CI, found by their files."""

from functools import cache

from catalog.errors import InvalidInput
from common.plugins import load_modules
from integrations.ci_identity import issuers
from integrations.ci_identity.issuers.port import Issuer


@cache
def known() -> dict[str, Issuer]:
    """Return every kind by its word, in the order of their titles."""
    load_modules(issuers)
    kinds = sorted(Issuer.__subclasses__(), key=lambda kind: kind.title.lower())
    return {kind.kind: kind() for kind in kinds}


def kind_for(issuer: str, named: str) -> Issuer:
    """Return the kind of an issuer: that of its address, else the one that is named.

    Raises:
        InvalidInput: nobody can tell, or the address is surely of another kind; one kind's rules do not hold
            for another's claims.
    """
    words = ", ".join(known())
    if named and named not in known():
        raise InvalidInput.of("kind", f"{named!r:.40} is no kind that is known here: {words}.")
    sure = [kind for kind in known().values() if kind.address.fullmatch(issuer)]
    if sure and named and named != sure[0].kind:
        raise InvalidInput.of("kind", f"{issuer} is an issuer of {sure[0].title}.")
    if sure:
        return sure[0]
    if not named:
        raise InvalidInput.of("kind", f"Say of which kind this issuer is: {words}.")
    return known()[named]
