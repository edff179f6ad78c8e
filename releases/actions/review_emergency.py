"""Record the post-implementation review of an emergency change."""

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.approvals.emergency_reviews import get_review_involvement
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.changes.reevaluation import mark_for_evaluation
from releases.models import Review
from releases.models.review import ReviewOutcome


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def review_emergency(number: int, *, outcome: str, notes: str, by: User) -> Review:
    """Record the review. It is assigned to an owner, but any approver in the environment may complete it.

    Raises:
        NotPermitted: without ``approve_change`` in the environment.
        SelfApproval: the user is involved in the change, or deployed it manually.
        InvalidInput: the outcome is unknown, or the notes are missing.
        InvalidState: the request needs no review, or was already reviewed.
    """
    change_request = lock_change_request(number)
    require_permission(Permission.APPROVE_CHANGE, by, change_request.environment)
    if outcome not in ReviewOutcome.values:
        raise InvalidInput.for_field(
            "outcome", f"The outcome must be one of: {', '.join(ReviewOutcome.values)}."
        )
    clean_notes = check_text("notes", notes, max_length=4000).strip()
    if not clean_notes:
        raise InvalidInput.for_field("notes", "Describe what you reviewed and what you found.")
    review = Review.objects.filter(change_request=change_request).first()
    if review is None:
        raise InvalidState(
            f"{change_request.label} needs no review. Only emergency changes and immediate rollbacks "
            "are reviewed, after they end."
        )
    if review.reviewed_at is not None:
        raise InvalidState(f"{change_request.label} has already been reviewed.")
    get_review_involvement(change_request).require_uninvolved(
        by, "You cannot review your own change"
    )
    review.change_request = change_request
    review.outcome, review.notes = outcome, clean_notes
    review.reviewed_by, review.reviewed_at = by, timezone.now()
    review.save(update_fields=["outcome", "notes", "reviewed_by", "reviewed_at"])
    record(
        ReleaseEvent.REVIEWED,
        subject=change_request,
        by=by,
        private={"notes": clean_notes},
        outcome_of_review=outcome,
        what=ReviewOutcome(outcome).label.lower(),
        was_late=review.due_at < review.reviewed_at,
    )
    mark_for_evaluation(Q(project=change_request.project_id))
    return review
