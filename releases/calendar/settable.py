"""Determine for which projects a user can manage freezes and change windows."""

from collections.abc import Iterable
from dataclasses import dataclass

from django.db.models import QuerySet
from django.utils.functional import cached_property

from catalog.errors import NotPermitted
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import Permission, PortalPermission, administers, allowed_portal
from releases.calendar.environment_calendar import LOCK, Calendar, Holding
from releases.models import Period


@dataclass(frozen=True)
class Settable:
    """A user's permissions to manage freezes and change windows."""

    user: User
    projects: "QuerySet[Project]"

    @cached_property
    def everywhere(self) -> bool:
        """Whether the user can manage periods that apply to all projects."""
        return allowed_portal(self.user, PortalPermission.MANAGE_WHOLE_CALENDAR)

    @cached_property
    def anything(self) -> bool:
        """Whether the user can manage at least one calendar."""
        return self.projects.exists() or self.everywhere

    def require_anything(self) -> None:
        """Raise NotPermitted unless the user can manage at least one calendar."""
        if not self.anything:
            raise NotPermitted(
                "You need permission to manage a project's calendar to create freezes and change windows."
            )

    def may(self, period: Period) -> bool:
        """Return whether the user can edit or remove the period."""
        if not period.project_ids:
            return self.everywhere
        return self._project_ids.issuperset(period.project_ids)

    @cached_property
    def _project_ids(self) -> frozenset[int]:
        return frozenset(self.projects.values_list("pk", flat=True))

    def why_not_through(self, calendar: Calendar, restrictions: Iterable[Holding]) -> str:
        """Return why the user cannot override these restrictions, or an empty string.

        Locks are not checked.
        """
        period_ids = {restriction.pk for restriction in restrictions if restriction.what != LOCK}
        for pk in period_ids & calendar.window_scopes.keys():
            period_ids |= {window.pk for window in calendar.window_scopes[pk]}
        for period in Period.objects.filter(pk__in=period_ids).order_by("pk"):
            if not self.may(period):
                scope = "other projects too" if period.project_ids else "all projects"
                return (
                    f"The {period} applies to {scope}. Only a user who can manage all of their "
                    "calendars can override it."
                )
        return ""


def set_by(user: User) -> Settable:
    """Return the user's calendar permissions for display. Actions check permissions themselves."""
    projects = Project.objects.order_by("name")
    if not administers(user):
        codename = Permission.MANAGE_CALENDAR.codename
        grants = ProjectUserObjectPermission.objects.held_by(user, codename)
        projects = projects.filter(pk__in=grants.values("content_object_id"))
    return Settable(user, projects)
