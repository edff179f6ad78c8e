"""Update a custom role."""

from collections.abc import Iterable

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.errors import Conflict, NotPermitted
from catalog.grants import sync_grants
from catalog.locking import locked, locked_projects
from catalog.models import Role, User
from catalog.permissions import PortalPermission, administers, require_portal
from catalog.protection.access import review_role_permissions
from catalog.protection.review import reviewed_action
from catalog.reach import holders_of, projects_with_role
from catalog.validation import apply_changes
from catalog.verbs import check_verbs


@reviewed_action("change_role")
def change_role(
    role: Role,
    *,
    title: str | None = None,
    description: str | None = None,
    permissions: Iterable[str] | None = None,
    by: User,
) -> Role:
    """Update a custom role. The change applies immediately to all users who have it.

    Raises:
        NotPermitted: without the global permission ``manage_people``, or if ``by`` has the role.
        Conflict: the role is built in.
        InvalidInput: a field is invalid or a permission is unknown.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    role = locked(role)
    require_portal(PortalPermission.MANAGE_PEOPLE, by)
    if role.built_in:
        raise Conflict(
            f"The built-in role {role.slug} cannot be changed. Create a custom role instead."
        )
    if not administers(by) and holders_of(role).filter(pk=by.pk).exists():
        raise NotPermitted("You cannot change a role that is assigned to you.")
    before = role.permissions
    changed = apply_changes(role, {"title": title, "description": description})
    if permissions is not None:
        role.permissions = check_verbs(permissions)
    if role.permissions == before and not changed:
        return role
    review_role_permissions(role, before, holders_of(role))
    role.save()
    if role.permissions != before:
        changed["permissions"] = [before, role.permissions]
        sync_grants(*locked_projects(projects_with_role(role)))
    record(
        CatalogEvent.ROLE_CHANGED,
        subject=role,
        by=by,
        what=_in_words(role, changed),
        changed=changed,
    )
    return role


def _in_words(role: Role, changed: dict[str, list[object]]) -> str:
    parts = [f"{name} is now {getattr(role, name)!r}" for name in changed if name != "permissions"]
    if "permissions" in changed:
        parts.append(f"permissions are now {', '.join(role.permissions)}")
    return "; ".join(parts)
