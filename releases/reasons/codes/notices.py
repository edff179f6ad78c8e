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
    STATUS = "status", "The request's state, or its deployment's progress."
    REJECTED = (
        "rejected",
        "An approver rejected the request.",
        Actor.REQUESTER,
        "Address the comment, and submit a new change request.",
    )
    DEPLOYMENT_FAILED = (
        "deployment_failed",
        "The deployment failed, or its result is unknown.",
        Actor.REQUESTER,
        "Fix the cause, and submit a new change request. Roll back if it is partly deployed.",
    )
    PIPELINE_STARTING = "pipeline_starting", "Gatehouse is starting the deployment job."
    PIPELINE_START_FAILED = (
        "pipeline_start_failed",
        "The deployment job could not be started, or did not ask to deploy.",
        Actor.CONTRIBUTOR,
        "Fix the cause, then select Retry on the request's page or run the job manually.",
    )
    PIPELINE_RUN_NEEDED = (
        "pipeline_run_needed",
        "The request can be deployed, but no pipeline run is waiting for it.",
        Actor.CONTRIBUTOR,
        (
            "Run the pipeline with this request's number: pass it to release.sh, or enter it with the "
            "environment in your CI system."
        ),
    )
    ALIASES_PENDING = (
        "aliases_pending",
        "A rollback has not moved a model alias yet. Gatehouse retries.",
    )
    WOULD_BLOCK = (
        "would_block",
        "If the policy were enforced, this would stop the report-only change.",
        Actor.REQUESTER,
        "Resolve it before the policy is enforced.",
    )
    LEGACY_NOTICE = (
        "legacy_notice",
        "An earlier version of Gatehouse wrote this notice. The next evaluation gives it a code.",
    )

    @property
    def effect(self) -> Effect:
        return Effect.NOTICE
