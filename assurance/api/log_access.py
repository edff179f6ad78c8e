"""Restrict API requests to the part of the audit log that the caller can read."""

from collections.abc import Collection
from typing import Any

from django.contrib.auth.models import Permission as PermissionRow
from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, Q
from rest_framework.exceptions import PermissionDenied

from audit.models import Event, EventQuerySet
from catalog.access.audit_log_readers import AuditScope, get_audit_scope
from catalog.errors import NotFound, NotPermitted
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import GlobalPermission, Permission, is_administrator, require_permission


def require_log_scope(user: Any) -> AuditScope:
    """Return the user's audit log scope.

    Raises:
        PermissionDenied: The user cannot read any part of the log.
    """
    reach = get_audit_scope(user)
    if not reach.is_global and not reach.projects:
        raise PermissionDenied(
            "You do not have permission to read the audit log. Ask a project administrator for a "
            "role that includes it."
        )
    return reach


def get_readable_events(user: Any, project: str | None = None) -> EventQuerySet:
    """Return the events that the user can read, optionally limited to one project.

    Raises:
        NotFound: The project is not visible to the user.
        NotPermitted: The user cannot read the log, or this project's part of it.
    """
    slugs = _get_audited_projects(user, project)
    events = Event.objects.all()
    if slugs is not None:
        events = events.filter(project__in=slugs)
    return events if project is None else events.filter(project=project)


def _get_audited_projects(user: User, project: str | None) -> Collection[str] | None:
    """Return the slugs of the projects that the user can audit, or None for the whole log.

    Events without a project (users, roles, policies) require access to the whole log.

    Raises:
        NotFound: ``project`` is not visible to the user.
        NotPermitted: The user cannot read the log, or this project's part of it.
    """
    if is_administrator(user):
        return None
    reads_all, slugs = _query_audit_permissions(user)
    if reads_all:
        return None
    if project is not None and project not in slugs:
        _require_project_auditor(user, project)
    if not slugs:
        raise NotPermitted(
            "You do not have permission to read the audit log. Ask a project administrator for a "
            "role that includes it."
        )
    return slugs


def _query_audit_permissions(user: User) -> tuple[bool, list[str]]:
    """Return whether the user can read the whole log, and the audited slugs. Runs one query."""
    codename = GlobalPermission.VIEW_GLOBAL_AUDIT.value.partition(".")[2]
    global_grants = PermissionRow.objects.filter(
        Q(user=user) | Q(group__user=user), codename=codename, content_type__app_label="catalog"
    )
    grants = ProjectUserObjectPermission.objects.granted_to(user, Permission.VIEW_AUDIT.codename)
    slugs = ArraySubquery(grants.values("content_object__slug"))
    row: tuple[bool, list[str]] = User.objects.values_list(Exists(global_grants), slugs).get(
        pk=user.pk
    )
    return row


def _require_project_auditor(user: User, project: str) -> None:
    visible_project = Project.objects.visible_to(user).filter(slug=project).first()
    if visible_project is None:
        raise NotFound(f"Project {project!r:.80} does not exist, or you do not have access to it.")
    require_permission(Permission.VIEW_AUDIT, user, visible_project)
