"""Determine which part of the audit log a user can read."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from django.contrib.auth.models import AnonymousUser
from django.db.models import QuerySet
from django.http import HttpRequest
from django.utils import timezone

from audit.models import Event, EventQuerySet
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import GlobalPermission, Permission, has_global_permission
from common.db.compiled_query import compiled_values


@dataclass(frozen=True)
class AuditScope:
    """The part of the audit log that a user can read.

    Attributes:
        is_global: the whole log, including events without a project (accounts, roles, policies).
        projects: sorted slugs of the projects whose events the user can read.
    """

    is_global: bool
    projects: Sequence[str]

    def includes(self, project: str | None) -> bool:
        """Return whether the user can read events of this project.

        None stands for events without a project.
        """
        return self.is_global or project in self.projects

    @property
    def events(self) -> EventQuerySet:
        """The events that the user can read."""
        events = Event.objects.all()
        return events if self.is_global else events.filter(project__in=self.projects)


def get_audit_scope(user: User | AnonymousUser) -> AuditScope:
    """Return the user's audit log scope, which may be empty."""
    if isinstance(user, AnonymousUser):
        return AuditScope(is_global=False, projects=())
    if has_global_permission(user, GlobalPermission.VIEW_GLOBAL_AUDIT):
        slugs = Project.objects.order_by("slug").values_list("slug", flat=True)
        return AuditScope(is_global=True, projects=tuple(slugs))
    projects = _load_audited_projects(user.pk, timezone.now())
    return AuditScope(is_global=False, projects=tuple(slug for (slug,) in projects))


@compiled_values
def _load_audited_projects(user: int, now: datetime) -> QuerySet[Project, tuple[str]]:
    grants = ProjectUserObjectPermission.objects.with_permission(
        Permission.VIEW_AUDIT.codename, now
    )
    projects = Project.objects.filter(pk__in=grants.filter(user=user).values("content_object"))
    return projects.order_by("slug").values_list("slug")


def get_request_audit_scope(request: HttpRequest) -> AuditScope:
    """Return the signed-in user's scope, loaded once for both a page and its section tabs."""
    scope: AuditScope | None = getattr(request, "audit_scope", None)
    if scope is None:
        scope = vars(request)["audit_scope"] = get_audit_scope(request.user)
    return scope
