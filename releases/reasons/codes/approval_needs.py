"""The codes of the reasons why a change needs approvers."""

from typing import Final

from releases.reasons.reason import Actor, Effect, ReasonCode

_REVIEW: Final = (Actor.APPROVER, "Review the request, then approve or reject it.")


class ApprovalNeed(ReasonCode):
    """The request needs an approver. A standard change or a rollback loses its exemption."""

    MISSING_APPROVALS = "missing_approvals", "An approval rule is not met yet.", *_REVIEW
    UNACCEPTED_RISK = (
        "unaccepted_risk",
        "No approval covers a serious risk.",
        Actor.APPROVER,
        "Review the risks, then accept them or reject the request.",
    )
    SERIOUS_RISK = "serious_risk", "It introduces a serious risk.", *_REVIEW
    ALWAYS_REVIEWED = (
        "always_reviewed",
        "A policy or baseline requires approval for every change.",
        *_REVIEW,
    )
    RULE_CONDITION = (
        "rule_condition",
        "The change matches the condition of an approval rule.",
        *_REVIEW,
    )
    UNCOVERED_CHANGE = (
        "uncovered_change",
        "No approval rule covers a part of the change, so all rules apply.",
        *_REVIEW,
    )
    NOT_IMMEDIATE = (
        "not_immediate",
        "The rollback does not meet the conditions for an immediate rollback.",
        *_REVIEW,
    )
    NOT_A_PROMOTION = "not_a_promotion", "Only promotions can be standard changes.", *_REVIEW
    RISK_TIER = "risk_tier", "Standard changes do not cover the project's risk tier.", *_REVIEW
    TOO_MANY_ARTIFACTS = (
        "too_many_artifacts",
        "It changes more artifacts than a standard change may.",
        *_REVIEW,
    )
    ARTIFACT_NOT_COVERED = (
        "artifact_not_covered",
        "Standard changes do not cover an artifact.",
        *_REVIEW,
    )
    GATES_NOT_CLEAN = "gates_not_clean", "A gate warned, failed or was waived.", *_REVIEW
    NOT_CHECKED_BY_GATE = (
        "not_checked_by_gate",
        "A required gate did not check an item on evidence from CI.",
        *_REVIEW,
    )
    FIRST_DEPLOYMENT = (
        "first_deployment",
        "An artifact is not deployed in the environment yet.",
        *_REVIEW,
    )
    OLDER_VERSION = (
        "older_version",
        "A version is older than the deployed one, or the deployed one is unknown.",
        *_REVIEW,
    )
    VERSION_JUMP = "version_jump", "A version step is larger than standard changes allow.", *_REVIEW
    PRERELEASE = "prerelease", "A version is a pre-release.", *_REVIEW
    CHANGED_VALUES = "changed_values", "It changes the Helm values.", *_REVIEW
    NEW_DEPLOY_COMMIT = (
        "new_deploy_commit",
        "It names a commit for the deployment job that is new to the environment.",
        *_REVIEW,
    )
    EARLIER_OUTCOME = (
        "earlier_outcome",
        "The content was rejected, failed, or was rolled back or replaced in this environment.",
        *_REVIEW,
    )
    UNRESOLVED_FAILURE = (
        "unresolved_failure",
        "A report failed, and no gate decides about it.",
        *_REVIEW,
    )
    NOT_FROM_CI = "not_from_ci", "A version or report does not come from confirmed CI.", *_REVIEW
    NEVER_APPROVED = "never_approved", "The content was deployed in report-only mode.", *_REVIEW
    SECOND_PERSON = "second_person", "An author is unknown.", *_REVIEW
    LIFTED_BLOCK = "lifted_block", "Someone involved in this change lifted a block.", *_REVIEW

    @property
    def effect(self) -> Effect:
        return Effect.APPROVAL


AWAITED_DECISIONS: Final = (ApprovalNeed.MISSING_APPROVALS, ApprovalNeed.UNACCEPTED_RISK)
"""What a request that awaits approval waits for. The other codes say why it must."""
