"""Audit event types for evidence packs, exports, saved views and access reviews.

The ``audit.`` and ``releases.`` prefixes are historical. Recorded event types never change.
"""

from audit.recording.event_types import EventName


class PackEvent(EventName):
    REQUESTED = "audit.pack_requested", "{actor} requested an evidence pack: {scope}."
    BUILT = (
        "audit.pack_built",
        "Built {object} with {entries} entries, at log size {checkpoint_size}.",
    )
    FAILED = "audit.pack_failed", "Failed to build {object}: {why}"
    DOWNLOADED = "audit.pack_downloaded", "{actor} downloaded {object}."
    KEY_ANNOUNCED = (
        "audit.pack_key_announced",
        "Evidence packs are now signed with key {fingerprint}.",
    )


class ExportEvent(EventName):
    STARTED = (
        "audit.list_export_begun",
        "{actor} started exporting the {object} as {format}: {scope}.",
    )
    FINISHED = (
        "audit.list_exported",
        "{actor} exported {rows} events from the {object} as {format} (SHA-256 {sha256}).",
    )


class SavedViewEvent(EventName):
    SAVED = "audit.view_saved", "{actor} created {object}, “{name}”."
    REPLACED = "audit.view_replaced", "{actor} updated {object}, “{name}”."
    RENAMED = "audit.view_renamed", "{actor} renamed {object} to “{name}”."
    DELETED = "audit.view_deleted", "{actor} deleted {object}, “{name}”."


class AccessEvent(EventName):
    OPENED = (
        "releases.access_review_opened",
        "{actor} started an access review of {project}, assigned to {owner} and due {until}.",
    )
    DECIDED = (
        "releases.access_decided",
        "{actor} reviewed {count} access grants in {object} of {project}.",
    )
    SIGNED = (
        "releases.access_review_signed",
        "{actor} signed {object} of {project}: {kept} grants kept, {revoked} revoked.",
    )
