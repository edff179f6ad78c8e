"""Deactivate a user. The account remains so that past actions stay attributed to it."""

from collections.abc import Iterable

from django.db import transaction
from django.utils import timezone

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import forbid_self_change, require_can_manage_user
from catalog.access.affected_projects import get_user_project_ids
from catalog.access.delegates import sync_delegations
from catalog.accounts.in_progress import WorkInitiator, format_work_decision, stop_pending_work
from catalog.accounts.sessions import delete_sessions
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects, lock_row
from catalog.errors import Conflict
from catalog.grants import handle_access_removed, sync_grants
from catalog.models import Absence, Project, User
from catalog.permissions import GlobalPermission, require_global_permission
from common.governance import Safeguard, governed
from common.long_polls.channels import get_account_channel, publish_on_commit


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def deactivate_user(person: User, *, keep_pending_work: bool = False, by: User) -> User:
    """Deactivate a user, end their sessions and tokens permanently, and remove their grants. Idempotent.

    Their absences end, and with them their delegates' roles. Their pending work is stopped unless
    ``keep_pending_work`` is set. Their unused approvals stop counting either way.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or for the user's own
            account.
        Conflict: the user is the last active superuser.
    """
    # Lock all superusers, so that two of them cannot deactivate each other concurrently.
    superusers = list(
        User.objects.select_for_update(no_key=True).filter(is_superuser=True).order_by("pk")
    )
    person = lock_row(person)
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    require_can_manage_user(person, by)
    forbid_self_change(person, by, "deactivate your own account")
    if person.is_active:
        _check_not_last_superuser(person, superusers)
        _deactivate(person, keep_pending_work=keep_pending_work, by=by)
    if not keep_pending_work:
        stop_pending_work(WorkInitiator(person), subject=person, by=by)
    return person


def _check_not_last_superuser(person: User, superusers: Iterable[User]) -> None:
    others = [other for other in superusers if other.is_active and other.pk != person.pk]
    if person.is_superuser and not others:
        raise Conflict(
            f"Cannot deactivate {person.display_name}, the last active superuser. Create another "
            "superuser first."
        )


def _deactivate(person: User, *, keep_pending_work: bool, by: User) -> None:
    person.is_active = False
    person.save(update_fields=["is_active"])
    publish_on_commit(get_account_channel(person.pk))
    delete_sessions(person)  # or they would work again after a reactivation
    revoked = person.api_tokens.filter(revoked_at=None).update(
        revoked_at=timezone.now(), work_is_stopped=not keep_pending_work
    )
    projects = lock_projects(get_user_project_ids(person))
    _end_absences(person, projects, by=by)
    sync_grants(*projects)
    if person.is_superuser:  # superusers have access without grants
        handle_access_removed([])
    record(
        CatalogEvent.PERSON_DEACTIVATED,
        subject=person,
        by=by,
        private={"person": personal_name(person)},
        tokens_revoked=revoked,
        under_way=format_work_decision(keep_pending_work=keep_pending_work),
    )


def _end_absences(person: User, projects: Iterable[Project], *, by: User) -> None:
    absences = Absence.objects.current_or_upcoming().filter(person=person)
    ids = list(absences.values_list("pk", flat=True))
    if not ids:
        return
    absences.update(ended_at=timezone.now())
    for pk in ids:
        record(CatalogEvent.ABSENCE_ENDED, subject=person, by=by, absence=pk)
    for project in projects:
        while sync_delegations(project):  # each pass reaches the delegates of ended delegates
            pass
