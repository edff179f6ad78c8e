"""End or cancel an absence."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.affected_projects import reevaluate_user_projects
from catalog.access.delegates import sync_delegations
from catalog.actions.assign_delegate import ASSIGN_DELEGATE_ACTION
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects, lock_row
from catalog.errors import InvalidState
from catalog.models import Absence, User
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.protection.review import cancel_proposals
from common.governance import Exemption, governed


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def end_absence(absence: Absence, *, by: User) -> Absence:
    """End the absence now. Its delegates lose their delegated roles, and proposals for one are closed.

    Raises:
        NotPermitted: for another user, without the global permission ``manage_people``.
        InvalidState: the absence has already ended.
    """
    projects = lock_projects(absence.deputies.values_list("stands_for__project", flat=True))
    absence = lock_row(absence)
    if absence.person_id != by.pk:
        require_global_permission(GlobalPermission.MANAGE_USERS, by)
    if absence.ended_at is not None or absence.ends_at <= timezone.now():
        raise InvalidState("This absence has already ended.")
    absence.ended_at = timezone.now()
    absence.save(update_fields=["ended_at"])
    record(CatalogEvent.ABSENCE_ENDED, subject=absence.person, by=by, absence=absence.pk)
    cancel_proposals(ASSIGN_DELEGATE_ACTION, absence, "The absence has ended.")
    for project in projects:
        sync_delegations(project)
    reevaluate_user_projects(absence.person)
    return absence
