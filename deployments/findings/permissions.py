"""Permission checks for acting on a finding."""

from catalog.models import User
from catalog.permissions import Permission, has_permission, require_permission
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND


def require_finding_permission(finding: Finding, permission: Permission, by: User) -> None:
    """Require the permission on the finding's environment, or ``manage_project`` for a model finding.

    Raises:
        NotPermitted: the user lacks the permission.
    """
    if finding.environment is not None:
        require_permission(permission, by, finding.environment)
    elif finding.project is not None:
        require_permission(Permission.MANAGE_PROJECT, by, finding.project)


def get_acceptance_permission(finding: Finding, user: User) -> Permission:
    """Whoever can waive a scan's finding can also accept a vulnerability, without being able to deploy."""
    environment = finding.environment if finding.kind == VULNERABILITY_KIND else None
    can_waive = environment is not None and has_permission(user, Permission.WAIVE_GATE, environment)
    return Permission.WAIVE_GATE if can_waive else Permission.DEPLOY
