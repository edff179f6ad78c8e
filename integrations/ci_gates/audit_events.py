"""Audit events for CI gates."""

from audit.recording.event_types import EventName


class GateEvent(EventName):
    """Changes to CI connections, and gate decisions."""

    CONNECTED = "deployment_gates.connected", "{actor} connected {system} at {place} to {project}."
    DISCONNECTED = "deployment_gates.disconnected", "{actor} disconnected {place} from {project}."
    OPENED = (
        "deployment_gates.opened",
        "{system} was cleared to deploy {object} to {environment}.",
    )
    REFUSED = (
        "deployment_gates.refused",
        "{system} was denied deployment to {environment}: {why}",
    )
