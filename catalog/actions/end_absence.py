"""End or cancel an absence."""

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.deputies import settle
from catalog.errors import WrongMoment
from catalog.locking import locked, locked_projects
from catalog.models import Absence, User
from catalog.permissions import PortalPermission, require_portal
from catalog.reach import reevaluate_projects_of


@transaction.atomic(durable=True)
def end_absence(absence: Absence, *, by: User) -> Absence:
    """End the absence now. Its delegates lose their delegated roles.

    Raises:
        NotPermitted: for another user, without the global permission ``manage_people``.
        InvalidState: the absence has already ended.
    """
    projects = locked_projects(absence.deputies.values_list("stands_for__project", flat=True))
    absence = locked(absence)
    if absence.person_id != by.pk:
        require_portal(PortalPermission.MANAGE_PEOPLE, by)
    if absence.ended_at is not None or absence.ends_at <= timezone.now():
        raise WrongMoment("This absence has already ended.")
    absence.ended_at = timezone.now()
    absence.save(update_fields=["ended_at"])
    record(CatalogEvent.ABSENCE_ENDED, subject=absence.person, by=by, absence=absence.pk)
    for project in projects:
        settle(project)
    reevaluate_projects_of(absence.person)
    return absence
