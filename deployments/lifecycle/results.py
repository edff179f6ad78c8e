"""Validate and record a deployment result reported by a user or an external system."""

from datetime import timedelta

from django.utils import timezone

from audit.recording.event_types import EventName
from audit.recording.record import record
from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import User, get_system_user
from deployments.checks.base import CHECK_KEY
from deployments.errors import NotAwaitingResult
from deployments.lifecycle import transitions
from deployments.lifecycle.queue import enqueue_deployment
from deployments.models import (
    OPEN_STEPS,
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepType,
)
from deployments.models.deployment import HOLDS_KEY, load_steps
from deployments.states import ReportedDeploymentResult
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState
from releases.workflow.transitions import mark_verifying

MAX_COMMENT_LENGTH = 2000
VERIFICATION_TIMEOUT = timedelta(minutes=15)
"""How long after a reported success the release may take to run, in addition to the post-deploy checks."""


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
    """End a locked deployment with a reported result. A success on a watched target is verified first.

    Args:
        comment: free text that may contain personal data, so the audit log stores only a commitment
            to it.
        reporter: the reporter's role without a name, such as "The executor".

    Raises:
        NotAwaitingResult: a success was already reported.
    """
    if is_being_verified(deployment):
        raise NotAwaitingResult(
            f"Success was already reported for the {deployment.audit_object['label']}, and it is being "
            "verified in the cluster."
        )
    succeeded = result == ReportedDeploymentResult.SUCCEEDED
    record(
        event,
        subject=deployment,
        by=by,
        outcome="success" if succeeded else "failure",
        private={"comment": comment},
        result=str(result),
    )
    steps = load_steps(deployment.pk)
    for step in steps:
        if step.verb == StepType.CALL and step.state in OPEN_STEPS:  # the result shows it arrived
            step.state, step.finished_at = StepState.DONE, timezone.now()
            step.save(update_fields=["state", "finished_at"])
    if succeeded:
        _record_success(deployment, steps, comment, reporter)
    else:
        transitions.start_external_step(deployment)
        transitions.mark_failed(deployment, why=f"{reporter} reported a failure.", comment=comment)


def _record_success(
    deployment: Deployment, steps: list[DeploymentStep], comment: str, reporter: str
) -> None:
    for step in steps:
        if step.verb == StepType.ATTEST:
            _complete_report_step(deployment, step, f"{reporter} reported success. {comment}")
    if deployment.stopped_at:  # it must not become a good state, or be promoted
        why = f"{reporter} reported success after the deployment was stopped."
        transitions.mark_failed(deployment, why=why)
    elif any(step.verb == StepType.VERIFY for step in steps):
        _start_verification(deployment)
    else:
        transitions.mark_succeeded(deployment, summary=f"{reporter.lower()} reported success")


def is_being_verified(deployment: Deployment) -> bool:
    """Return whether a locked deployment with a reported result now waits for its verification."""
    return deployment.change_request.state == ChangeRequestState.VERIFYING


def _complete_report_step(deployment: Deployment, step: DeploymentStep, message: str) -> None:
    step.state, step.finished_at, step.sentence = StepState.DONE, timezone.now(), message.strip()
    request = deployment.change_request
    if request.awaits_deployer and (holds := get_reasons(request, Effect.WAIT)):
        step.record = {**step.record, HOLDS_KEY: list(dict.fromkeys(row.code for row in holds))}
    step.save(update_fields=["state", "finished_at", "sentence", "record"])


def _start_verification(deployment: Deployment) -> None:
    """Hand the deployment to a worker. One that is still sending the webhook loses its lease."""
    now = timezone.now()
    records = deployment.steps.values_list("record", flat=True)
    minutes = sum(step.get(CHECK_KEY, {}).get("minutes", 0) for step in records)
    deployment.state, deployment.callback_digest = DeploymentState.RUNNING, ""
    deployment.lease_holder, deployment.lease_until = "", now
    deployment.tries, deployment.try_again_at = 0, None
    deployment.give_up_at = now + VERIFICATION_TIMEOUT + timedelta(minutes=minutes)
    deployment.save()
    mark_verifying(deployment.change_request, by=get_system_user())
    enqueue_deployment(deployment.change_request_id)
