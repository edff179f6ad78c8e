"""Record the review of a manual fix."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.delegations import load_delegations
from catalog.access.issuers import get_responsible_user
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from deployments.manual_fixes.audit_events import ManualFixEvent
from deployments.manual_fixes.models import MAX_TEXT_LENGTH, ManualFix
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.models.review import ReviewOutcome


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def review_manual_fix(fix: ManualFix, *, outcome: str, notes: str, by: User) -> ManualFix:
    """Record the review. It approves no content.

    Raises:
        NotPermitted: without ``approve_change`` in the environment, or for a service account.
        SelfApproval: the user made the fix, or is a delegate of the person who did.
        InvalidInput: the outcome is unknown, or the notes are missing.
        InvalidState: the fix was already reviewed.
    """
    environment = lock_row(fix.environment)
    fix = environment.manual_fixes.get(pk=fix.pk)
    require_reviewer(fix, by)
    if fix.reviewed_at is not None:
        raise InvalidState("The manual fix has already been reviewed.")
    if outcome not in ReviewOutcome.values:
        raise InvalidInput.for_field("outcome", f"Use one of {', '.join(ReviewOutcome.values)}.")
    fix.notes = check_text("notes", notes, max_length=MAX_TEXT_LENGTH).strip()
    if not fix.notes:
        raise InvalidInput.for_field("notes", "Describe what you reviewed and what you found.")
    fix.outcome, fix.reviewed_by, fix.reviewed_at = outcome, by, timezone.now()
    fix.save()
    record(
        ManualFixEvent.REVIEWED,
        subject=environment,
        by=by,
        private={"notes": fix.notes},
        what=ReviewOutcome(outcome).label.lower(),
        artifact=fix.artifact.display_name,
        manual_fix=fix.pk,
        finding=fix.finding_id,
    )
    return fix


def require_reviewer(fix: ManualFix, user: User) -> None:
    """Raise a ``DomainError`` unless the user is an independent approver."""
    require_permission(Permission.APPROVE_CHANGE, user, fix.environment)
    if not user.is_person:
        raise NotPermitted("Service accounts cannot review a manual fix.")
    involvement = ChangeInvolvement(
        direct={fix.recorded_by_id: "recorded it"},
        acts=[(fix.recorded_by_id, fix.recorded_at)],
        delegations=load_delegations(fix.environment.project_id),
    )
    for person in {user, get_responsible_user(user)}:
        involvement.require_uninvolved(person, "You cannot review this fix")
