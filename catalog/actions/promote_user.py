"""Make an existing user a superuser."""

from datetime import timedelta
from typing import Final

from django.db.models import Q
from django.utils import timezone

from audit.models import Event
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import require_can_manage_user, require_superuser
from catalog.accounts.authentication_methods import ReauthenticationRequirement
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import Conflict, InvalidInput, NotPermitted
from catalog.models import User
from catalog.protection.access import review_new_superuser
from catalog.protection.review import reviewed_action
from common.governance import Exemption, governed

WAIT_AFTER_DEACTIVATION: Final = timedelta(days=30)


@governed(Exemption.ACCOUNTS)
@reviewed_action("promote_user")
def promote_user(person: User, *, reauthenticated_with: str = "", by: User) -> User:
    """Make the user a superuser. Only the sole superuser and the management command need no review.

    Raises:
        NotPermitted: ``by`` is not a superuser, or has not re-authenticated.
        InvalidInput: the account is deactivated, not personal, or already a superuser.
        Conflict: the superuser who would review this was deactivated or gave up the status recently.
        ApprovalRequired: the change needs another superuser and was saved as a proposal.
    """
    # Orders this with other promotions and with deactivations, which change who must review.
    accounts = User.objects.filter(Q(is_superuser=True) | Q(pk=person.pk)).order_by("pk")
    list(accounts.select_for_update(no_key=True))
    person = lock_row(person)
    require_superuser(User.objects.get(pk=by.pk), "make a user a superuser")
    if by.is_person and not ReauthenticationRequirement.ANY.accepts(reauthenticated_with):
        raise NotPermitted("Re-authenticate to make a user a superuser.")
    require_can_manage_user(person, by)
    if person.is_superuser or not person.is_active:
        state = "already a superuser" if person.is_active else "deactivated"
        raise InvalidInput.for_field("user", f"{person.display_name} is {state}.")
    is_reviewed = review_new_superuser(person, "Make a user a superuser", by=by)
    if by.is_person and not is_reviewed:
        _check_no_recent_deactivation(person)
        _check_no_recent_removal(person)
    person.is_superuser = True
    person.save(update_fields=["is_superuser"])
    record(
        CatalogEvent.SUPERUSER_ADDED,
        subject=person,
        by=by,
        private={"person": personal_name(person)},
        reviewed=is_reviewed,
        reauthenticated_with=reauthenticated_with,
    )
    return person


def _check_no_recent_deactivation(person: User) -> None:
    """Otherwise, a superuser could avoid the review by deactivating the reviewer first."""
    former = User.objects.filter(is_superuser=True, is_active=False)
    if Event.objects.filter(
        stream__in=[user.audit_stream for user in former],
        type=str(CatalogEvent.PERSON_DEACTIVATED),
        recorded_at__gt=timezone.now() - WAIT_AFTER_DEACTIVATION,
    ).exists():
        raise Conflict(
            "The superuser who would review this was deactivated in the last "
            f"{WAIT_AFTER_DEACTIVATION.days} days. Reactivate that account, or run this on the "
            f"server: gatehouse manage promote_user {person.username}"
        )


def _check_no_recent_removal(person: User) -> None:
    """Otherwise, a delegate, who cannot approve, could avoid the review by giving up the status."""
    removals = Event.objects.filter(
        type=str(CatalogEvent.SUPERUSER_REMOVED),
        recorded_at__gt=timezone.now() - WAIT_AFTER_DEACTIVATION,
    )
    former = User.objects.filter(is_superuser=False, pseudonym__in=removals.values("actor"))
    if former and person not in former:
        raise Conflict(
            f"{former[0].display_name} would review this, but gave up superuser status in the last "
            f"{WAIT_AFTER_DEACTIVATION.days} days. Make them a superuser again, or run this on the "
            f"server: gatehouse manage promote_user {person.username}"
        )
