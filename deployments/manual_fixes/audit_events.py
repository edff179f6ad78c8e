"""Audit event types for manual fixes. They are recorded on the environment."""

from audit.recording.event_types import EventName


class ManualFixEvent(EventName):
    """The report of a fix, and its review."""

    RECORDED = "manual_fixes.recorded", "{actor} recorded a manual fix in {object}. {what} {reason}"
    REVIEWED = (
        "manual_fixes.reviewed",
        "{actor} reviewed the manual fix of {artifact} in {object}: {what}. {notes}",
    )
