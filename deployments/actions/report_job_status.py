"""Accept a heartbeat or the result from the pipeline job that claimed a deployment."""

from dataclasses import dataclass

from django.db import transaction
from django.db.models import TextChoices

from catalog.models import get_system_user
from common.governance import Exemption, governed
from deployments.audit_events import DeploymentEvent
from deployments.errors import InvalidCallbackToken, NotAwaitingResult
from deployments.lifecycle import transitions
from deployments.lifecycle.job_claims import is_claimed_with, record_heartbeat
from deployments.lifecycle.results import is_being_verified, record_result, validate_result
from deployments.models import Deployment, DeploymentState


class JobStatus(TextChoices):
    """What a job can report. The effect of an interrupted command is unknown."""

    RUNNING = "running", "Running"
    SUCCEEDED = "succeeded", "Succeeded"
    FAILED = "failed", "Failed"
    INTERRUPTED = "interrupted", "Interrupted"


@dataclass(frozen=True)
class JobStatusResponse:
    """The deployment's state, and whether it was stopped or the job has lost the environment."""

    state: str
    should_stop: bool = False


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def report_job_status(
    deployment_id: int, token: str, *, status: str, comment: str = ""
) -> JobStatusResponse:
    """Extend or end the deployment. Repeating a report changes nothing.

    The claim token is the only credential, because a job's identity token can expire before its
    command ends.

    Raises:
        InvalidCallbackToken: the deployment does not exist, or was not claimed with this token.
        NotAwaitingResult: the deployment has ended with another result.
        InvalidInput: the status or the comment is invalid.
    """
    if not is_claimed_with(deployment_id, token):
        raise InvalidCallbackToken(
            "The token does not match this deployment. Only the job that picked it up can report."
        )
    deployment = Deployment.objects.lock_with_request(deployment_id)
    if deployment.is_finished:
        return _respond_after_end(deployment, status)
    if is_being_verified(deployment) and status != JobStatus.FAILED:
        return JobStatusResponse(deployment.state)
    if status == JobStatus.RUNNING:
        record_heartbeat(deployment)
        return JobStatusResponse(deployment.state, should_stop=bool(deployment.stopped_at))
    if status == JobStatus.INTERRUPTED:
        transitions.mark_errored(
            deployment,
            why="The pipeline job was canceled or its command was killed, so the outcome is unknown.",
        )
    else:
        record_result(
            deployment,
            *validate_result(status, comment),
            event=DeploymentEvent.ATTESTED,
            by=deployment.change_request.run_account or get_system_user(),
            reporter="The pipeline",
        )
    return JobStatusResponse(deployment.state)


def _respond_after_end(deployment: Deployment, status: str) -> JobStatusResponse:
    if status == JobStatus.RUNNING and deployment.stopped_at:
        return JobStatusResponse(deployment.state, should_stop=True)
    if status == JobStatus.RUNNING:
        # Missed heartbeats alone do not stop the command: Gatehouse itself may have been down.
        later = Deployment.objects.filter(
            environment=deployment.environment_id, pk__gt=deployment.pk
        )
        should_stop = deployment.state == DeploymentState.FAILED or later.exists()
        is_report_only = deployment.change_request.report_only or deployment.environment.report_only
        return JobStatusResponse(deployment.state, should_stop and not is_report_only)
    if deployment.state != (DeploymentState.ERRORED if status == JobStatus.INTERRUPTED else status):
        raise NotAwaitingResult(
            f"The {deployment.audit_object['label']} has already ended as {deployment.state}. "
            f"{deployment.reason}".strip()
        )
    return JobStatusResponse(deployment.state)
