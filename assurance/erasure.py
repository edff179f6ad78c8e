"""Erase a user's pack purposes, saved views and access review notes."""

from django.db.models import Q

from assurance.models import AccessDecision, AccessReview, Pack, SavedView
from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.models import User


def erase(person: User) -> ErasureResult:
    """Clear pack purposes and review texts. Delete saved views, whose filters can name anyone."""
    removed, _ = SavedView.objects.filter(owner=person).delete()
    return ErasureResult(
        {
            "purposes": _erase_pack_purposes(person),
            "saved views": removed,
            "texts in access reviews": _erase_review_texts(person),
        }
    )


def _erase_pack_purposes(person: User) -> int:
    erased = 0
    for pack in Pack.objects.filter(requested_by=person):
        if pack.scope.get("purpose"):
            Pack.objects.filter(pk=pack.pk).update(scope=pack.scope | {"purpose": ""})
            erased += 1
    return erased


def _erase_review_texts(person: User) -> int:
    """Erase review comments and notes.

    Signed documents stay, because they contain only pseudonyms and commitments. The salt is erased
    too, so a note cannot be guessed from its commitment.
    """
    reviews = AccessReview.objects.filter(owner=person).exclude(
        comment__in=["", ERASED_PLACEHOLDER]
    )
    condition = Q(decided_by=person) | Q(account=person)
    notes = AccessDecision.objects.filter(condition).exclude(note__in=["", ERASED_PLACEHOLDER])
    return reviews.update(comment=ERASED_PLACEHOLDER) + notes.update(
        note=ERASED_PLACEHOLDER, note_salt=b""
    )
