"""What can happen to the installation as a whole."""

from audit.names import EventName


class PortalEvent(EventName):
    """Events of the portal itself."""

    DEMO_LOADED = (
        "portal.demo_loaded",
        "{actor} loaded the demo: everything before this entry is an invented history.",
    )
    BACKED_UP = "portal.backed_up", "The operator's job says that a backup was made."
    BACKUP_FAILED = "portal.backup_failed", "The operator's job says that a backup failed."
