"""For what somebody may set freezes and change windows."""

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
    """For what somebody may set freezes and change windows."""

    user: User
    projects: "QuerySet[Project]"

    @cached_property
    def everywhere(self) -> bool:
        """Whether for every project."""
        return allowed_portal(self.user, PortalPermission.MANAGE_WHOLE_CALENDAR)

    @cached_property
    def anything(self) -> bool:
        """Whether for any."""
        return self.projects.exists() or self.everywhere

    def require_anything(self) -> None:
        """Let only those go on who may set one somewhere, before they have typed anything.

        Raises:
            NotPermitted: they may set none.
        """
        if not self.anything:
            raise NotPermitted(
                "Freezes and change windows of a project are set by whoever manages its calendar."
            )

    def may(self, one: Period) -> bool:
        """Return whether this one may be changed."""
        if not one.project_ids:
            return self.everywhere
        return self._project_ids.issuperset(one.project_ids)

    @cached_property
    def _project_ids(self) -> frozenset[int]:
        return frozenset(self.projects.values_list("pk", flat=True))

    def why_not_through(self, calendar: Calendar, holding: Iterable[Holding]) -> str:
        """Return why no change may be let through these, or nothing; locks are for whoever asks."""
        period_ids = {hold.pk for hold in holding if hold.what != LOCK}
        for pk in period_ids & calendar.window_scopes.keys():
            period_ids |= {window.pk for window in calendar.window_scopes[pk]}
        for period in Period.objects.filter(pk__in=period_ids).order_by("pk"):
            if not self.may(period):
                where = "other projects as well" if period.project_ids else "every project"
                return (
                    f"The {period} is for {where}: whoever may set it there can let this through."
                )
        return ""


def set_by(user: User) -> Settable:
    """Return for what the account may set something; the actions ask again."""
    projects = Project.objects.order_by("name")
    if not administers(user):
        verb = Permission.MANAGE_CALENDAR.codename
        grants = ProjectUserObjectPermission.objects.held_by(user, verb)
        projects = projects.filter(pk__in=grants.values("content_object_id"))
    return Settable(user, projects)
