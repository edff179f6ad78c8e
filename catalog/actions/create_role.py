"""Create a custom role."""

from collections.abc import Iterable

from django.db import transaction

from audit.recording.record import record
from catalog.access.role_permissions import clean_role_permissions
from catalog.audit_events import CatalogEvent
from catalog.db.validation import check_fields, reject_duplicates
from catalog.models import Invitation, Membership, Role, User
from catalog.models.user import get_system_user
from catalog.permissions import GlobalPermission, require_global_permission
from catalog.roles import BUILT_IN_ROLES, ON_CALL_ROLE
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_role(
    *, slug: str, title: str, permissions: Iterable[str], description: str = "", by: User
) -> Role:
    """Create a role with permissions such as ``["view_project", "approve_change"]``.

    Raises:
        NotPermitted: without the global permission ``manage_people``.
        InvalidInput: a field is invalid or a permission is unknown.
        AlreadyExists: the slug is taken.
    """
    require_global_permission(GlobalPermission.MANAGE_USERS, by)
    role = Role(slug=slug, title=title, description=description)
    check_fields(role, "slug", "title", "description")
    role.permissions = clean_role_permissions(permissions)
    if replaced := find_replaceable_role(slug):
        role.pk = replaced.pk
    with reject_duplicates(
        "slug", f"A role with the slug {slug!r} already exists. Choose another slug."
    ):
        role.save(force_insert=replaced is None)
    record(
        CatalogEvent.ROLE_CREATED,
        subject=role,
        by=by,
        what=", ".join(role.permissions),
        title=role.title,
        permissions=role.permissions,
    )
    return role


def find_replaceable_role(slug: str) -> Role | None:
    """Lock and return the built-in On call role if it was never used. Released clients create that slug."""
    if slug != ON_CALL_ROLE:
        return None
    role = Role.objects.select_for_update().filter(slug=slug, built_in=True).first()
    if role is None or Membership.objects.filter(role=role).exists():
        return None
    return None if Invitation.objects.filter(role=role).exists() else role


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic
def add_missing_built_in_roles() -> None:
    """Add the roles that are newer than the installation. A custom role keeps its slug.

    Reconciliation in 0.6.0 needs their permissions in the log, which a migration cannot write. It
    expects ``ROLE_CREATED`` only for custom roles.
    """
    existing = set(Role.objects.values_list("slug", flat=True))
    for definition in BUILT_IN_ROLES:
        if definition.slug not in existing:
            role = Role.objects.create(
                slug=definition.slug,
                title=definition.title,
                description=definition.description,
                permissions=list(definition.permissions),
                built_in=True,
            )
            record(
                CatalogEvent.ROLE_CHANGED,
                subject=role,
                by=get_system_user(),
                what=f"it was added as a built-in role, with {', '.join(role.permissions)}",
                changed={"permissions": [[], role.permissions]},
            )
