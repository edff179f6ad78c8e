"""Determine for which projects a user can manage freezes and change windows."""

from collections.abc import Iterable
from dataclasses import dataclass

from django.db.models import QuerySet
from django.utils.functional import cached_property

from catalog.errors import NotPermitted
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    is_administrator,
)
from releases.calendar.environment_calendar import (
    LOCK_ENTRY_KIND,
    ActiveRestriction,
    EnvironmentCalendar,
)
from releases.models import Period

_MODEL_BACKEND = "django.contrib.auth.backends.ModelBackend"


@dataclass(frozen=True)
class CalendarAccess:
    """A user's permissions to manage freezes and change windows."""

    user: User
    projects: QuerySet[Project]

    @cached_property
    def can_manage_all(self) -> bool:
        """Whether the user can manage periods that apply to all projects."""
        if is_administrator(self.user):
            return True
        # One query, where ``has_global_permission`` loads all permissions with two.
        holders = User.objects.with_perm(
            GlobalPermission.MANAGE_GLOBAL_CALENDAR.value, backend=_MODEL_BACKEND
        )
        return holders.filter(pk=self.user.pk).exists()

    @cached_property
    def can_manage_any(self) -> bool:
        """Whether the user can manage at least one calendar."""
        return self.projects.exists() or self.can_manage_all

    def require_any(self) -> None:
        """Raise NotPermitted unless the user can manage at least one calendar."""
        if not self.can_manage_any:
            raise NotPermitted(
                "You need permission to manage a project's calendar to create freezes and change windows."
            )

    def can_manage(self, period: Period) -> bool:
        """Return whether the user can edit or remove the period."""
        if not period.project_ids:
            return self.can_manage_all
        return self._project_ids.issuperset(period.project_ids)

    @cached_property
    def _project_ids(self) -> frozenset[int]:
        return frozenset(self.projects.values_list("pk", flat=True))

    def get_override_denial(
        self, calendar: EnvironmentCalendar, restrictions: Iterable[ActiveRestriction]
    ) -> str:
        """Return why the user cannot override these restrictions, or an empty string.

        Locks are not checked.
        """
        period_ids = {
            restriction.pk for restriction in restrictions if restriction.kind != LOCK_ENTRY_KIND
        }
        for pk in period_ids & calendar.window_scopes.keys():
            period_ids |= {window.pk for window in calendar.window_scopes[pk]}
        for period in Period.objects.filter(pk__in=period_ids).order_by("pk"):
            if not self.can_manage(period):
                scope = "other projects too" if period.project_ids else "all projects"
                return (
                    f"The {period} applies to {scope}. Only a user who can manage all of their "
                    "calendars can override it."
                )
        return ""


def get_calendar_access(user: User) -> CalendarAccess:
    """Return the user's calendar permissions for display. Actions check permissions themselves."""
    projects = Project.objects.order_by("name")
    if not is_administrator(user):
        codename = Permission.MANAGE_CALENDAR.codename
        grants = ProjectUserObjectPermission.objects.granted_to(user, codename)
        projects = projects.filter(pk__in=grants.values("content_object_id"))
    return CalendarAccess(user, projects)
