"""Assign a review to someone else when its reviewer is absent or can no longer approve."""

from django.db import transaction
from django.db.models import Exists, OuterRef, QuerySet

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.models import EnvironmentUserObjectPermission, get_system_user
from catalog.permissions import Permission
from common.governance import Safeguard, governed
from releases.approvals.emergency_reviews import choose_reviewer, select_current_absences
from releases.audit_events import ReleaseEvent
from releases.changes.locking import lock_change_request
from releases.models import Review


def select_unattended_reviews() -> QuerySet[Review]:
    """Return the open reviews without a reviewer who is present and can approve."""
    grants = EnvironmentUserObjectPermission.objects.filter(
        user=OuterRef("owner"),
        content_object=OuterRef("change_request__environment"),
    ).with_permission(Permission.APPROVE_CHANGE.codename)
    is_absent = Exists(select_current_absences().filter(person=OuterRef("owner")))
    return Review.objects.filter(is_absent | ~Exists(grants), reviewed_at=None)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def reassign_review(number: int) -> None:
    """Assign an available reviewer, if there is one. The deadline does not change."""
    change_request = lock_change_request(number)
    review = select_unattended_reviews().filter(change_request=change_request).first()
    if review is None:
        return
    owner = choose_reviewer(change_request)
    if owner is None or select_current_absences().filter(person=owner).exists():
        return
    review.owner = owner
    review.save(update_fields=["owner"])
    record(
        ReleaseEvent.REVIEW_REASSIGNED,
        subject=change_request,
        by=get_system_user(),
        private={"owner": personal_name(owner)},
        due=f"{review.due_at:%Y-%m-%d %H:%M} UTC",
    )
