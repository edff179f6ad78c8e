"""What is asked of a CI that gives its jobs identity tokens."""

import re
from collections.abc import Mapping
from typing import Any, ClassVar, Final

Claims = Mapping[str, Any]

DIGITS: Final = re.compile(r"[0-9]{1,20}")
UUID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
ANY_TAG: Final = "refs/tags/*"
"""The one value that is no equality: who pushes tags is decided by the CI's own rules."""


class Issuer:
    """A kind of CI. Its file is found by its place in this folder.

    Attributes:
        kind: the word for it in rows and calls.
        title: its name.
        address: whether an issuer's address is surely of this kind; another kind may not claim it.
        usual: the address that needs no typing, if it has one; else ``like`` is an example of them.
        identity: what never changes hands (numbers, not names), and how it is written: a trust names all
            of them.
        further: what a trust may name besides.
        example: one of them as a line of the form.
        refs: those of them that may be ``refs/tags/*``.
        algorithms: how tokens are signed; never taken from the token.
        audience: where the CI does not let a job choose it; else it is this portal's own address.
        logged_claims: claims that are kept in the log: which run it was.
        where: how one finds the identity.
    """

    kind: ClassVar[str]
    title: ClassVar[str]
    address: ClassVar[re.Pattern[str]]
    usual: ClassVar[str] = ""
    like: ClassVar[str] = ""
    identity: ClassVar[Mapping[str, re.Pattern[str]]]
    further: ClassVar[tuple[str, ...]] = ()
    example: ClassVar[str] = ""
    refs: ClassVar[frozenset[str]] = frozenset()
    algorithms: ClassVar[tuple[str, ...]] = ("RS256",)
    audience: ClassVar[str] = ""
    logged_claims: ClassVar[tuple[str, ...]] = ("sub",)
    where: ClassVar[str]

    def said(self, claims: Claims, name: str) -> str | None:
        """Return a claim as text; None when there is none. CIs write numbers and truth values both ways."""
        value = claims.get(name)
        if isinstance(value, bool):
            return str(value).lower()
        return str(value) if isinstance(value, str | int) else None

    def identity_in(self, claims: Claims) -> str | None:
        """Return the identity in one line; None when a part is missing."""
        parts = [self.said(claims, name) for name in self.identity]
        return " ".join(map(str, parts)) if all(parts) else None

    def fits(self, wanted: Mapping[str, str], claims: Claims) -> bool:
        """Return whether the claims are those of a trust."""
        return all(self._is(name, value, self.said(claims, name)) for name, value in wanted.items())

    def _is(self, name: str, wanted: str, said: str | None) -> bool:
        if wanted == ANY_TAG and name in self.refs:
            return said is not None and said.startswith("refs/tags/")
        return said == wanted

    def refusal(self, claims: Claims, wanted: Mapping[str, str]) -> str:
        """Return why such a job gets no token although it is of the right project; nothing when it may."""
        return ""
