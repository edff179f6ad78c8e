"""The codes of notices."""

from releases.reasons.reason import Actor, Effect, ReasonCode


class Notice(ReasonCode):
    """Information about the request's schedule and progress."""

    ABSENT_APPROVERS = (
        "absent_approvers",
        "Absences leave too few approvers.",
        Actor.PROJECT_MANAGER,
        "Assign a delegate.",
    )
    AUTO_ROLLBACK = "auto_rollback", "A failed verification is rolled back automatically."
    REQUEST_EXPIRES = (
        "request_expires",
        "The request expires before it can start.",
        Actor.REQUESTER,
        "Submit it again later, or override the restriction.",
    )
    APPROVALS_EXPIRE = (
        "approvals_expire",
        "Approvals expire before the request can start.",
        Actor.APPROVER,
        "Approve closer to the start.",
    )
    UPCOMING_FREEZE = "upcoming_freeze", "A freeze starts within three days."
    LEGACY_NOTICE = (
        "legacy_notice",
        "An earlier version of Gatehouse wrote this notice. The next evaluation gives it a code.",
    )

    @property
    def effect(self) -> Effect:
        return Effect.NOTICE
