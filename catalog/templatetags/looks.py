"""The color, icon and label of each status, so that meaning never depends on color alone."""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Look:
    """How a status is displayed.

    `tone` is a class in static/gatehouse/components.css, and `icon` is a symbol in the vendored
    sprite.
    """

    tone: str
    icon: str
    label: str


UNKNOWN_ICON: Final = "circle-dot"

# Tones: neutral (no action needed), active (in progress), warn (needs attention), good, bad
# (failed), unknown (could not be determined). `failed` and `errored` differ on purpose.
LOOKS: Final[dict[str, Look]] = {
    # Change requests.
    "submitted": Look("neutral", "send", "Submitted"),
    "checking": Look("active", "progress-check", "Checking"),
    "blocked": Look("bad", "barrier-block", "Blocked"),
    "awaiting_approval": Look("warn", "signature", "Awaiting approval"),
    "approved": Look("good", "rubber-stamp", "Approved"),
    "scheduled": Look("active", "calendar-time", "Scheduled"),
    "queued": Look("active", "hourglass", "Queued"),
    "deploying": Look("active", "rocket", "Deploying"),
    "verifying": Look("active", "eye", "Verifying"),
    "deployed": Look("good", "circle-check", "Deployed"),
    "rejected": Look("bad", "circle-x", "Rejected"),
    "expired": Look("neutral", "clock-pause", "Expired"),
    "withdrawn": Look("neutral", "arrow-back-up", "Withdrawn"),
    "superseded": Look("neutral", "versions", "Superseded"),
    "failed": Look("bad", "alert-octagon", "Failed"),
    "errored": Look("unknown", "help-octagon", "Errored"),
    "aborted_by_freeze": Look("warn", "snowflake", "Aborted by freeze"),
    "rolled_back": Look("warn", "rotate-clockwise", "Rolled back"),
    "goes_back": Look("warn", "arrow-back-up", "Downgrade"),
    "commented": Look("neutral", "message", "Comment"),
    "asked": Look("warn", "help-circle", "Question"),
    "changes_asked": Look("warn", "pencil", "Changes requested"),
    # Gate and evidence outcomes.
    "pass": Look("good", "check", "Pass"),
    "warn": Look("warn", "alert-triangle", "Warning"),
    "fail": Look("bad", "x", "Fail"),
    "error": Look("unknown", "alert-circle", "Error"),
    "inconclusive": Look("unknown", "help-circle", "Inconclusive"),
    "waived": Look("warn", "certificate", "Waived"),
    # Post-deploy checks.
    "holds": Look("good", "check", "Passed"),
    "broken": Look("bad", "x", "Failed"),
    # Notifications.
    "sent": Look("good", "send", "Sent"),
    "not_needed": Look("neutral", "circle-minus", "No longer needed"),
    "given_up": Look("bad", "circle-x", "Delivery failed"),
    # Deployment steps.
    "waiting": Look("neutral", "circle-dashed", "Waiting"),
    "current": Look("active", "hand-stop", "Action required"),
    "running": Look("active", "loader-2", "Running"),
    "done": Look("good", "check", "Done"),
    "skipped": Look("neutral", "circle-minus", "Skipped"),
    # Live state compared with the approved state.
    "as_approved": Look("good", "shield-check", "In sync"),
    "not_approved": Look("bad", "shield-x", "Not approved"),
    "astray": Look("bad", "shield-x", "Drift detected"),
    "not_seen": Look("unknown", "eye-off", "Not observed"),
    "partly_verified": Look("unknown", "help-octagon", "Not fully verified"),
    "compared": Look("good", "shield-check", "Digest verified"),
    "address_pinned": Look("good", "shield-check", "Pinned to a commit"),
    "digest_unverified": Look("unknown", "help-octagon", "Digest not verified"),
    "not_compared": Look("unknown", "eye-off", "Not compared"),
    "not_applied": Look("neutral", "circle-minus", "Not applied"),
    "in_doubt": Look("unknown", "help-octagon", "Unknown state"),
    "empty": Look("neutral", "circle-dashed", "Nothing deployed"),
    "serving": Look("good", "server", "Serving"),
    "replaced": Look("neutral", "history", "Replaced"),
    # Rows of a comparison.
    "added": Look("good", "plus", "Added"),
    "removed": Look("bad", "minus", "Removed"),
    "changed": Look("active", "arrows-diff", "Changed"),
    "unchanged": Look("neutral", "equal", "Unchanged"),
    "unknown": Look("unknown", "help-circle", "Unknown"),
    # Policies, tokens, accounts, memberships and approvals.
    "draft": Look("neutral", "pencil", "Draft"),
    "published": Look("neutral", "book", "Published"),
    "retired": Look("neutral", "circle-off", "Retired"),
    "active": Look("good", "circle-check", "Active"),
    "inactive": Look("neutral", "user-off", "Deactivated"),
    "revoked": Look("bad", "ban", "Revoked"),
    "sealed": Look("good", "lock", "Created"),
    "barred": Look("bad", "ban", "Quarantined"),
    "locked": Look("warn", "lock", "Locked"),
    "frozen": Look("warn", "snowflake", "Frozen"),
    "overridden": Look("warn", "urgent", "Overridden"),
    "voided": Look("neutral", "eraser", "Invalidated"),
    "recorded": Look("neutral", "point-filled", "Recorded"),
    "witnessed": Look("good", "certificate", "Witnessed"),
    # Erasures and legal holds.
    "requested": Look("warn", "users", "Awaiting confirmation"),
    "confirmed": Look("active", "hourglass", "Queued"),
    "erased": Look("active", "eraser", "Erased, receipt pending"),
    "proven": Look("good", "file-certificate", "Erased"),
    "held": Look("warn", "gavel", "On legal hold"),
    "ended": Look("neutral", "circle-off", "Ended"),
    "lifted": Look("neutral", "circle-off", "Removed"),
    # Change request types.
    "promotion": Look("neutral", "transfer", "Promotion"),
    "rollback": Look("warn", "arrow-back-up", "Rollback"),
    "emergency": Look("bad", "urgent", "Emergency"),
    # Risk and environment tiers.
    "low": Look("neutral", "flag", "Low risk"),
    "medium": Look("warn", "flag", "Medium risk"),
    "high": Look("bad", "flag", "High risk"),
    "critical": Look("bad", "flame", "Critical risk"),
}


def look_of(state: str) -> Look:
    """Return the style of a status. Unknown statuses get a neutral style with their name as the label."""
    style = LOOKS.get(state)
    return style or Look("neutral", UNKNOWN_ICON, state.replace("_", " ").capitalize())
