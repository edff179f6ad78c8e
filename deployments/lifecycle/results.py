"""Validate and record a deployment result reported by a user or an external system."""

from django.utils import timezone

from audit.recording.event_types import EventName
from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import User
from deployments.lifecycle import transitions
from deployments.models import Deployment, StepState, StepType
from deployments.states import ReportedDeploymentResult

MAX_COMMENT_LENGTH = 2000


def validate_result(result: object, comment: object) -> tuple[ReportedDeploymentResult, str]:
    """Return the validated result and comment.

    Raises:
        InvalidInput: the result is unknown, the comment is too long, or a failure has no comment.
    """
    if result not in ReportedDeploymentResult.values:
        raise InvalidInput.for_field(
            "result", f"Use one of {', '.join(ReportedDeploymentResult.values)}."
        )
    cleaned_comment = check_text("comment", comment, max_length=MAX_COMMENT_LENGTH).strip()
    if result == ReportedDeploymentResult.FAILED and not cleaned_comment:
        raise InvalidInput.for_field("comment", "Enter the reason for the failure.")
    return ReportedDeploymentResult(str(result)), cleaned_comment


def record_result(
    deployment: Deployment,
    result: ReportedDeploymentResult,
    comment: str,
    *,
    event: EventName,
    by: User,
    reporter: str,
) -> None:
    """End a locked deployment with a reported result.

    Args:
        comment: free text that may contain personal data, so the audit log stores only a commitment
            to it.
        reporter: the reporter's role without a name, such as "The executor".
    """
    succeeded = result == ReportedDeploymentResult.SUCCEEDED
    record(
        event,
        subject=deployment,
        by=by,
        outcome="success" if succeeded else "failure",
        private={"comment": comment},
        result=str(result),
    )
    if succeeded:
        deployment.steps.filter(verb=StepType.ATTEST).update(
            state=StepState.DONE,
            sentence=f"{reporter} reported success. {comment}".strip(),
            finished_at=timezone.now(),
        )
        transitions.mark_succeeded(deployment, summary=f"{reporter.lower()} reported success")
    else:
        transitions.mark_failed(deployment, why=f"{reporter} reported a failure.", comment=comment)
