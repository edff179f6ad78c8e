"""Deactivate a user. The account remains so that past actions stay attributed to it."""

from collections.abc import Iterable

from django.db import transaction
from django.utils import timezone

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import refuse_oneself, require_authority_over
from catalog.errors import Conflict
from catalog.grants import handle_access_removed, sync_grants
from catalog.locking import locked, locked_projects
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal
from catalog.reach import projects_of
from catalog.under_way import Cause, decided, stop_under_way


@transaction.atomic(durable=True)
def deactivate_person(person: User, *, keep_pending_work: bool = False, by: User) -> User:
    """Deactivate a user, revoke their tokens permanently and remove their grants. Idempotent.

    Their pending work is stopped unless ``keep_pending_work`` is set. Their unused approvals stop
    counting either way.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own
            account.
        Conflict: the user is the last active superuser.
    """
    # Lock all superusers, so that two of them cannot deactivate each other concurrently.
    superusers = list(
        User.objects.select_for_update(no_key=True).filter(is_superuser=True).order_by("pk")
    )
    person = locked(person)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    require_authority_over(person, by)
    refuse_oneself(person, by, "deactivate your own account")
    if person.is_active:
        _refuse_last(person, superusers)
        _close(person, keep_pending_work=keep_pending_work, by=by)
    if not keep_pending_work:
        stop_under_way(Cause(person), subject=person, by=by)
    return person


def _refuse_last(person: User, superusers: Iterable[User]) -> None:
    others = [other for other in superusers if other.is_active and other.pk != person.pk]
    if person.is_superuser and not others:
        raise Conflict(
            f"Cannot deactivate {person.display_name}, the last active superuser. Create another "
            "superuser first."
        )


def _close(person: User, *, keep_pending_work: bool, by: User) -> None:
    person.is_active = False
    person.save(update_fields=["is_active"])
    revoked = person.api_tokens.filter(revoked_at=None).update(
        revoked_at=timezone.now(), work_is_stopped=not keep_pending_work
    )
    sync_grants(*locked_projects(projects_of(person)))
    if person.is_superuser:  # superusers have access without grants
        handle_access_removed([])
    record(
        CatalogEvent.PERSON_DEACTIVATED,
        subject=person,
        by=by,
        private={"person": name_of(person)},
        tokens_revoked=revoked,
        under_way=decided(may_go_on=keep_pending_work),
    )
