"""Create, update and delete users for a SCIM client. The token authorizes, and the system user acts.

``unwrap`` runs a catalog action inside the current transaction, so that a request applies as a whole.
"""

from collections.abc import Mapping
from contextlib import suppress
from datetime import timedelta
from functools import partial
from inspect import unwrap
from typing import Any, Final

import structlog
from django.db import transaction
from django.utils import timezone

from audit.models import Event
from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.actions.create_user import insert_user
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.update_user import update_user
from catalog.audit_events import CatalogEvent
from catalog.db.validation import check_fields, reject_duplicates
from catalog.errors import AlreadyExists, DomainError, NotFound
from catalog.models import User, UserKind, get_system_user
from catalog.protection.access import find_controlled_environments
from catalog.protection.errors import ApprovalRequired
from common.governance import Exemption, governed
from integrations.directory import accounts
from integrations.directory.audit_events import DirectoryEvent
from integrations.directory.models import DirectoryUser, ScimToken, SignInGroups
from integrations.directory.team_sync import lock_directory, sync_team_members

log = structlog.get_logger(__name__)

_DUPLICATE: Final = "Another user has this userName or externalId."
_REACTIVATION_PERIOD: Final = timedelta(days=1)
"""A client may reactivate a user in one request and send the profile in a later one."""


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def provision_user(token: ScimToken, attributes: Mapping[str, Any]) -> DirectoryUser:
    """Create a directory entry, and an account without a password unless the person has one.

    Raises:
        InvalidInput: an attribute is invalid.
        AlreadyExists: the entry exists, or it names an account that the provider may not manage.
    """
    entry = DirectoryUser(provider=token.provider)
    _set_attributes(entry, {"active": True, **attributes})
    matches = accounts.find_matches(entry)
    # A new, active account is in no group, and unique constraints settle a race for its names.
    if matches.entry_id or matches.signed_in_ids or not entry.is_active:
        lock_directory()
        matches = accounts.find_matches(entry)
    if matches.has_same_name:
        raise AlreadyExists(_DUPLICATE)
    if matches.entry_id:
        returning = DirectoryUser.objects.get(pk=matches.entry_id)
        if accounts.get_link_denial(token.provider, returning.user):
            raise AlreadyExists(_DUPLICATE)
        returning.deleted_at, returning.attributes = None, {}
        return _update(token, returning, {"active": True, **attributes})
    system = get_system_user()
    if existing := accounts.get_signed_in_account(entry, matches):
        entry.user = existing
        _update_profile(entry)
    else:
        accounts.check_one_account_per_person(entry)
        username = accounts.choose_username(entry, matches)
        user = User(username=username, **accounts.describe_profile(entry))
        insert_user(user, None, system)
        entry.user = user
    with reject_duplicates("userName", _DUPLICATE):
        entry.save()
    _record(DirectoryEvent.USER_LINKED, token, entry, system)
    if existing:
        sync_team_members([existing.pk], by=system)
    if not entry.is_active:
        _deactivate(entry)
    return entry


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def update_provisioned_user(
    token: ScimToken, entry: DirectoryUser, changes: Mapping[str, Any]
) -> DirectoryUser:
    """Apply the changed attributes. None removes an attribute.

    A deactivation applies even if another attribute in the request is rejected. If the entry may now
    describe a different person, the account is deactivated until an administrator reactivates it.

    Raises:
        NotFound: the provider no longer manages the user.
        InvalidInput: an attribute is invalid.
        AlreadyExists: a name or address belongs to another account.
    """
    entry = _lock_entry(token, entry)
    try:
        with transaction.atomic():
            return _update(token, entry, changes)
    except DomainError as error:
        if changes.get("active") is not False:
            raise
        log.warning("scim_attributes_ignored", account=entry.user.pseudonym, code=error.code)
    return _update(token, _lock_entry(token, entry), {"active": False})


@governed(Exemption.ACCOUNTS)
@transaction.atomic(durable=True)
def deprovision_user(token: ScimToken, entry: DirectoryUser) -> None:
    """Deactivate the account, and hide the entry from the provider.

    Raises:
        NotFound: the provider no longer manages the user.
    """
    entry = _lock_entry(token, entry)
    entry.is_active, entry.deleted_at, entry.attributes = False, timezone.now(), {}
    entry.save()
    entry.groups.clear()
    SignInGroups.objects.filter(provider=token.provider, user=entry.user).delete()
    _deactivate(entry)
    _record(DirectoryEvent.USER_DELETED, token, entry, get_system_user())


