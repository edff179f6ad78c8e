"""Audit events for repositories."""

from audit.recording.event_types import EventName


class RepositoryEvent(EventName):
    """Repositories added to or removed from a project."""

    ADDED = "forges.named", "{actor} added the {forge} repository {place} to {project}."
    REMOVED = "forges.forgotten", "{actor} removed the repository {place} from {project}."
