"""A project's current access, and the document that an access review signs."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from assurance.access.conflicts import AccessConflict, find_access_conflicts
from assurance.access.grants import (
    AccessGrant,
    EnvironmentRules,
    get_access_grants,
    get_environment_rules,
)
from assurance.access.models import AccessDecision, AccessReview, AccessVerdict
from audit.entries.timestamps import format_utc
from catalog.models import Project
from common.canonical import canonical_digest

ACCESS_REVIEW_SCHEMA_ID: Final = "gatehouse.access-review/v2"


@dataclass(frozen=True)
class ProjectAccess:
    """A project's current access grants and separation-of-duties conflicts."""

    project: Project
    places: Sequence[EnvironmentRules]
    rights: Sequence[AccessGrant]
    combinations: Sequence[AccessConflict]

    @property
    def document(self) -> dict[str, Any]:
        return {
            "project": self.project.slug,
            "rights": [right.document for right in self.rights],
            "combinations": [combination.document for combination in self.combinations],
        }


def get_project_access(project: Project) -> ProjectAccess:
    """Return the project's current access, in a constant number of queries."""
    places = get_environment_rules(project)
    rights = get_access_grants(project, places)
    return ProjectAccess(project, places, rights, find_access_conflicts(rights, places))


@dataclass(frozen=True)
class ReviewProgress:
    """An open review's decisions combined with the project's current access."""

    review: AccessReview
    access: ProjectAccess
    decisions: Mapping[str, AccessDecision]
    """All decisions of the review, by grant key. Use ``get_decision`` to skip outdated ones."""

    def get_decision(self, right: AccessGrant) -> AccessDecision | None:
        """Return the decision for a grant, or None if there is none or the grant has changed since."""
        decision = self.decisions.get(right.key)
        return decision if decision and decision.right == right.document else None

    @property
    def undecided(self) -> list[AccessGrant]:
        return [right for right in self.access.rights if self.get_decision(right) is None]

    @property
    def to_revoke(self) -> list[AccessGrant]:
        """The grants that are marked for revocation but are still active."""
        return [
            right
            for right in self.access.rights
            if (decision := self.get_decision(right)) and decision.verdict == AccessVerdict.REVOKE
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
        decided = [(right, self.get_decision(right)) for right in self.access.rights]
        return {
            "schema": ACCESS_REVIEW_SCHEMA_ID,
            "review": self.review.pk,
            "project": self.access.project.slug,
            "opened_at": format_utc(self.review.opened_at),
            "due_at": format_utc(self.review.due_at),
            "owner": self.review.owner.pseudonym,
            "rights": [
                {**right.document, **_serialize_decision(decision)} for right, decision in decided
            ],
            "revoked": [
                {**decision.right, **_serialize_decision(decision)} for decision in self.revoked
            ],
            "combinations": [combination.document for combination in self.access.combinations],
        }

    @property
    def digest(self) -> str:
        return canonical_digest(self.document)


def get_review_progress(review: AccessReview) -> ReviewProgress:
    decisions = review.decisions.select_related("account", "decided_by")
    return ReviewProgress(
        review,
        get_project_access(review.project),
        {decision.key: decision for decision in decisions},
    )


def get_review_notes(review: AccessReview) -> list[dict[str, str]]:
    """Return the notes that have not been erased, with the salts needed to check their commitments.

    A commitment is base64url(SHA-256(salt || "note" || 0x00 || note)) without padding.
    """
    decisions = review.decisions.exclude(note_commitment="").order_by("pk")
    return [
        {"right": decision.key, "note": decision.note, "salt": bytes(decision.note_salt).hex()}
        for decision in decisions
        if decision.note_salt
    ]


def _serialize_decision(decision: AccessDecision | None) -> dict[str, Any]:
    if decision is None:
        return {"verdict": None, "note": None, "decided_by": None, "decided_at": None}
    return {
        "verdict": str(decision.verdict),
        "note": decision.note_commitment or None,
        "decided_by": decision.decided_by.pseudonym,
        "decided_at": format_utc(decision.decided_at),
    }
