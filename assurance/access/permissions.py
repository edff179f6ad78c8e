"""Visibility of project access: limited to auditors and users who manage members."""

from django.db.models import Q

from catalog.access.audit_log_readers import get_audit_scope
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import Permission, has_permission, is_administrator


def can_view_access(user: User, project: Project) -> bool:
    if has_permission(user, Permission.MANAGE_MEMBERS, project):
        return True
    return get_audit_scope(user).includes(project.slug)


def get_reviewable_projects(user: User) -> list[Project]:
    """Return the projects whose access the user can view."""
    reach = get_audit_scope(user)
    if reach.is_global or is_administrator(user):
        return list(Project.objects.order_by("slug"))
    managed = ProjectUserObjectPermission.objects.granted_to(
        user, Permission.MANAGE_MEMBERS.codename
    )
    condition = Q(slug__in=reach.projects) | Q(pk__in=managed.values("content_object_id"))
    return list(Project.objects.filter(condition).order_by("slug"))
