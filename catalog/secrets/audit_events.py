"""Audit events of the secret store. They name a secret and never contain its value."""

from audit.recording.event_types import EventName


class SecretEvent(EventName):
    """Changes to stored secrets and to the bindings of secret files."""

    CREATED = "secrets.created", "{actor} added the secret {object} ({destination})."
    ROTATED = "secrets.rotated", "{actor} rotated the secret {object} ({destination})."
    EXPIRY_SET = "secrets.expiry_set", "{actor} set the expiry of the secret {object} to {until}."
    EXPIRING = "secrets.expiring", "{actor} announced that the secret {object} expires on {until}."
    DELETED = "secrets.deleted", "{actor} deleted the secret {object}."
    REENCRYPTED = "secrets.reencrypted", "{actor} re-encrypted the secret {object}."
    EXPOSED = "secrets.exposed", "{actor} found that the secret name {object} looks like a token."
    EXPOSURE_RESOLVED = "secrets.exposure_resolved", "{actor} marked {object} as {resolution}."
    BOUND = "secrets.bound", "{actor} bound the secret {object} to {scope} ({destination})."
    BINDING_REVOKED = (
        "secrets.binding_revoked",
        "{actor} revoked the binding of the secret {object} to {scope} ({destination}).",
    )
