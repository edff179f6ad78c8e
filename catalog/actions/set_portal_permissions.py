"""Set a user's global permissions."""

from collections.abc import Iterable

from django.contrib.auth.models import Permission as PermissionRow
from django.db import transaction

from audit.personal import name_of
from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.authority import require_authority_over, require_superuser
from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import User
from catalog.permissions import PortalPermission


@transaction.atomic(durable=True)
def set_portal_permissions(person: User, *, permissions: Iterable[str], by: User) -> User:
    """Replace the user's global permissions. The ``catalog.`` prefix is optional.

    Raises:
        NotPermitted: ``by`` is not a superuser.
        InvalidInput: a permission is unknown.
    """
    person = locked(person)
    require_superuser(by, "change global permissions")
    require_authority_over(person, by)
    requested = _codenames(permissions)
    global_permissions = PermissionRow.objects.filter(
        content_type__app_label="catalog", codename__in=_codenames(PortalPermission)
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
        CatalogEvent.PORTAL_PERMISSIONS_CHANGED,
        subject=person,
        by=by,
        private={"person": name_of(person)},
        what=", ".join(sorted(requested)) or "none",
        before=sorted(before),
        after=sorted(requested),
    )
    # Return a fresh instance, because Django caches permissions on the user object.
    return User.objects.get(pk=person.pk)


def _codenames(permissions: Iterable[str]) -> set[str]:
    valid = {permission.value.partition(".")[2] for permission in PortalPermission}
    requested = {str(permission).removeprefix("catalog.") for permission in permissions}
    if unknown := requested - valid:
        raise InvalidInput.of(
            "permissions",
            f"Unknown global permissions: {', '.join(sorted(unknown))}. Choose from "
            f"{', '.join(sorted(valid))}.",
        )
    return requested
