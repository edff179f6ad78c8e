"""Audit events for repositories."""

from audit.recording.event_types import EventName


class RepositoryEvent(EventName):
    """Changes to a project's repositories."""

    ADDED = "forges.named", "{actor} added the {forge} repository {place} to {project}."
    REMOVED = "forges.forgotten", "{actor} removed the repository {place} from {project}."
    RELEASE_BRANCHES_SET = (
        "forges.release_branches_set",
        "{actor} set the release branches of {repository} to {branches}.",
    )
