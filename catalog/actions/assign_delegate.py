"""Assign a delegate for an absent user's role."""

from typing import Final

from django.utils import timezone

from audit.recording.data_subjects import PersonalText
from audit.recording.record import record
from catalog.access.delegates import is_named_in_policy, sync_delegations
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import Absence, Deputy, Membership, User
from catalog.permissions import Permission, is_administrator, require_permission
from catalog.protection.access import review_delegate
from catalog.protection.review import reviewed_action
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed

ASSIGN_DELEGATE_ACTION: Final = "name_deputy"


@governed(Safeguard.SECOND_PERSON)
@reviewed_action(ASSIGN_DELEGATE_ACTION)
def assign_delegate(absence: Absence, membership: Membership, *, person: User, by: User) -> Deputy:
    """Assign a delegate. The delegated role starts and ends automatically with the absence.

    Args:
        membership: the absent user's membership, or their team's. The delegate gets the same scope.

    Raises:
        NotPermitted: without ``manage_members`` in the project, or when assigning oneself.
        InvalidInput: the membership is not the absent user's, or the user cannot be a delegate.
        AlreadyExists: the role already has a delegate, or the user already has the role and no
            policy names the absent user or their team.
        InvalidState: the absence has ended.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    project = lock_row(membership.project)
    absence = lock_row(absence)
    require_permission(Permission.MANAGE_MEMBERS, by, project)
    if person.pk == by.pk and not is_administrator(by):
        raise NotPermitted(
            "You cannot assign yourself as a delegate. Ask another project administrator."
        )
    if absence.ended_at is not None or absence.ends_at <= timezone.now():
        raise InvalidState("This absence has already ended.")
    if not membership.includes(absence.person) or membership.ended_at is not None:
        raise InvalidInput.for_field("membership", "The absent user does not have this role.")
    if not person.is_active or not person.is_person or person.pk == absence.person_id:
        raise InvalidInput.for_field("person", "Choose an active user other than the absent user.")
    existing = Membership.objects.filter(project=project, role=membership.role, user=person)
    if existing.active().exists() and not is_named_in_policy(absence.person):
        raise AlreadyExists(
            f"{person.username} already has this role and does not need a delegation to approve."
        )
    if Deputy.objects.without_removed().filter(absence=absence, stands_for=membership).exists():
        raise AlreadyExists("This role already has a delegate for this absence.")
    delegation = Deputy.objects.create(
        absence=absence, stands_for=membership, person=person, named_by=by, named_at=timezone.now()
    )
    absent = absence.person
    review_delegate(delegation)
    description = f"{person.display_name} for {absent.display_name}"
    record(
        CatalogEvent.DELEGATE_ASSIGNED,
        subject=project,
        by=by,
        private={"member": PersonalText(description, person.pseudonym, absent.pseudonym)},
        deputy=delegation.pk,
        account=person.pseudonym,
        role=membership.role.slug,
    )
    if not sync_delegations(project):
        # A delegate who already has the role gets no new grant, which would trigger this.
        enqueue_task(REEVALUATE_PROJECT_TASK, project.pk)
    return delegation
