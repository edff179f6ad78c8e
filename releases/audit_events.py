"""What can happen on the way to a decision, each with its sentence."""

from audit.names import EventName


class ReleaseEvent(EventName):
    """Events of evidence, policies, releases and change requests."""

    EVIDENCE_ADDED = "releases.evidence_added", "{actor} added a {object}: {summary}"
    SIGNER_TRUSTED = "releases.signer_trusted", "{actor} let reports be signed by {object}."
    SIGNER_NO_LONGER_TRUSTED = (
        "releases.signer_no_longer_trusted",
        "{actor} no longer trusts signatures of {object}.",
    )
    KIND_SAVED = "releases.kind_saved", "{actor} saved the kind of evidence {object}."
    POLICY_CREATED = "releases.policy_created", "{actor} created the policy {object}."
    POLICY_VERSION_SAVED = "releases.policy_version_saved", "{actor} saved {object} as a draft."
    POLICY_PUBLISHED = "releases.policy_published", "{actor} published {object}."
    POLICY_ACTIVATED = "releases.policy_activated", "{actor} put {policy} in force in {object}."
    BASELINE_ACTIVATED = (
        "releases.baseline_activated",
        "{actor} activated {object} as a baseline for {scope}.",
    )
    BASELINE_REMOVED = "releases.baseline_removed", "{actor} removed the baseline {object}."
    SEALED = "releases.sealed", "{actor} sealed the release {object} with {items}."
    BARRED = "releases.barred", "{actor} barred {object}{where}: {reason}"
    BAR_LIFTED = "releases.bar_lifted", "{actor} lifted the bar on {object}: {reason}"
    SUBMITTED = (
        "releases.submitted",
        "{actor} asked to put {release} on {environment}: {reason}",
        "submitted",
    )
    CHECKING = "releases.checking", "The gates of {object} are checked: {why}.", "checking"
    FOUND_OLDER = (
        "releases.found_older",
        "{object} goes back: {release} would take the place of what is newer on {environment}, {newer}.",
        "goes_back",
    )
    BLOCKED = "releases.blocked", "{object} is blocked: {why}", "blocked"
    AWAITING_APPROVAL = (
        "releases.awaiting_approval",
        "The gates let {object} through; it awaits approval by {rules}.",
        "awaiting_approval",
    )
    APPROVERS_ADDED = (
        "releases.approvers_added",
        "More people can now approve {object}.",
        "awaiting_approval",
    )
    COMMENTED = "releases.commented", "{actor} said on {object}: {text}", "commented"
    ASKED = "releases.asked", "{actor} asked {whom} about {object}: {text}", "asked"
    CHANGES_ASKED = (
        "releases.changes_asked",
        "{actor} asked for changes to {object}: {text}",
        "changes_asked",
    )
    GATE_WAIVED = (
        "releases.gate_waived",
        "{actor} waived the gate {gate} {what} until {until}: {reason} {control}",
        "waived",
    )
    WAIVER_ENDED = (
        "releases.waiver_ended",
        "{actor} ended the waiver of the gate {gate}: {reason}",
        "lifted",
    )
    APPROVALS_VOIDED = (
        "releases.approvals_voided",
        "The approval of {people} no longer counts, since {what} changed.",
        "voided",
    )
    APPROVED = "releases.approved", "{actor} approved {object}{as_roles}. {comment}", "approved"
    APPROVAL_REFUSED = (
        "releases.approval_refused",
        "{actor} tried to sign {object} and was refused: {why}",
        "revoked",
    )
    ALL_RULES_MET = "releases.all_rules_met", "Every approval rule of {object} is met.", "approved"
    REJECTED = "releases.rejected", "{actor} rejected {object}: {comment}", "rejected"
    WITHDRAWN = "releases.withdrawn", "{actor} withdrew {object}. {comment}", "withdrawn"
    EXPIRED = (
        "releases.expired",
        "{object} ran out before it was decided and carried out.",
        "expired",
    )
    START_MISSED = (
        "releases.start_missed",
        "{object} could not begin on {planned}, and expired {hours} hours later.",
        "expired",
    )
    SUPERSEDED = "releases.superseded", "{object} was superseded by {by_request}.", "superseded"
    SCHEDULED = "releases.scheduled", "{object} waits until {until}.", "scheduled"
    QUEUED = "releases.queued", "{object} is in the queue of {environment}.", "queued"
    PERIOD_SET = (
        "releases.period_set",
        "{actor} set the {object} for {scope}, {times}: {reason}",
        "frozen",
    )
    PERIOD_CHANGED = "releases.period_changed", "{actor} changed the {object}: {what}."
    PERIOD_LIFTED = "releases.period_lifted", "{actor} lifted the {object}: {reason}", "lifted"
    LOCKED = "releases.locked", "{actor} locked {object}{until}: {reason}", "locked"
    UNLOCKED = "releases.unlocked", "{actor} unlocked {object}. {reason}", "lifted"
    OVERRIDDEN = (
        "releases.overridden",
        "{actor} let {object} through {what}: {reason}",
        "overridden",
    )
    CALENDAR_ADDRESS_MADE = (
        "releases.calendar_address_made",
        "{actor} made an address for the calendar of their own.",
    )
    CALENDAR_ADDRESS_REVOKED = (
        "releases.calendar_address_revoked",
        "{actor} revoked the address of their calendar.",
        "revoked",
    )
    DEPLOYING = "releases.deploying", "Gatehouse began to carry out {object}.", "deploying"
    VERIFYING = (
        "releases.verifying",
        "Everything of {object} is rolled out; what runs is being verified.",
        "verifying",
    )
    DEPLOYED = "releases.deployed", "{object} runs on {environment}: {what}.", "deployed"
    FAILED = "releases.failed", "{object} failed: {why}", "failed"
    ABORTED = (
        "releases.aborted_by_freeze",
        "A freeze stopped {object}: {why}",
        "aborted_by_freeze",
    )
    ERRORED = "releases.errored", "{object} ended without a result: {why}", "errored"
    REVIEW_OPENED = (
        "releases.review_opened",
        "{object} was an emergency change: a review is due by {due}, and asked of {owner}.",
        "awaiting_approval",
    )
    REVIEWED = (
        "releases.reviewed",
        "{actor} reviewed the emergency change {object}: {what}. {notes}",
        "done",
    )
    CARD_SAVED = (
        "releases.card_saved",
        "{actor} saved revision {revision} of the {object}: {what}. {note}",
    )
    CARD_REVIEWED = (
        "releases.card_reviewed",
        "{actor} reviewed revision {revision} of the {object}; the next is due on {next_review}. {comment}",
    )
    CARD_SENT_BACK = (
        "releases.card_sent_back",
        "{actor} sent revision {revision} of the {object} back: {comment}",
    )
    ROLLED_BACK = "releases.rolled_back", "{object} was rolled back by {by_request}.", "rolled_back"
    PINNED = (
        "releases.pinned",
        "{object} was rolled back to {release} by {request} and stays so until somebody unpins it.",
        "locked",
    )
    UNPINNED = "releases.unpinned", "{actor} let {object} change again: {reason}", "recorded"
