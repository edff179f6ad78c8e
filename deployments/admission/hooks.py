"""Hold a cleared deployment until the cluster admits its images. Every executor starts this way."""

from typing import Final

from django.db.models import QuerySet
from django.utils import timezone

from catalog.workers.enqueue import enqueue_task
from common.db.compiled_query import compiled_query
from deployments.admission.approved import find_incoming_images
from deployments.admission.models import Enforcement
from deployments.admission.states import Mode
from deployments.executors.port import PermanentError
from deployments.executors.work import Work, poll_interval
from deployments.models import Deployment, StepState

CHECK_TASK: Final = "admission.check"
_MESSAGE_EXPIRY_SECONDS: Final = 30
_WAITING: Final = "Waiting for the cluster's allowlist to admit the images."


def enqueue_check(enforcement_id: int) -> None:
    enqueue_task(CHECK_TASK, enforcement_id, expires=_MESSAGE_EXPIRY_SECONDS)


def request_admission(environment_id: int) -> str:
    """Return what the deployment in progress has to wait for, and enqueue that work.

    A cluster that rejects nothing delays the deployment for one attempt at most.
    """
    row = next(iter(_load_enforcement(environment_id)), None)
    if row is None:
        return ""
    deployment = Deployment.objects.unfinished().filter(environment=environment_id).first()
    if deployment is None or _is_admitted(row, deployment):
        return ""
    enqueue_check(row.pk)
    problem = row.error or row.probe_error
    return f"{_WAITING} {problem}".strip()


@compiled_query()
def _load_enforcement(environment_id: int) -> QuerySet[Enforcement]:
    return Enforcement.objects.managed().filter(environment=environment_id)


def _is_admitted(row: Enforcement, deployment: Deployment) -> bool:
    if row.checked_deployment != deployment.pk:
        return False
    if not (row.is_rejecting and row.mode == Mode.ENFORCE):
        return True
    # A probe can stay inconclusive for good. The allowlist was written, so that must not block.
    return (row.is_confirmed or bool(row.probe_error)) and all(
        image.version.digest in row.allowlist["set"] for image in find_incoming_images(deployment)
    )


def wait_for_admission(work: Work) -> None:
    """Suspend the deployment before its first step until its images are admitted.

    Raises:
        DeploymentSuspended: the allowlist is being updated.
        PermanentError: it was not updated before the deployment's deadline.
    """
    if {step.state for step in work.steps} != {StepState.PENDING}:
        _follow_pull_request(work)
        return
    first = work.steps[0]
    if not (reason := request_admission(work.deployment.environment_id)):
        if first.record.get("awaits_admission"):
            work.say(first, "")
            work.remember(first, awaits_admission=False)
        return
    if work.is_past_deadline:
        raise PermanentError(f"The deployment timed out before it changed anything. {reason}")
    if not first.record.get("awaits_admission"):
        work.remember(first, awaits_admission=True)
    work.suspend(first, reason, interval=poll_interval(timezone.now() - work.deployment.started_at))


def _follow_pull_request(work: Work) -> None:
    """Remove a blocked pull request's images, and hold its status until they are admitted again."""
    step = next((step for step in work.steps if "pull" in step.record), None)
    if step is None:
        return
    deployment, hold = work.deployment, ""
    row = Enforcement.objects.managed().filter(environment=deployment.environment_id).first()
    if row and any(find_incoming_images(deployment)):
        hold = request_admission(deployment.environment_id)
    elif row:
        hold = _WAITING  # the blocker may end before the executor checks it
        if work.change_request.label in row.allowlist.get("set", {}).values():
            enqueue_check(row.pk)
    if step.is_open and hold != step.record.get("hold", ""):
        work.remember(step, hold=hold)
