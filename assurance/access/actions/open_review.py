"""Start an access review for a project."""

from datetime import datetime, timedelta
from typing import Final

from django.db import transaction
from django.utils import timezone

from assurance.access.models import AccessReview, AccessReviewState
from assurance.audit_events import AccessEvent
from audit.entries.timestamps import format_utc
from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import Project, User
from catalog.permissions import Permission, has_permission, require_permission

DEFAULT_REVIEW_DURATION: Final = timedelta(days=14)


@transaction.atomic(durable=True)
def open_access_review(
    project: Project, *, owner: User, due_at: datetime | None = None, by: User
) -> AccessReview:
    """Start a review that ``owner`` must sign by ``due_at``.

    Raises:
        NotPermitted: ``by`` lacks ``manage_members`` in the project.
        InvalidInput: The owner cannot manage members, or the due date is not in the future.
        AlreadyExists: The project already has an open review.
    """
    owner = lock_row(owner)
    project = lock_row(project)
    require_permission(Permission.MANAGE_MEMBERS, by, project)
    now = timezone.now()
    due_at = due_at or now + DEFAULT_REVIEW_DURATION
    if due_at <= now:
        raise InvalidInput.for_field("due_at", "The due date must be in the future.")
    if not owner.is_person or not has_permission(owner, Permission.MANAGE_MEMBERS, project):
        raise InvalidInput.for_field(
            "owner",
            f"{owner.username} cannot manage members of {project.slug}, so they cannot own this "
            "review. Choose a project administrator.",
        )
    open_review = AccessReview.objects.filter(project=project, state=AccessReviewState.OPEN).first()
    if open_review is not None:
        raise AlreadyExists(
            f"Project {project.slug} already has an open review ({open_review}). Sign it before "
            "starting another."
        )
    review = AccessReview.objects.create(project=project, owner=owner, opened_by=by, due_at=due_at)
    record(
        AccessEvent.OPENED,
        subject=review,
        by=by,
        private={"owner": owner.display_name},
        account=owner.pseudonym,
        until=format_utc(due_at),
    )
    return review
