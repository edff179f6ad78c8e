"""Audit the use of the point-in-time view, which reads the audit log."""

from audit.actions.record_log_access import AccessChannel, record_log_access
from catalog.models import Environment, User


def record_point_in_time_read(way: AccessChannel, environment: Environment, *, by: User) -> None:
    """Record a read of the project's audit log. Call this before sending the response."""
    project = environment.project.slug
    filters = {"project": project, "environment": environment.name}
    record_log_access(way, by=by, wanted=filters, project=project)
