"""Deploy a change request by driving its executor.

A worker claims the request in a short transaction, runs the remaining steps with no transaction
open during external calls, and ends the deployment in another short transaction. If the worker
dies, another one claims the deployment when the lease expires and continues from the stored steps.

Each call is one short turn. A step that has to wait suspends the deployment until a timer or a
watch event.
"""

from datetime import datetime
from typing import Any

import structlog
from celery.exceptions import SoftTimeLimitExceeded
from django.db import DatabaseError, InterfaceError
from django.db.models import QuerySet

from catalog.workers.external_calls import postpone_task
from common.db.compiled_query import compiled_values
from common.leases import LeaseLost
from deployments.actions.claim import claim_deployment
from deployments.actions.fail import finish_deployment_as_errored, finish_deployment_as_failed
from deployments.actions.finish import finish_deployment_as_succeeded
from deployments.actions.record_transient_error import record_transient_error
from deployments.actions.release_lease import release_lease
from deployments.actions.start_rollback import start_rollback
from deployments.actions.suspend import suspend_deployment
from deployments.actions.wait_for_result import wait_for_result
from deployments.admission.hooks import wait_for_admission
from deployments.executors.port import Done, Later, PermanentError, TransientError, Waits
from deployments.executors.work import (
    DeploymentBlocked,
    DeploymentSuspended,
    OutcomeUnknown,
    StoppedByFreeze,
    Work,
    require_not_stopped,
)
from deployments.lifecycle.queue import get_models_to_deploy
from deployments.models import Deployment, Target
from deployments.protection.repositories import require_reviewed_repository
from deployments.rendering import RenderError
from deployments.rendering.sandbox import use_heartbeat
from deployments.runner.image_check import check_images_before_start
from deployments.runner.model_metrics import refresh_before_deployment
from deployments.runner.rendering import lock_rendering, recheck_rendering
from deployments.targets.importing.executor import get_request_executor
from models_registry.workers.pre_deployment_check import verify_model_versions
from releases.changes.queue import DEPLOY_TASK

log = structlog.get_logger(__name__)


def run_deployment(number: int, *, worker: str) -> datetime | None:
    """Advance the change request's deployment as far as possible. Does nothing if no work is due.

    Args:
        number: the change request number.
        worker: the worker's display name. Each call gets its own lease.

    Returns:
        The time at which the deployment resumes, if this call suspended it.
    """
    work = _claim(number, worker)
    if work is None:
        return None
    try:
        with use_heartbeat(work.keep):
            return _run_attempt(work)
    except LeaseLost as lost:
        log.info("lease_lost", change_request=number, reason=str(lost))
    except DatabaseError, InterfaceError:
        raise  # the lease expires and the sweep picks up the deployment
    except SoftTimeLimitExceeded:
        release_lease(work)  # not a target error: another task continues
        log.info("handed_on", change_request=number)
    except Exception as error:
        record_transient_error(work, why=f"An internal error occurred ({type(error).__name__}).")
        raise
    except BaseException:  # the worker is shutting down
        release_lease(work)
        raise
    return None


def _claim(number: int, worker: str) -> Work | None:
    if _load_unfinished(number):
        return claim_deployment(number, worker=worker)
    with lock_rendering(number) as is_locked:
        if not is_locked:
            postpone_task(DEPLOY_TASK, number)
            return None
        models = get_models_to_deploy(number)
        if not verify_model_versions(models) or not recheck_rendering(number):
            return None  # another worker is checking the models, or the request has to wait
        refresh_before_deployment(number, models)
        check_images_before_start(number)
        return claim_deployment(number, worker=worker)


@compiled_values
def _load_unfinished(number: int) -> QuerySet[Deployment, Any]:
    return (
        Deployment.objects.unfinished().filter(change_request=number).values_list("pk").order_by()
    )


def _run_attempt(work: Work) -> datetime | None:
    try:
        if work.deployment.reason:
            _roll_back(work)
        else:
            _advance(work)
    except DeploymentSuspended as suspended:
        suspend_deployment(work, suspended.resume_at)
        return suspended.resume_at
    except OutcomeUnknown as unknown:
        finish_deployment_as_errored(work, why=str(unknown))
    except TransientError as error:
        record_transient_error(work, why=error.sentence)
    return None


def _advance(work: Work) -> None:
    try:
        target = _get_target(work)
        executor = get_request_executor(work.change_request, target)
        if executor.restores_itself:
            require_not_stopped(work.deployment)
        require_reviewed_repository(target)
        wait_for_admission(work)
        outcome = executor.advance(work)
        if isinstance(outcome, Done):
            work.confirm()
            finish_deployment_as_succeeded(work, what=outcome.what)
    except (PermanentError, RenderError, DeploymentBlocked) as error:
        by_freeze = isinstance(error, StoppedByFreeze)
        start_rollback(work, why=error.sentence, by_freeze=by_freeze)
        _roll_back(work)
        return
    match outcome:
        case Later(at):
            raise DeploymentSuspended(at)
        case Waits():
            wait_for_result(work)


def _roll_back(work: Work) -> None:
    try:
        rollback_errors = (
            get_request_executor(work.change_request, work.target).put_back(work)
            if work.steps
            else []
        )
    except (PermanentError, RenderError) as error:
        rollback_errors = [error.sentence]
    finish_deployment_as_failed(work, refusals=rollback_errors)


def _get_target(work: Work) -> Target:
    try:
        return work.target
    except Target.DoesNotExist:
        raise PermanentError(
            f"{work.deployment.environment} has no deployment target. Configure one in the "
            "environment's settings."
        ) from None
