"""The codes of blockers."""

from typing import Final

from releases.reasons.reason import Actor, Effect, ReasonCode


class Blocker(ReasonCode):
    """The request can be neither approved nor deployed."""

    QUARANTINED = (
        "quarantined",
        "The release has quarantined content.",
        Actor.REQUESTER,
        "Create a release without that content, or ask for the quarantine to be removed.",
    )
    NO_POLICY = (
        "no_policy",
        "The environment has no active policy.",
        Actor.PROJECT_MANAGER,
        "Activate a published policy there.",
    )
    TOO_FEW_APPROVERS = (
        "too_few_approvers",
        "Too few users are eligible to meet the approval rules.",
        Actor.PROJECT_MANAGER,
        "Assign the required role to another user; users cannot approve their own changes.",
    )
    PROTECTION_REQUIRED = (
        "protection_required",
        "A baseline requires a protected environment.",
        Actor.PROJECT_MANAGER,
        "Turn on protection in the environment's settings.",
    )
    MODEL_UNAVAILABLE = (
        "model_unavailable",
        "A model was deleted or replaced in its registry, or has no files.",
        Actor.REQUESTER,
        "Create a release with a version that exists in the registry.",
    )
    MODEL_END_OF_LIFE = (
        "model_end_of_life",
        "A hosted model has reached its end of life.",
        Actor.REQUESTER,
        "Create a release with another model, or register a version with the provider's new date.",
    )
    MODEL_RETIRED = (
        "model_retired",
        "A model is retired.",
        Actor.REQUESTER,
        "Create a release without it, or reinstate it in the model inventory.",
    )
    INVALID_ROLLBACK = (
        "invalid_rollback",
        "The release is not an earlier state of the environment.",
        Actor.REQUESTER,
        "Roll back to another release, or submit a promotion or an emergency change.",
    )
    COMPOSED_RELEASE = (
        "composed_release",
        "Gatehouse composed the release for another environment, or for a rollback.",
        Actor.REQUESTER,
        "Submit it as a rollback.",
    )
    OUTDATED_ADDITIONS = (
        "outdated_additions",
        "The chart or images that were added to a release are not the deployed ones.",
        Actor.REQUESTER,
        "Submit the release again.",
    )
    PENDING_ADDITIONS = (
        "pending_additions",
        "An automatic request waits for an approved one that changes the chart or an added image.",
    )
    BELOW_FLOOR = (
        "below_floor",
        "An automatic request would deploy a model whose score is below production's floor.",
        Actor.MODEL_OWNER,
        "Train a better version. To try this one here anyway, submit it manually.",
    )
    INCOMPATIBLE_SIGNATURE = (
        "incompatible_signature",
        "An automatic request would deploy a model that the deployed code may not be able to call.",
        Actor.MODEL_OWNER,
        "Ask an engineer to ship it in one release with the image that calls it.",
    )
    UNKNOWN_SCORE = (
        "unknown_score",
        "An automatic request would deploy a model that has no score for production's floor yet.",
        Actor.MODEL_OWNER,
        "Evaluate the version. To deploy it here without a score, submit it manually.",
    )
    UNREVIEWED_DOWNGRADE = (
        "unreviewed_downgrade",
        "Without any approval, it would replace a newer version that was deployed after its submission.",
        Actor.REQUESTER,
        "If that is intended, withdraw this request and submit it again.",
    )
    AWAITING_IMPORT = (
        "awaiting_import",
        "An automatic request would change the live state that an open first import describes.",
        Actor.APPROVER,
        "Approve or reject the import.",
    )
    IMPORT_WITHOUT_APPROVER = (
        "import_without_approver",
        "An import into a protected environment needs an approval rule.",
        Actor.PROJECT_MANAGER,
        "Activate a policy with an approval rule.",
    )
    TARGET_UNSUITABLE = (
        "target_unsuitable",
        "The deployment target cannot deploy the release.",
        Actor.PROJECT_MANAGER,
        "Change the deployment target, or have another release submitted.",
    )
    UNUSED_VALUES = (
        "unused_values",
        "The request has Helm values that the target does not use.",
        Actor.REQUESTER,
        "Submit the request without them.",
    )
    DRY_RUN_FAILED = (
        "dry_run_failed",
        "The deployment target rejected the dry run.",
        Actor.REQUESTER,
        "Fix the release or have the target fixed. Gatehouse repeats the dry run.",
    )
    TARGET_UNAVAILABLE = (
        "target_unavailable",
        (
            "The deployment target did not respond to a dry run. Gatehouse retries. For 30 seconds after "
            "a failure, the environment's other requests get the same result without a new attempt."
        ),
    )
    GATE_FAILED = (
        "gate_failed",
        "A gate failed.",
        Actor.REQUESTER,
        "Fix the cause and run the pipeline again, or request a waiver.",
    )
    GATE_INCONCLUSIVE = (
        "gate_inconclusive",
        "A gate's evidence is missing, incomplete, expired or unreadable.",
        Actor.REQUESTER,
        "Upload the evidence, or request a waiver.",
    )
    GATE_PENDING = (
        "gate_pending",
        "Gatehouse is reading the metrics or pull request reviews that a gate needs.",
    )
    GATE_SOURCE_UNAVAILABLE = (
        "gate_source_unavailable",
        "The model registry or Git provider that a gate reads is unavailable. Gatehouse retries.",
    )
    UNKNOWN_AUTHOR = (
        "unknown_author",
        "An author has no account, and the policy blocks such changes.",
        Actor.PROJECT_MANAGER,
        "Match the author to a user.",
    )
    NOT_VERIFIED_BEFORE = (
        "not_verified_before",
        "The release has not run in an earlier environment, or not for long enough.",
        Actor.REQUESTER,
        "Deploy it there first, or request a waiver.",
    )
    LEGACY_BLOCKER = (
        "legacy_blocker",
        "An earlier version of Gatehouse found this blocker. The next evaluation gives it a code.",
    )

    @property
    def effect(self) -> Effect:
        return Effect.BLOCK


RETRIED_BLOCKERS: Final = frozenset({Blocker.TARGET_UNAVAILABLE, Blocker.GATE_SOURCE_UNAVAILABLE})
"""These block so that a gate can be waived, but a pipeline keeps waiting for them."""


AUTOMATIC_ONLY_BLOCKERS: Final = frozenset(
    {Blocker.BELOW_FLOOR, Blocker.INCOMPATIBLE_SIGNATURE, Blocker.UNKNOWN_SCORE}
)
"""These stop only automatic requests."""
