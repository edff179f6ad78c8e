"""Event types for the audit log itself, privacy operations and streaming destinations."""

from audit.recording.event_types import EventName


class AuditEvent(EventName):
    """Events about the audit log, such as heartbeats, verifications and alerts."""

    HEARTBEAT = "audit.heartbeat", "Heartbeat: the {object} contains {events} events."
    VERIFICATION_REQUESTED = (
        "audit.verification_requested",
        "{actor} requested a full verification of the {object}.",
    )
    VERIFIED = (
        "audit.verified",
        "The {object} passed full verification: {entries} entries, {checkpoints} checkpoints.",
    )
    VERIFICATION_FAILED = (
        "audit.verification_failed",
        "Verification of the {object} failed: {why}",
    )
    ALARM_RAISED = "audit.alarm_raised", "An alert was raised for the {object}: {why}"
    ALARM_LIFTED = "audit.alarm_lifted", "An alert for the {object} was resolved: {why}"
    REFUSALS_SETTLED = (
        "audit.refusals_settled",
        "{actor} reviewed {entries} entries that the {object} rejected: {reason}",
    )
    ANCHORED = "audit.anchored", "{authority} timestamped the {object} ({size} entries) at {time}."
    READ = "audit.log_read", "{actor} read the {object} ({way}): {scope}."
    EXPORTED = "audit.exported", "{actor} exported the {object} ({size} entries) as {format}."
    KEY_ROTATED = (
        "audit.key_rotated",
        "{actor} announced a new signing key for the {object}: {vkey}",
    )
    LOG_RECOVERED = (
        "audit.log_recovered",
        "{actor} recovered {imported} entries of the {object} from its published files after a restore.",
    )
    LOG_REOPENED = (
        "audit.log_reopened",
        "{actor} opened the new log {origin} after a restore; {before} ended at {size} entries.",
    )


class PrivacyEvent(EventName):
    """Events about erasure, legal holds and retention."""

    ERASURE_REQUESTED = (
        "audit.erasure_requested",
        "{actor} requested erasure of the personal data of {person} ({subject_id}): {why}.",
    )
    ERASURE_CONFIRMED = (
        "audit.erasure_confirmed",
        "{actor} confirmed the {object} of the personal data of {person} ({subject_id}).",
    )
    ERASURE_WITHDRAWN = (
        "audit.erasure_withdrawn",
        "{actor} withdrew the {object} of the personal data of {person} ({subject_id}).",
    )
    ERASURE_RENEWED = (
        "audit.erasure_renewed",
        "A restore brought back erased personal data of {subject_id}, so the data was erased again.",
    )
    ERASED = (
        "audit.erased",
        "The personal data of {subject_id} was erased: {commitments} names and texts are no longer readable.",
    )
    ERASURE_PROVEN = "audit.erasure_proven", "The receipt for {object} was issued."
    RECEIPT_DOWNLOADED = (
        "audit.erasure_receipt_downloaded",
        "{actor} downloaded the receipt for {object}.",
    )
    HOLD_PLACED = "audit.hold_placed", "{actor} placed a legal hold on {what}: {reason}"
    HOLD_LIFTED = "audit.hold_lifted", "{actor} removed the legal hold on {what}."
    RETENTION_CHANGED = (
        "audit.retention_changed",
        "{actor} changed the retention period for {title} from {before} to {after}.",
    )
    PRUNED = "audit.pruned", "{title} older than {until} were deleted: {number}."


class StreamEvent(EventName):
    """Events about streaming destinations and undelivered events."""

    CREATED = "audit.stream_created", "{actor} added the {object} at {place}."
    CHANGED = "audit.stream_changed", "{actor} changed {changed} of the {object}."
    PAUSED = "audit.stream_paused", "{actor} paused the {object}: {why}"
    RESUMED = "audit.stream_resumed", "{actor} resumed the {object} at entry {from_index}."
    REMOVED = "audit.stream_removed", "{actor} removed the {object}; {sent} entries had been sent."
    TESTED = "audit.stream_tested", "{actor} sent a test record to the {object}."
    RECORD_REFUSED = (
        "audit.stream_record_refused",
        "The {object} permanently rejected entry {index}: {why}",
    )
    REPLAYED = (
        "audit.stream_replayed",
        (
            "{actor} replayed the log to the {object} from entry {from_index}; its previous "
            "position was {reached}."
        ),
    )
    SENT_AGAIN = (
        "audit.stream_sent_again",
        "{actor} resent {count} undelivered events to the {object}.",
    )
    DISMISSED = (
        "audit.stream_dismissed",
        "{actor} dismissed {what}, which the {object} had rejected: {why}",
    )
