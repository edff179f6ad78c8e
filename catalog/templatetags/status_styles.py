"""The color, icon and label of each status, so that meaning never depends on color alone."""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class StatusStyle:
    """How a status is displayed.

    `tone` is a class in static/gatehouse/components.css, and `icon` is a symbol in the vendored
    sprite.
    """

    tone: str
    icon: str
    label: str


DEFAULT_ICON: Final = "circle-dot"

# Tones: neutral (no action needed), active (in progress), warn (needs attention), good, bad
# (failed), unknown (could not be determined). `failed` and `errored` differ on purpose.
STATUS_STYLES: Final[dict[str, StatusStyle]] = {
    # Change requests.
    "submitted": StatusStyle("neutral", "send", "Submitted"),
    "checking": StatusStyle("active", "progress-check", "Checking"),
    "blocked": StatusStyle("bad", "barrier-block", "Blocked"),
    "awaiting_approval": StatusStyle("warn", "signature", "Awaiting approval"),
    "approved": StatusStyle("good", "rubber-stamp", "Approved"),
    "scheduled": StatusStyle("active", "calendar-time", "Scheduled"),
    "queued": StatusStyle("active", "hourglass", "Queued"),
    "deploying": StatusStyle("active", "rocket", "Deploying"),
    "verifying": StatusStyle("active", "eye", "Verifying"),
    "deployed": StatusStyle("good", "circle-check", "Deployed"),
    "rejected": StatusStyle("bad", "circle-x", "Rejected"),
    "expired": StatusStyle("neutral", "clock-pause", "Expired"),
    "withdrawn": StatusStyle("neutral", "arrow-back-up", "Withdrawn"),
    "superseded": StatusStyle("neutral", "versions", "Superseded"),
    "failed": StatusStyle("bad", "alert-octagon", "Failed"),
    "errored": StatusStyle("unknown", "help-octagon", "Errored"),
    "aborted_by_freeze": StatusStyle("warn", "snowflake", "Aborted by freeze"),
    "rolled_back": StatusStyle("warn", "rotate-clockwise", "Rolled back"),
    "report_only": StatusStyle("warn", "eye", "Report-only"),
    "goes_back": StatusStyle("warn", "arrow-back-up", "Downgrade"),
    "commented": StatusStyle("neutral", "message", "Comment"),
    "asked": StatusStyle("warn", "help-circle", "Question"),
    "changes_asked": StatusStyle("warn", "pencil", "Changes requested"),
    # Gate and evidence outcomes.
    "pass": StatusStyle("good", "check", "Pass"),
    "warn": StatusStyle("warn", "alert-triangle", "Warning"),
    "fail": StatusStyle("bad", "x", "Fail"),
    "error": StatusStyle("unknown", "alert-circle", "Error"),
    "inconclusive": StatusStyle("unknown", "help-circle", "Inconclusive"),
    "passed": StatusStyle("good", "check", "Passed"),
    "not_checked": StatusStyle("neutral", "circle-dashed", "Not checked"),
    "waived": StatusStyle("warn", "certificate", "Waived"),
    "not_applicable": StatusStyle("neutral", "circle-minus", "Not applicable"),
    # Post-deploy checks.
    "holds": StatusStyle("good", "check", "Passed"),
    "broken": StatusStyle("bad", "x", "Failed"),
    # Notifications.
    "sent": StatusStyle("good", "send", "Sent"),
    "not_needed": StatusStyle("neutral", "circle-minus", "No longer needed"),
    "given_up": StatusStyle("bad", "circle-x", "Delivery failed"),
    # Deployment steps.
    "waiting": StatusStyle("neutral", "circle-dashed", "Waiting"),
    "current": StatusStyle("active", "hand-stop", "Action required"),
    "running": StatusStyle("active", "loader-2", "Running"),
    "done": StatusStyle("good", "check", "Done"),
    "skipped": StatusStyle("neutral", "circle-minus", "Skipped"),
    # Live state compared with the approved state.
    "as_approved": StatusStyle("good", "shield-check", "In sync"),
    "not_approved": StatusStyle("bad", "shield-x", "Not approved"),
    "left_behind": StatusStyle("bad", "alert-octagon", "Incomplete deployment"),
    "astray": StatusStyle("bad", "shield-x", "Drift detected"),
    "sidecar": StatusStyle("neutral", "eye", "Allowed sidecar"),
    "other_version": StatusStyle("neutral", "clock", "Other version"),
    "awaiting_snapshot": StatusStyle("neutral", "clock", "Not verified yet"),
    "snapshot_overdue": StatusStyle("warn", "clock", "Snapshot overdue"),
    "not_seen": StatusStyle("unknown", "eye-off", "Not observed"),
    "partly_verified": StatusStyle("unknown", "help-octagon", "Not fully verified"),
    "compared": StatusStyle("good", "shield-check", "Digest verified"),
    "address_pinned": StatusStyle("good", "shield-check", "Pinned to a commit"),
    "digest_unverified": StatusStyle("unknown", "help-octagon", "Digest not verified"),
    "verified_by_job": StatusStyle("neutral", "shield-check", "Verified by the job"),
    "not_compared": StatusStyle("unknown", "eye-off", "Not verified"),
    "not_applied": StatusStyle("warn", "circle-minus", "Not applied"),
    "items_not_applied": StatusStyle("warn", "circle-minus", "Items not applied"),
    "drifted": StatusStyle("bad", "shield-x", "Not running as approved"),
    "in_doubt": StatusStyle("unknown", "help-octagon", "Unknown state"),
    "empty": StatusStyle("neutral", "circle-dashed", "Nothing deployed"),
    "serving": StatusStyle("good", "server", "Serving"),
    "replaced": StatusStyle("neutral", "history", "Replaced"),
    # Rows of a comparison.
    "added": StatusStyle("good", "plus", "Added"),
    "removed": StatusStyle("bad", "minus", "Removed"),
    "changed": StatusStyle("active", "arrows-diff", "Changed"),
    "unchanged": StatusStyle("neutral", "equal", "Unchanged"),
    "unknown": StatusStyle("unknown", "help-circle", "Unknown"),
    # Policies, tokens, accounts, memberships and approvals.
    "draft": StatusStyle("neutral", "pencil", "Draft"),
    "published": StatusStyle("neutral", "book", "Published"),
    "retired": StatusStyle("neutral", "circle-off", "Retired"),
    "active": StatusStyle("good", "circle-check", "Active"),
    "inactive": StatusStyle("neutral", "user-off", "Deactivated"),
    "unconfirmed": StatusStyle("warn", "alert-triangle", "Unconfirmed"),
    "revoked": StatusStyle("bad", "ban", "Revoked"),
    "sealed": StatusStyle("good", "lock", "Created"),
    "barred": StatusStyle("bad", "ban", "Quarantined"),
    "locked": StatusStyle("warn", "lock", "Locked"),
    "frozen": StatusStyle("warn", "snowflake", "Frozen"),
    "overridden": StatusStyle("warn", "urgent", "Overridden"),
    "endorsed": StatusStyle("good", "circle-check", "Endorsed"),
    "voided": StatusStyle("neutral", "eraser", "Invalidated"),
    "recorded": StatusStyle("neutral", "point-filled", "Recorded"),
    "witnessed": StatusStyle("good", "certificate", "Witnessed"),
    # Erasures and legal holds.
    "requested": StatusStyle("warn", "users", "Awaiting confirmation"),
    "confirmed": StatusStyle("active", "hourglass", "Queued"),
    "erased": StatusStyle("active", "eraser", "Erased, receipt pending"),
    "proven": StatusStyle("good", "file-certificate", "Erased"),
    "held": StatusStyle("warn", "gavel", "On legal hold"),
    "ended": StatusStyle("neutral", "circle-off", "Ended"),
    "lifted": StatusStyle("neutral", "circle-off", "Removed"),
    # Model validation.
    "validated": StatusStyle("good", "certificate", "Validated"),
    "validation_expiring": StatusStyle("warn", "calendar-time", "Validation expires soon"),
    "validation_expired": StatusStyle("bad", "calendar-x", "Validation expired"),
    "not_independent": StatusStyle("warn", "user-x", "Validator not independent"),
    "validation_not_required": StatusStyle("neutral", "circle-off", "Validation not required"),
    "not_validated": StatusStyle("warn", "alert-triangle", "Not validated"),
    "not_validated_in_production": StatusStyle("bad", "shield-x", "Not validated in production"),
    # Change request types.
    "promotion": StatusStyle("neutral", "transfer", "Promotion"),
    "rollback": StatusStyle("warn", "arrow-back-up", "Rollback"),
    "emergency": StatusStyle("bad", "urgent", "Emergency"),
    # Risk and environment tiers.
    "low": StatusStyle("neutral", "flag", "Low risk tier"),
    "medium": StatusStyle("warn", "flag", "Medium risk tier"),
    "high": StatusStyle("bad", "flag", "High risk tier"),
    "critical": StatusStyle("bad", "flame", "Critical risk tier"),
}


def get_status_style(state: str) -> StatusStyle:
    """Return the style of a status. Unknown statuses get a neutral style with their name as the label."""
    style = STATUS_STYLES.get(state)
    return style or StatusStyle("neutral", DEFAULT_ICON, state.replace("_", " ").capitalize())
