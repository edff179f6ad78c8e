"""Set a user's global permissions."""

from collections.abc import Iterable

from django.contrib.auth.models import Permission as PermissionRow
from django.db import transaction

from audit.recording.data_subjects import personal_name
from audit.recording.record import record
from catalog.access.account_authority import require_can_manage_user, require_superuser
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.errors import InvalidInput
from catalog.models import User
from catalog.permissions import GlobalPermission


@transaction.atomic(durable=True)
def set_global_permissions(person: User, *, permissions: Iterable[str], by: User) -> User:
    """Replace the user's global permissions. The ``catalog.`` prefix is optional.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        InvalidInput: a permission is unknown.
    """
    person = lock_row(person)
    require_superuser(by, "change global permissions")
    require_can_manage_user(person, by)
    requested = _clean_codenames(permissions)
    global_permissions = PermissionRow.objects.filter(
        content_type__app_label="catalog", codename__in=_clean_codenames(GlobalPermission)
    )
    rows = {row.codename: row for row in global_permissions}
    before = set(
        person.user_permissions.filter(pk__in=global_permissions).values_list("codename", flat=True)
    )
    if requested == before:
        return person
    person.user_permissions.remove(*(rows[name] for name in before - requested))
    person.user_permissions.add(*(rows[name] for name in requested - before))
    record(
        CatalogEvent.GLOBAL_PERMISSIONS_CHANGED,
        subject=person,
        by=by,
        private={"person": personal_name(person)},
        what=", ".join(sorted(requested)) or "none",
        before=sorted(before),
        after=sorted(requested),
    )
    # Return a fresh instance, because Django caches permissions on the user object.
    return User.objects.get(pk=person.pk)


def _clean_codenames(permissions: Iterable[str]) -> set[str]:
    valid = {permission.value.partition(".")[2] for permission in GlobalPermission}
    requested = {str(permission).removeprefix("catalog.") for permission in permissions}
    if unknown := requested - valid:
        raise InvalidInput.for_field(
            "permissions",
            f"Unknown global permissions: {', '.join(sorted(unknown))}. Choose from "
            f"{', '.join(sorted(valid))}.",
        )
    return requested
