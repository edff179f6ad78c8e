"""Timeline pages of projects and environments, for users who can view the audit log."""

from typing import Any

from django.urls import reverse

from audit.actions.record_reading import Way, record_reading
from catalog.models import Environment, Project
from catalog.permissions import Permission
from catalog.timeline import timeline_of
from catalog.views.projects import EnvironmentPart, ProjectPage


class ProjectTimeline(ProjectPage):
    """``/projects/<slug>/timeline/``."""

    template_name = "catalog/timeline.html"

    @property
    def subject(self) -> Project | Environment:
        """The object whose events are shown."""
        return self.project

    def context(self) -> dict[str, Any]:
        """Show the timeline and record the access, as for every read of the audit log."""
        self.require(Permission.VIEW_AUDIT)
        stream = self.subject.audit_stream
        project = self.project.slug
        entries = timeline_of(stream, may_read_log=True)
        record_reading(Way.PAGES, by=self.caller, wanted={"stream": stream}, project=project)
        return {
            **super().context(),
            "subject": self.subject,
            "entries": entries,
            "log_url": reverse("audit:stream", args=[stream]),
        }


class EnvironmentTimeline(ProjectTimeline, EnvironmentPart):
    """``/projects/<slug>/environments/<name>/timeline/``."""

    @property
    def subject(self) -> Project | Environment:
        """The object whose events are shown."""
        return self.environment
