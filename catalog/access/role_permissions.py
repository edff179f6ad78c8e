"""Validate a role's permissions."""

from collections.abc import Iterable

from catalog.errors import InvalidInput
from catalog.permissions import Permission

_VIEW_PROJECT = Permission.VIEW_PROJECT.codename


def clean_role_permissions(permissions: Iterable[str]) -> list[str]:
    """Return the permissions in canonical order, without duplicates or the ``catalog.`` prefix.

    Raises:
        InvalidInput: a permission is unknown, or ``view_project`` is missing.
    """
    permissions = permissions if isinstance(permissions, str) else list(permissions)
    if isinstance(permissions, str) or not all(
        isinstance(codename, str) for codename in permissions
    ):
        raise InvalidInput.for_field("permissions", "Expected a list of permissions.")
    requested = {codename.removeprefix("catalog.") for codename in permissions}
    valid = [permission.codename for permission in Permission]
    if unknown := requested.difference(valid):
        raise InvalidInput.for_field(
            "permissions",
            f"Unknown permissions: {', '.join(sorted(unknown))}. Choose from {', '.join(valid)}.",
        )
    if _VIEW_PROJECT not in requested:
        raise InvalidInput.for_field(
            "permissions", f"Every role must include the {_VIEW_PROJECT!r} permission."
        )
    return [codename for codename in valid if codename in requested]
