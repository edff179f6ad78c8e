"""Audit the use of the point-in-time view, which reads the audit log."""

from audit.actions.record_reading import Way, record_reading
from catalog.models import Environment, User


def record_moment_read(way: Way, environment: Environment, *, by: User) -> None:
    """Record a read of the project's audit log. Call this before sending the response."""
    project = environment.project.slug
    filters = {"project": project, "environment": environment.name}
    record_reading(way, by=by, wanted=filters, project=project)
