"""Audit event types of the releases app, with their description templates."""

from audit.recording.event_types import EventName


class ReleaseEvent(EventName):
    """Events of evidence, policies, releases and change requests."""

    EVIDENCE_ADDED = "releases.evidence_added", "{actor} added a {object}: {summary}"
    REPORTS_RECLASSIFIED = (
        "releases.reports_reclassified",
        "{actor} separated the monitoring reports of {object} from its evaluations.",
    )
    SIGNER_TRUSTED = "releases.signer_trusted", "{actor} added the trusted signer {object}."
    SIGNER_NO_LONGER_TRUSTED = (
        "releases.signer_no_longer_trusted",
        "{actor} removed the trusted signer {object}.",
    )
    KIND_SAVED = "releases.kind_saved", "{actor} saved the evidence kind {object}."
    POLICY_CREATED = "releases.policy_created", "{actor} created the policy {object}."
    POLICY_VERSION_SAVED = "releases.policy_version_saved", "{actor} saved {object} as a draft."
    POLICY_PUBLISHED = "releases.policy_published", "{actor} published {object}."
    POLICY_ACTIVATED = "releases.policy_activated", "{actor} activated {policy} in {object}."
    BASELINE_ACTIVATED = (
        "releases.baseline_activated",
        "{actor} activated {object} as a baseline for {scope}.",
    )
    BASELINE_REMOVED = "releases.baseline_removed", "{actor} removed the baseline {object}."
    SEALED = "releases.sealed", "{actor} created the release {object} with {items}."
    BARRED = "releases.barred", "{actor} quarantined {object}{where}: {reason}"
    BAR_LIFTED = "releases.bar_lifted", "{actor} removed the quarantine on {object}: {reason}"
    SUBMITTED = (
        "releases.submitted",
        "{actor} requested deployment of {release} to {environment}: {reason}",
        "submitted",
    )
    CHECKING = "releases.checking", "Checking the gates of {object} because {why}.", "checking"
    FOUND_OLDER = (
        "releases.found_older",
        "{object} is a downgrade: {release} would replace the newer {newer} in {environment}.",
        "goes_back",
    )
    BLOCKED = "releases.blocked", "{object} is blocked: {why}", "blocked"
    AWAITING_APPROVAL = (
        "releases.awaiting_approval",
        "{object} is awaiting approval by {rules}.",
        "awaiting_approval",
    )
    APPROVERS_ADDED = (
        "releases.approvers_added",
        "{object} has new eligible approvers.",
        "awaiting_approval",
    )
    RISKS_UNACCEPTED = (
        "releases.risks_unaccepted",
        "The deployment of {object} waits until an approver accepts a new serious risk.",
        "awaiting_approval",
    )
    APPROVALS_LOST = (
        "releases.approvals_lost",
        "{object} must not be deployed, because it lacks approvals since its deployment started.",
        "blocked",
    )
    COMMENTED = "releases.commented", "{actor} commented on {object}: {text}", "commented"
    ASKED = "releases.asked", "{actor} asked {whom} about {object}: {text}", "asked"
    CHANGES_ASKED = (
        "releases.changes_asked",
        "{actor} requested changes to {object}: {text}",
        "changes_asked",
    )
    GATE_WAIVED = (
        "releases.gate_waived",
        "{actor} waived the gate {gate} {what} until {until}: {reason} {control}",
        "waived",
    )
    WAIVER_CONFIRMED = (
        "releases.waiver_confirmed",
        "{actor} confirmed an author's waiver of the gate {gate}.",
        "waived",
    )
    WAIVER_REQUESTED = (
        "releases.waiver_requested",
        "{actor} requested a waiver of the gate {gate}: {reason}",
        "asked",
    )
    WAIVER_REQUEST_GRANTED = (
        "releases.waiver_request_granted",
        "{actor} granted the request to waive the gate {gate}.",
        "waived",
    )
    WAIVER_REQUEST_DECLINED = (
        "releases.waiver_request_declined",
        "{actor} declined the request to waive the gate {gate}: {comment}",
        "rejected",
    )
    WAIVER_ENDED = (
        "releases.waiver_ended",
        "{actor} revoked the waiver of the gate {gate}: {reason}",
        "lifted",
    )
    APPROVALS_VOIDED = (
        "releases.approvals_voided",
        "Approval by {people} was invalidated because {what} changed.",
        "voided",
    )
    APPROVED = "releases.approved", "{actor} approved {object}{as_roles}. {comment}", "approved"
    RISKS_ACCEPTED = (
        "releases.risks_accepted",
        "{actor} accepted new serious risks of {object}. {comment}",
        "approved",
    )
    ENDORSED = (
        "releases.confirmed",
        "{actor} endorsed the work of others in {object}{as_roles}. {comment}",
        "approved",
    )
    APPROVAL_REFUSED = (
        "releases.approval_refused",
        "{actor} was not allowed to approve or reject {object}: {why}",
        "revoked",
    )
    ALL_RULES_MET = "releases.all_rules_met", "{object} has all required approvals.", "approved"
    REJECTED = "releases.rejected", "{actor} rejected {object}: {comment}", "rejected"
    WITHDRAWN = "releases.withdrawn", "{actor} withdrew {object}. {comment}", "withdrawn"
    RESCHEDULED = (
        "releases.rescheduled",
        "{actor} rescheduled {object} to start {start}. {comment}",
        "scheduled",
    )
    MODEL_SUBSCRIPTION_CHANGED = (
        "releases.model_subscription_changed",
        "{actor} turned automatic requests for {object} {setting}.",
    )
    MODEL_PAUSE_CHANGED = (
        "releases.model_pause_changed",
        "{actor} set automatic requests for {object} to {rule}.",
    )
    MODEL_REQUEST_SKIPPED = (
        "releases.model_request_skipped",
        "{object} was not requested automatically. {why}",
        "skipped",
    )
    AUTO_PROMOTION_SKIPPED = (
        "releases.auto_promotion_skipped",
        "{release} was not promoted to {environment} automatically. {why}",
        "skipped",
    )
    EXPIRED = (
        "releases.expired",
        "{object} expired before it was deployed.",
        "expired",
    )
    START_MISSED = (
        "releases.start_missed",
        "{object} missed its start on {planned} and expired {hours} hours later.",
        "expired",
    )
    SUPERSEDED = "releases.superseded", "{object} was superseded by {by_request}.", "superseded"
    SCHEDULED = "releases.scheduled", "{object} is waiting until {until}.", "scheduled"
    QUEUED = "releases.queued", "{object} was queued for {environment}.", "queued"
    REPORT_ONLY_QUEUED = (
        "releases.report_only_queued",
        "{object} was queued for {environment} in report-only mode, without approval.",
        "report_only",
    )
    PERIOD_SET = (
        "releases.period_set",
        "{actor} created the {object} for {scope}, {times}: {reason}",
        "frozen",
    )
    PERIOD_CHANGED = "releases.period_changed", "{actor} changed the {object}: {what}."
    PERIOD_LIFTED = "releases.period_lifted", "{actor} removed the {object}: {reason}", "lifted"
    LOCKED = "releases.locked", "{actor} locked {object}{until}: {reason}", "locked"
    UNLOCKED = "releases.unlocked", "{actor} unlocked {object}. {reason}", "lifted"
    OVERRIDDEN = (
        "releases.overridden",
        "{actor} overrode {what} for {object}: {reason}",
        "overridden",
    )
    CALENDAR_ADDRESS_MADE = (
        "releases.calendar_address_made",
        "{actor} created a calendar feed URL.",
    )
    CALENDAR_ADDRESS_REVOKED = (
        "releases.calendar_address_revoked",
        "{actor} revoked their calendar feed URL.",
        "revoked",
    )
    DEPLOYING = "releases.deploying", "Gatehouse started deploying {object}.", "deploying"
    VERIFYING = (
        "releases.verifying",
        "The rollout of {object} finished and verification started.",
        "verifying",
    )
    DEPLOYED = "releases.deployed", "{object} was deployed to {environment}: {what}.", "deployed"
    FAILED = "releases.failed", "{object} failed: {why}", "failed"
    ABORTED = (
        "releases.aborted_by_freeze",
        "A freeze stopped {object}: {why}",
        "aborted_by_freeze",
    )
    ERRORED = "releases.errored", "{object} ended in an unknown state: {why}", "errored"
    REVIEW_OPENED = (
        "releases.review_opened",
        "{object} needs a review by {due}. Assigned to {owner}.",
        "awaiting_approval",
    )
    REVIEW_REASSIGNED = (
        "releases.review_reassigned",
        "The review of {object} is now assigned to {owner}, and still due by {due}.",
        "awaiting_approval",
    )
    REVIEWED = (
        "releases.reviewed",
        "{actor} reviewed {object} after its deployment: {what}. {notes}",
        "done",
    )
    CARD_SAVED = (
        "releases.card_saved",
        "{actor} saved revision {revision} of the {object}: {what}. {note}",
    )
    CARD_REVIEWED = (
        "releases.card_reviewed",
        (
            "{actor} reviewed revision {revision} of the {object}. The next review is due on "
            "{next_review}. {comment}"
        ),
    )
    CARD_SENT_BACK = (
        "releases.card_sent_back",
        "{actor} requested changes to revision {revision} of the {object}: {comment}",
    )
    VALIDATED = (
        "releases.validated",
        "{actor} recorded a validation of {object} with the outcome {result}. {notes}",
    )
    CONDITION_SET = (
        "releases.condition_set",
        "{actor} set condition {condition} on {object}, due on {due_on}: {text}",
        "recorded",
    )
    CONDITION_CLOSED = (
        "releases.condition_closed",
        "{actor} closed condition {condition} on {object}: {comment}",
        "done",
    )
    FINDING_RAISED = "releases.finding_raised", "{actor} raised a finding on {object}: {text}"
    FINDING_RESOLVED = (
        "releases.finding_resolved",
        "{actor} resolved a finding on {object}: {comment}",
    )
    ROLLED_BACK = "releases.rolled_back", "{object} was rolled back by {by_request}.", "rolled_back"
    PINNED = (
        "releases.pinned",
        "{object} is now pinned by {request}, a rollback to {release}.",
        "locked",
    )
    UNPINNED = "releases.unpinned", "{actor} unpinned {object}: {reason}", "recorded"
