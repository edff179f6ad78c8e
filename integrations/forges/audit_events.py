"""Audit events for repositories."""

from audit.names import EventName


class ForgeEvent(EventName):
    """Repositories added to or removed from a project."""

    NAMED = "forges.named", "{actor} added the {forge} repository {place} to {project}."
    FORGOTTEN = "forges.forgotten", "{actor} removed the repository {place} from {project}."
