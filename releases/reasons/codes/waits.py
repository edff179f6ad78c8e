"""The codes of waits."""

from releases.reasons.reason import Actor, Effect, ReasonCode


class Wait(ReasonCode):
    """The deployment cannot start now, even if the request is approved."""

    SCHEDULED_TIME = (
        "scheduled_time",
        "The requester chose a later start.",
        Actor.REQUESTER,
        "Wait, or reschedule the request.",
    )
    FREEZE = (
        "freeze",
        "A freeze applies.",
        Actor.CALENDAR_MANAGER,
        "Wait until the freeze ends, or override it for this request.",
    )
    CLOSED_WINDOW = (
        "closed_window",
        "No change window is open.",
        Actor.CALENDAR_MANAGER,
        "Wait for the next window, or override the restriction for this request.",
    )
    LOCKED = "locked", "The environment is locked.", Actor.DEPLOYER, "Unlock the environment."
    PINNED = (
        "pinned",
        "A rollback pinned the environment.",
        Actor.RESPONDER,
        "Unpin the environment.",
    )
    UNCONFIRMED_RESTORE = (
        "unconfirmed_restore",
        "The database was restored from a backup, and no administrator has resumed deployments.",
        Actor.ADMINISTRATOR,
        "Check the live state, and resume deployments.",
    )
    REGISTRY_UNAVAILABLE = (
        "registry_unavailable",
        "The model registry cannot verify the approved version. Gatehouse retries.",
    )
    MISSING_IMAGE = (
        "missing_image",
        "An image was not found in its registry.",
        Actor.REQUESTER,
        "Push the image, or check the registry's connection.",
    )
    OVERDUE_REVIEW = (
        "overdue_review",
        "The review of an emergency change or an immediate rollback is overdue.",
        Actor.APPROVER,
        "Complete the review.",
    )
    OVERDUE_BREAK_GLASS_REVIEW = (
        "overdue_break_glass_review",
        "The review of a break-glass is overdue.",
        Actor.APPROVER,
        "Complete the review on the admission enforcement page.",
    )
    ALLOWLIST_UNAVAILABLE = (
        "allowlist_unavailable",
        "The cluster's image allowlist cannot be updated.",
        Actor.PROJECT_MANAGER,
        "Restore access to the cluster, or lower the enforcement mode.",
    )
    RELEASE_TRAIN = (
        "release_train",
        "A release train decides when the request starts.",
        Actor.DEPLOYER,
        "If the train is paused or has stopped, resume it.",
    )
    UNDECIDED_TICKET = (
        "undecided_ticket",
        "The ticket system has not approved the change.",
        Actor.REQUESTER,
        "Have the ticket approved there.",
    )
    QUEUED_BEHIND = "queued_behind", "Another request is ahead in the environment's queue."
    EVALUATING = "evaluating", "The request is being evaluated."
    REQUEST_ENDED = (
        "request_ended",
        "The request can no longer be deployed.",
        Actor.REQUESTER,
        "Submit a new change request.",
    )
    APPROVALS_LOST = (
        "approvals_lost",
        "The approvals became invalid or insufficient after the deployment had started.",
        Actor.DEPLOYER,
        "If the deployment is still in progress, mark it as failed. Then submit a new change request.",
    )
    LEGACY_WAIT = (
        "legacy_wait",
        "An earlier version of Gatehouse found this restriction. The next evaluation gives it a code.",
    )

    @property
    def effect(self) -> Effect:
        return Effect.WAIT
