"""Process a retraining request: start the run once, then poll its status."""

from datetime import timedelta

from django.conf import settings
from django.utils import timezone

from audit.fallbacks.attachment import get_checkpoint_attachment
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from common.leases import LeaseLost
from common.triggers.base import (
    Job,
    RunRef,
    Trigger,
    TriggerError,
    TriggerRejected,
)
from common.triggers.credentials import fetch_app_token, uses_github_app
from common.triggers.registry import TOOLS
from common.triggers.starting import RunNotVisible, StartUnknown, poll_run, start_once
from models_registry.actions import retraining_progress as steps
from models_registry.clients.naming import RETRAINING_TAG
from models_registry.clients.secrets import get_trigger_secret_ref
from models_registry.models import RetrainingRequest
from models_registry.workers.registry_sync import build_lease_holder


def process_retraining_request(request_id: int) -> bool:
    """Run the request's next step, and return whether this worker processed it."""
    holder = build_lease_holder()
    request = steps.claim_retraining(request_id, holder=holder)
    if request is None:
        return False
    try:
        _run_next_step(request, TOOLS[request.trigger.kind], holder)
    except LeaseLost:
        return False
    return True


def _run_next_step(request: RetrainingRequest, tool: Trigger, holder: str) -> None:
    try:
        job = build_training_job(request)
    except TriggerError as error:
        # Nothing was sent in this attempt, but an earlier attempt may still need to be looked up.
        steps.record_failed_attempt(request, error.sentence, holder=holder)
        return
    if request.triggered_at is not None:
        _poll_run(request, tool, job, holder)
    else:
        _start_run(request, tool, job, holder)


def build_training_job(request: RetrainingRequest) -> Job:
    """Build the training job for a request.

    Raises:
        TriggerError: The secret cannot be read, or the GitHub App got no token.
    """
    trigger = request.trigger
    return Job(
        own_id=request.own_id,
        id_input="gatehouse_retraining_request",
        inputs={"gatehouse_model": request.model.name},
        address=trigger.address,
        ref=trigger.ref,
        secret=_get_secret(request),
        parameters=trigger.parameters,
        payload=lambda: {
            "type": "retraining.requested",
            "request": request.own_id,
            "model": request.model.name,
            "parameters": trigger.parameters,
            "expires_at": request.expires_at.isoformat().replace("+00:00", "Z"),
            "mlflow_tag": {"key": RETRAINING_TAG, "value": request.own_id},
            "log_checkpoint": get_checkpoint_attachment(),
        },
    )


def _get_secret(request: RetrainingRequest) -> str:
    trigger = request.trigger
    if uses_github_app(trigger.kind, trigger.secret):
        is_started = request.triggered_at is not None
        return fetch_app_token(trigger.project_id, trigger.address, is_started=is_started)
    try:
        return read_secret(get_trigger_secret_ref(trigger))
    except SecretUnreadable as error:
        raise TriggerRejected(str(error)) from error


def _start_run(request: RetrainingRequest, tool: Trigger, job: Job, holder: str) -> None:
    try:
        run_ref = start_once(
            tool,
            job,
            called_at=request.called_at,
            record_call=lambda: steps.record_call_attempt(request, holder=holder),
            lease_seconds=settings.RETRAINING_LEASE_SECONDS,
            settle_seconds=settings.RETRAINING_SETTLE_SECONDS,
        )
    except TriggerRejected as error:
        steps.fail_retraining(request, error.sentence, is_unsent=error.is_unsent, holder=holder)
    except RunNotVisible as error:
        until = timezone.now() + timedelta(seconds=error.wait)
        steps.postpone_retraining(request, error.sentence, until=until, holder=holder)
    except StartUnknown as error:
        steps.mark_start_unknown(request, error.sentence, holder=holder)
    except TriggerError as error:
        steps.record_failed_attempt(
            request, error.sentence, wait=error.wait, is_unsent=error.is_unsent, holder=holder
        )
    else:
        steps.record_run_started(request, run_ref, looks=tool.supports_polling, holder=holder)


def _poll_run(request: RetrainingRequest, tool: Trigger, job: Job, holder: str) -> None:
    run_ref = RunRef(request.run_id, request.run_url)
    try:
        status = poll_run(tool, job, run_ref, called_at=request.called_at or request.requested_at)
    except TriggerError as error:
        steps.record_failed_attempt(request, error.sentence, wait=error.wait, holder=holder)
        return
    if status is None:
        message = (
            f"{tool.name} did not return a run ID. Waiting for the new version in the registry."
        )
        until = timezone.now() + timedelta(seconds=steps.MAX_BACKOFF_SECONDS)
        steps.postpone_retraining(request, message, until=until, holder=holder)
    else:
        steps.record_run_status(request, status, looks=tool.supports_polling, holder=holder)