def _lock_entry(token: ScimToken, entry: DirectoryUser) -> DirectoryUser:
    lock_directory()
    entries = DirectoryUser.objects.visible_to_provider(token.provider).select_related("user")
    if current := entries.filter(pk=entry.pk).first():
        return current
    raise NotFound(f"There is no user {entry.scim_id}.")


def _may_be_another_person(entry: DirectoryUser, previous_id: str) -> bool:
    """Okta never deletes users and matches them by userName, so a new hire can get a leaver's entry.

    See okta/okta-developer-docs, concepts/scim/faqs.
    """
    if entry.external_id == previous_id:
        return False
    if not entry.user.is_active:
        return not _was_deactivated_manually(entry.user)
    return Event.objects.filter(
        stream=entry.user.audit_stream,
        type=CatalogEvent.PERSON_REACTIVATED,
        facts__actor__kind=UserKind.SYSTEM,
        recorded_at__gt=timezone.now() - _REACTIVATION_PERIOD,
    ).exists()


def _set_attributes(entry: DirectoryUser, changes: Mapping[str, Any]) -> None:
    values = {"userName": entry.user_name, "externalId": entry.external_id, **entry.attributes}
    values = {name: value for name, value in {**values, **changes}.items() if value is not None}
    entry.user_name, entry.external_id = values.pop("userName", ""), values.pop("externalId", "")
    entry.is_active = values.get("active", entry.is_active)
    entry.attributes = values
    check_fields(entry, "user_name", "external_id")


def _update(token: ScimToken, entry: DirectoryUser, changes: Mapping[str, Any]) -> DirectoryUser:
    was_active, previous_id = entry.is_active, entry.external_id
    _set_attributes(entry, changes)
    if entry.user.is_active:
        entry.held_at = None
    if not entry.held_at and _may_be_another_person(entry, previous_id):
        entry.held_at = timezone.now()
        _record(DirectoryEvent.REACTIVATION_HELD, token, entry, get_system_user())
    with reject_duplicates("userName", _DUPLICATE):
        entry.save()
    if changes.keys() - {"active"} and not entry.held_at:
        _update_profile(entry)
    if entry.held_at or (was_active and not entry.is_active):
        _deactivate(entry)
    elif entry.is_active and not was_active:
        _reactivate(entry)
    what = ", ".join(sorted(changes))  # names only: the values are personal data
    _record(DirectoryEvent.USER_CHANGED, token, entry, get_system_user(), what=what)
    return entry


def _update_profile(entry: DirectoryUser) -> None:
    accounts.check_one_account_per_person(entry)
    profile = accounts.describe_profile(entry)
    entry.user = unwrap(update_user)(entry.user, **profile, by=get_system_user())


def _deactivate(entry: DirectoryUser) -> None:
    system = get_system_user()
    entry.user = unwrap(deactivate_user)(entry.user, by=system)
    sync_team_members([entry.user_id], by=system)


def _reactivate(entry: DirectoryUser) -> None:
    """Restore synced access at once. Manual roles in a protected environment need a person's approval."""
    system, user = get_system_user(), entry.user
    if not user.is_active and not _was_deactivated_manually(user):
        if find_controlled_environments([user]):  # only manual memberships are left at this point
            transaction.on_commit(partial(_propose_reactivation, user), robust=True)
        else:
            entry.user = unwrap(reactivate_user)(user, by=system)
    sync_team_members([user.pk], by=system)


def _was_deactivated_manually(user: User) -> bool:
    events = Event.objects.filter(stream=user.audit_stream, type=CatalogEvent.PERSON_DEACTIVATED)
    actor = events.order_by("-stream_seq").values_list("facts__actor__kind", flat=True).first()
    return bool(actor != UserKind.SYSTEM)


def _propose_reactivation(user: User) -> None:
    with suppress(ApprovalRequired):
        reactivate_user(user, by=get_system_user())


def _record(
    event: DirectoryEvent, token: ScimToken, entry: DirectoryUser, by: User, **data: Any
) -> None:
    record(
        event,
        subject=entry.user,
        by=by,
        private={"person": personal_name(entry.user)},
        provider=token.provider.slug,
        scim_token=token.pk,
        **data,
    )
