"""Who may read which part of the audit log."""

from collections.abc import Sequence
from dataclasses import dataclass

from django.contrib.auth.models import AnonymousUser

from audit.models import Event, EventQuerySet
from catalog.models import Project, ProjectUserObjectPermission, User
from catalog.permissions import Permission, PortalPermission, allowed_portal


@dataclass(frozen=True)
class Reach:
    """The part of the log that somebody may read.

    Attributes:
        whole: everything, also what belongs to no project (accounts, roles, policies).
        projects: the slugs of the projects whose events they may read, in their order.
    """

    whole: bool
    projects: Sequence[str]

    def includes(self, project: str | None) -> bool:
        """Return whether an event of that project (or of none) may be read."""
        return self.whole or project in self.projects

    @property
    def events(self) -> EventQuerySet:
        """The events that may be read."""
        events = Event.objects.all()
        return events if self.whole else events.filter(project__in=self.projects)


def reach_of(user: User | AnonymousUser) -> Reach:
    """Return what the account may read, with the projects by name; perhaps nothing."""
    if isinstance(user, AnonymousUser):
        return Reach(whole=False, projects=())
    if allowed_portal(user, PortalPermission.VIEW_WHOLE_AUDIT):
        slugs = Project.objects.order_by("slug").values_list("slug", flat=True)
        return Reach(whole=True, projects=tuple(slugs))
    grants = ProjectUserObjectPermission.objects.held_by(user, Permission.VIEW_AUDIT.codename)
    slugs = grants.order_by("content_object__slug").values_list("content_object__slug", flat=True)
    return Reach(whole=False, projects=tuple(slugs))
