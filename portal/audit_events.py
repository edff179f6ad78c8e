"""Audit events that concern the whole installation."""

from audit.recording.event_types import EventName


class PortalEvent(EventName):
    DEMO_LOADED = (
        "portal.demo_loaded",
        "{actor} loaded the demo. All earlier entries are sample data.",
    )
    BACKED_UP = "portal.backed_up", "The backup job reported a successful backup."
    BACKUP_FAILED = "portal.backup_failed", "The backup job reported a failed backup."
