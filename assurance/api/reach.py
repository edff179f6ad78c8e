"""Which part of the log a call may read."""

from collections.abc import Collection
from typing import Any

from django.contrib.auth.models import Permission as PermissionRow
from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, Q
from rest_framework.exceptions import PermissionDenied

from audit.models import Event, EventQuerySet
from catalog.errors import NotFound, NotPermitted
from catalog.log_readers import Reach, reach_of
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import Permission, PortalPermission, administers, require


def some_reach(user: Any) -> Reach:
    """Return what the account may read of the log.

    Raises:
        PermissionDenied: it is nothing.
    """
    reach = reach_of(user)
    if not reach.whole and not reach.projects:
        raise PermissionDenied(
            "You may read no part of the audit log. A role that reads it in a project would "
            "allow it; the project's administrators give roles."
        )
    return reach


def readable_by(user: Any, project: str | None = None) -> EventQuerySet:
    """Return the events that the account may read, of one project if it asks for one.

    Raises:
        NotFound: it may not see that project.
        NotPermitted: it may read no part of the log, or not that project's.
    """
    slugs = _projects_audited_by(user, project)
    events = Event.objects.all()
    if slugs is not None:
        events = events.filter(project__in=slugs)
    return events if project is None else events.filter(project=project)


def _projects_audited_by(user: User, project: str | None) -> Collection[str] | None:
    """Return the slugs of the projects whose events the account may read; None is everything.

    Events of no project (people, roles, policies) are only read by those who may read everything.

    Args:
        user: who asks.
        project: the slug of the only project that is asked for, if one is.

    Raises:
        NotFound: it may not see that project.
        NotPermitted: it may read no part of the log, or not that project's.
    """
    if administers(user):
        return None
    everything, slugs = _slugs_of(user)
    if everything:
        return None
    if project is not None and project not in slugs:
        _refuse(user, project)
    if not slugs:
        raise NotPermitted(
            "You may read no part of the audit log. A role that reads it in a project would "
            "allow it; the project's administrators give roles."
        )
    return slugs


def _slugs_of(user: User) -> tuple[bool, list[str]]:
    """Return whether it may read everything, and the slugs; one query for both."""
    codename = PortalPermission.VIEW_WHOLE_AUDIT.value.partition(".")[2]
    portal = PermissionRow.objects.filter(
        Q(user=user) | Q(group__user=user), codename=codename, content_type__app_label="catalog"
    )
    grants = ProjectUserObjectPermission.objects.held_by(user, Permission.VIEW_AUDIT.codename)
    slugs = ArraySubquery(grants.values("content_object__slug"))
    row: tuple[bool, list[str]] = User.objects.values_list(Exists(portal), slugs).get(pk=user.pk)
    return row


def _refuse(user: User, project: str) -> None:
    found = Project.objects.visible_to(user).filter(slug=project).first()
    if found is None:
        raise NotFound(f"There is no project {project!r:.80} that you may see.")
    require(Permission.VIEW_AUDIT, user, found)
