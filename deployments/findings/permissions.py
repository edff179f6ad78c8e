"""Permission checks for acting on a finding."""

from catalog.models import User
from catalog.permissions import Permission, require_permission
from models_registry.models import Finding


def require_finding_permission(finding: Finding, permission: Permission, by: User) -> None:
    """Require the permission on the finding's environment, or ``manage_project`` for a model finding.

    Raises:
        NotPermitted: the user lacks the permission.
    """
    if finding.environment is not None:
        require_permission(permission, by, finding.environment)
    elif finding.project is not None:
        require_permission(Permission.MANAGE_PROJECT, by, finding.project)
