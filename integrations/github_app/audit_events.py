"""Audit events for the GitHub App."""

from audit.recording.event_types import EventName


class GitHubAppEvent(EventName):
    """Changes to the App and to the repositories that projects may use it for."""

    REGISTERED = "github_app.registered", "{actor} registered {object} at {url}."
    CHANGED = "github_app.changed", "{actor} changed {object}: {what}."
    REMOVED = "github_app.removed", "{actor} removed {object}."
    ASSIGNED = "github_app.assigned", "{actor} assigned the GitHub repository {object} to {to}."
    GRANTS_CHANGED = (
        "github_app.grants_changed",
        "{actor} set the write access of {to} in the GitHub repository {object}: {what}.",
    )
    UNASSIGNED = "github_app.unassigned", "{actor} unassigned the GitHub repository {object}."
