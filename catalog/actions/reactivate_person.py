"""Reactivate a user."""

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import require_authority_over
from catalog.grants import sync_grants
from catalog.locking import locked, locked_projects
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal
from catalog.protection.access import review_reactivation
from catalog.protection.review import reviewed_action
from catalog.reach import projects_of


@reviewed_action("reactivate_person")
def reactivate_person(person: User, *, by: User) -> User:
    """Reactivate the account and its unexpired memberships. Its tokens stay revoked.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    person = locked(person)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    require_authority_over(person, by)
    if person.is_active:
        return person
    review_reactivation(person)
    person.is_active = True
    person.save(update_fields=["is_active"])
    sync_grants(*locked_projects(projects_of(person)))
    record(
        CatalogEvent.PERSON_REACTIVATED,
        subject=person,
        by=by,
        private={"person": name_of(person)},
    )
    return person
