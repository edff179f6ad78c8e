"""Audit event types for advisory feeds."""

from audit.recording.event_types import EventName


class AdvisoryEvent(EventName):
    """Changes to the settings, and one event per synchronization."""

    CONFIGURED = (
        "advisories.configured",
        "{actor} changed the advisory feeds, which are {state}.",
    )
    SYNC_REQUESTED = (
        "advisories.sync_requested",
        "{actor} requested a sync of the advisory feeds.",
    )
    SYNCED = "advisories.synced", "The advisory feeds were synced. Changed records: {changed}."
    SYNC_FAILED = (
        "advisories.sync_failed",
        "Some advisory feeds could not be synced: {failed}.",
        "failed",
    )
