"""A project's current access, and the document that an access review signs."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from assurance.access.combinations import Combination, combinations_in
from assurance.access.models import AccessDecision, AccessReview, AccessVerdict
from assurance.access.rights import Place, Right, places_of, rights_in
from audit.times import in_utc
from catalog.models import Project
from common.canonical import digest_of

SCHEMA: Final = "gatehouse.access-review/v2"


@dataclass(frozen=True)
class Access:
    """A project's current access grants and separation-of-duties conflicts."""

    project: Project
    places: Sequence[Place]
    rights: Sequence[Right]
    combinations: Sequence[Combination]

    @property
    def document(self) -> dict[str, Any]:
        return {
            "project": self.project.slug,
            "rights": [right.document for right in self.rights],
            "combinations": [combination.document for combination in self.combinations],
        }


def access_in(project: Project) -> Access:
    """Return the project's current access, in a constant number of queries."""
    places = places_of(project)
    rights = rights_in(project, places)
    return Access(project, places, rights, combinations_in(rights, places))


@dataclass(frozen=True)
class Reviewed:
    """An open review's decisions combined with the project's current access."""

    review: AccessReview
    access: Access
    decisions: Mapping[str, AccessDecision]
    """All decisions of the review, by grant key. Use ``get_decision`` to skip outdated ones."""

    def decision_on(self, right: Right) -> AccessDecision | None:
        """Return the decision for a grant, or None if there is none or the grant has changed since."""
        decision = self.decisions.get(right.key)
        return decision if decision and decision.right == right.document else None

    @property
    def undecided(self) -> list[Right]:
        return [right for right in self.access.rights if self.decision_on(right) is None]

    @property
    def to_revoke(self) -> list[Right]:
        """The grants that are marked for revocation but are still active."""
        return [
            right
            for right in self.access.rights
            if (decision := self.decision_on(right)) and decision.verdict == AccessVerdict.REVOKE
        ]

    @property
    def revoked(self) -> list[AccessDecision]:
        """The revoke decisions whose grants no longer exist."""
        keys = {right.key for right in self.access.rights}
        return [
            decision
            for key, decision in self.decisions.items()
            if key not in keys and decision.verdict == AccessVerdict.REVOKE
        ]

    @property
    def document(self) -> dict[str, Any]:
        """The document that the review owner signs. Its content is hashed and must stay stable."""
        decided = [(right, self.decision_on(right)) for right in self.access.rights]
        return {
            "schema": SCHEMA,
            "review": self.review.pk,
            "project": self.access.project.slug,
            "opened_at": in_utc(self.review.opened_at),
            "due_at": in_utc(self.review.due_at),
            "owner": self.review.owner.pseudonym,
            "rights": [{**right.document, **_said(decision)} for right, decision in decided],
            "revoked": [{**decision.right, **_said(decision)} for decision in self.revoked],
            "combinations": [combination.document for combination in self.access.combinations],
        }

    @property
    def digest(self) -> str:
        return digest_of(self.document)


def reviewed(review: AccessReview) -> Reviewed:
    """Combine the review with the project's current access."""
    decisions = review.decisions.select_related("account", "decided_by")
    return Reviewed(
        review, access_in(review.project), {decision.key: decision for decision in decisions}
    )


def notes_of(review: AccessReview) -> list[dict[str, str]]:
    """Return the notes that have not been erased, with the salts needed to check their commitments.

    A commitment is base64url(SHA-256(salt || "note" || 0x00 || note)) without padding.
    """
    decisions = review.decisions.exclude(note_commitment="").order_by("pk")
    return [
        {"right": decision.key, "note": decision.note, "salt": bytes(decision.note_salt).hex()}
        for decision in decisions
        if decision.note_salt
    ]


def _said(decision: AccessDecision | None) -> dict[str, Any]:
    if decision is None:
        return {"verdict": None, "note": None, "decided_by": None, "decided_at": None}
    return {
        "verdict": str(decision.verdict),
        "note": decision.note_commitment or None,
        "decided_by": decision.decided_by.pseudonym,
        "decided_at": in_utc(decision.decided_at),
    }
