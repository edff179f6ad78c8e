"""Timeline pages of projects and environments, for users who can view the audit log."""

from typing import Any

from django.urls import reverse

from audit.actions.record_log_access import AccessChannel, record_log_access
from catalog.display.timeline import build_timeline
from catalog.models import Environment, Project
from catalog.permissions import Permission
from catalog.views.projects import BaseEnvironmentPage, ProjectPage


class ProjectTimeline(ProjectPage):
    """``/projects/<slug>/timeline/``."""

    template_name = "catalog/timeline.html"

    @property
    def subject(self) -> Project | Environment:
        """The object whose events are shown."""
        return self.project

    def get_context(self) -> dict[str, Any]:
        """Show the timeline and record the access, as for every read of the audit log."""
        self.require_permission(Permission.VIEW_AUDIT)
        stream = self.subject.audit_stream
        project = self.project.slug
        entries = build_timeline(stream, can_read_log=True)
        record_log_access(
            AccessChannel.PAGES, by=self.caller, wanted={"stream": stream}, project=project
        )
        return {
            **super().get_context(),
            "subject": self.subject,
            "entries": entries,
            "log_url": reverse("audit:stream", args=[stream]),
        }


class EnvironmentTimeline(ProjectTimeline, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/timeline/``."""

    @property
    def subject(self) -> Project | Environment:
        """The object whose events are shown."""
        return self.environment
