"""Audit events of the secret store. They name a secret and never contain its value."""

from audit.recording.event_types import EventName


class SecretEvent(EventName):
    """Changes to secret bindings."""

    BOUND = "secrets.bound", "{actor} bound the secret {object} to {scope} ({destination})."
    BINDING_REVOKED = (
        "secrets.binding_revoked",
        "{actor} revoked the binding of the secret {object} to {scope} ({destination}).",
    )
