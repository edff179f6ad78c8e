"""The claim of the one pipeline job that runs a deployment's command, and its heartbeats.

The job chooses a random token. Its hash stays in the deployment's step, also after the deployment
has ended, so that the job can repeat a call whose response was lost.
"""

from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import User
from deployments.audit_events import DeploymentEvent
from deployments.executors.callback import hash_token
from deployments.lifecycle.job_inputs import JobInputs, record_job_inputs
from deployments.models import Deployment, DeploymentStep, StepType
from deployments.models.deployment import load_steps

_CLAIM_KEY: Final = "claim_digest"


def _get_step(deployment_id: int) -> QuerySet[DeploymentStep]:
    return DeploymentStep.objects.filter(deployment=deployment_id, verb=StepType.ATTEST)


def is_claimed_by_job(deployment_id: int) -> bool:
    steps = load_steps(deployment_id)
    return any(step.verb == StepType.ATTEST and _CLAIM_KEY in step.record for step in steps)


def is_claimed_with(deployment_id: int, token: str) -> bool:
    claim = {_CLAIM_KEY: hash_token(token)}
    return _get_step(deployment_id).filter(record__contains=claim).exists()


def store_claim(deployment: Deployment, token: str, inputs: JobInputs | None, *, by: User) -> None:
    """Reserve a locked deployment for the job that holds the token."""
    record(DeploymentEvent.CLAIMED, subject=deployment, by=by)
    values = record_job_inputs(deployment, inputs or {}, by=by)
    _get_step(deployment.pk).update(record={_CLAIM_KEY: hash_token(token), **values})
    record_heartbeat(deployment)


def record_heartbeat(deployment: Deployment) -> None:
    """Move a locked deployment's deadline, and keep its place in the environment."""
    now = timezone.now()
    deployment.give_up_at = now + timedelta(seconds=settings.PIPELINE_HEARTBEAT_TIMEOUT_SECONDS)
    deployment.save(update_fields=["give_up_at"])
    deployment.change_request.run_cleared_at = now
    deployment.change_request.save(update_fields=["run_cleared_at"])
    describe_progress(deployment.pk, f"Last heartbeat at {now:%Y-%m-%d %H:%M:%S} UTC.")


def describe_progress(deployment_id: int, text: str) -> None:
    """Show the text on the deployment's step, unless the step has ended."""
    _get_step(deployment_id).filter(finished_at=None).update(sentence=text)
