"""The independence check: whether a person is involved in something, directly or through a delegation.

Approvals, waivers, VEX statements, validations, card reviews, overrides and configuration reviews all use it.
No role or superuser flag is exempt.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Final, Self

from catalog.access.delegations import Delegations


class InvolvementDetail(str):  # noqa: SLOT000 -- it has an attribute
    """A phrase that completes "you …", with a stable code, like DRF's ``ErrorDetail``."""

    code: str

    def __new__(cls, phrase: str, code: str = "") -> Self:
        detail = super().__new__(cls, phrase)
        detail.code = code
        return detail


_IS_DELEGATE: Final = InvolvementDetail(
    "are a delegate of someone involved in this change", "delegate"
)
_IS_PRINCIPAL: Final = InvolvementDetail(
    "delegated a role to the person who requested this change or created its release", "principal"
)


@dataclass(frozen=True)
class Involvement:
    """The people involved in one change.

    Attributes:
        direct: account id → how it is involved, not counting delegations.
        acts: who requested the change or created the release, and when.
    """

    direct: Mapping[int, str] = field(default_factory=dict)
    delegations: Delegations = field(default_factory=Delegations)
    acts: Sequence[tuple[int, datetime]] = ()

    def reason(self, person: int, at: datetime) -> str:
        """Return why the person was involved at that time, or an empty string if they were independent."""
        if person in self.direct:
            return self.direct[person]
        if not self.delegations.rows:
            return ""
        principals_of = self.delegations.principals_of
        if principals_of(person, at) & self.direct.keys():
            return _IS_DELEGATE
        # What a delegate requests during an absence is the absent person's change until they return.
        if any(
            person in principals_of(actor, acted_at) & principals_of(actor, at)
            for actor, acted_at in self.acts
        ):
            return _IS_PRINCIPAL
        return ""

    def get_involved(self, at: datetime) -> set[int]:
        """Return everyone who was involved at that time."""
        others = {user for row in self.delegations.rows for user in (row.delegate, row.principal)}
        return {*self.direct, *(user for user in others if self.reason(user, at))}

    def including(self, people: Iterable[int], reason: str) -> Self:
        """Return a copy with more people. Those already involved keep their reason."""
        return replace(self, direct={**dict.fromkeys(people, reason), **self.direct})
