"""Notification: a finished emergency change needs an independent review."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final

from integrations.notifications.kind import ChangeRequestNotification
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Review


class ReviewDueNotification(ChangeRequestNotification):
    """Sent immediately, a day later, and when the review becomes overdue."""

    name = "review_owed"
    title = "Emergency change or rollback needs your review"
    position = 18
    events = (ReleaseEvent.REVIEW_OPENED, ReleaseEvent.REVIEW_REASSIGNED)
    is_mandatory = True
    needs_action = True
    shows_risks = True
    verb = "reviewowed"
    action = "Review change"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the assigned reviewer."""
        review = _get_review(context)
        return {review.owner_id} if review and review.owner_id else ()

    def get_reminder_times(self, context: EventContext, first_at: datetime) -> list[datetime]:
        review = _get_review(context)
        if review is None or review.due_at <= first_at:
            return []
        next_day = first_at + timedelta(days=1)
        return [next_day, review.due_at] if next_day < review.due_at else [review.due_at]

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant until the review is complete, or assigned to someone else."""
        review = _get_review(context)
        if review is None or review.reviewed_at is not None:
            return False
        return user_id in {None, review.owner_id}

    def get_headline(self, request: ChangeRequest) -> str:
        if _is_overdue(request):
            return "has an overdue review"
        return "needs your review" if request.is_immediate else "needs a post-emergency review"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        """State the deadline and the consequence of missing it."""
        due = context.data.get("due")
        if _is_overdue(request):
            return (
                f"Your review of this {request.review_subject} was due by {due}. The project's "
                "normal changes are blocked until the review is complete."
            )
        return (
            f"You are the assigned reviewer of this {request.review_subject}. Review it by {due}. "
            "After that, the project's normal changes are blocked until the review is complete."
        )


def _is_overdue(request: ChangeRequest) -> bool:
    return Review.objects.overdue().filter(change_request=request).exists()


def _get_review(context: EventContext) -> Review | None:
    number = context.request.pk if context.request else None
    return Review.objects.filter(change_request=number).first()


KIND: Final = ReviewDueNotification()
