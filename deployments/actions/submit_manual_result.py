"""Report the result of a manual deployment or of a manual verification."""

from django.db import transaction

from audit.recording.record import record
from catalog.errors import NotFound, NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from deployments.audit_events import DeploymentEvent
from deployments.checks.base import CHECK_KEY, MANUAL_RESULT_KEY
from deployments.checks.registry import awaits_manual_verification, get_check_title
from deployments.errors import NotAwaitingResult
from deployments.lifecycle.job_claims import is_claimed_by_job
from deployments.lifecycle.pipeline_runs import has_pipeline_target, is_deployed_manually
from deployments.lifecycle.queue import enqueue_deployment
from deployments.lifecycle.results import record_result, validate_result
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState, StepType
from deployments.states import ReportedDeploymentResult
from releases.approvals.duties.involvement import require_independent_verifier
from releases.protection.lifted_blocks import record_manual_deployment


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def submit_manual_result(
    deployment_id: int, *, result: str, comment: str = "", step: int | None = None, by: User
) -> Deployment:
    """Record the result of a manual deployment or a manual verification.

    Any user with the deploy permission can report it, as can the service account whose pipeline run
    used the approval.

    Args:
        step: the ID of the verification step that the result is for, if known.

    Raises:
        NotFound: the deployment does not exist.
        NotPermitted: without ``deploy_to_environment``, or the caller is any other service account.
        SelfApproval: in a protected environment, the user would pass the verification of their own
            change.
        NotAwaitingResult: the deployment is not waiting for a result.
        InvalidInput: the result or the comment is invalid.
    """
    if not Deployment.objects.filter(pk=deployment_id).exists():
        raise NotFound("The deployment does not exist.")
    deployment = Deployment.objects.lock_with_request(deployment_id)
    request = deployment.change_request
    # Every run shares the account, so on a pipeline target a run has to identify itself.
    if not by.is_person and by.pk == request.run_account_id and not has_pipeline_target(request):
        require_permission(Permission.SUBMIT_CHANGE, by, deployment.environment)
        record_manual_result(deployment, result, comment, by=by)
        return deployment
    require_permission(Permission.DEPLOY, by, deployment.environment)
    if not by.is_person:
        raise NotPermitted(
            "Only a user, or the pipeline run that used the approval, can report the result."
        )
    pending_step = _find_pending_verification(deployment)
    if step is not None and (pending_step is None or pending_step.pk != step):
        raise NotAwaitingResult(
            "This verification is already complete or has timed out. Reload the page to see the current step."
        )
    if pending_step is not None:
        _record_verification(deployment, pending_step, result, comment, by=by)
    else:
        record_manual_result(deployment, result, comment, by=by)
    return deployment


@governed(Exemption.RESULTS)
def record_manual_result(deployment: Deployment, result: str, comment: str, *, by: User) -> None:
    """End a locked manual deployment; the caller has authorized ``by``.

    Raises:
        NotAwaitingResult: the target is not manual, or the deployment has ended.
        NotPermitted: ``by`` is a service account, and a job has picked up the deployment.
        InvalidInput: the result or the comment is invalid.
    """
    if deployment.is_finished or not is_deployed_manually(deployment.change_request):
        raise NotAwaitingResult(
            f"The {deployment.audit_object['label']} is {deployment.get_state_display().lower()}; "
            "a result can only be reported for an unfinished deployment to a manual target."
        )
    if not by.is_person and is_claimed_by_job(deployment.pk):
        raise NotPermitted("A job has picked up this deployment and reports the result itself.")
    outcome, cleaned_comment = validate_result(result, comment)
    if outcome == ReportedDeploymentResult.SUCCEEDED and (by.is_person or by.confirmation_ids):
        record_manual_deployment(deployment.change_request, by=by)
    record_result(
        deployment,
        outcome,
        cleaned_comment,
        event=DeploymentEvent.ATTESTED,
        by=by,
        reporter="A user" if by.is_person else "The pipeline",
    )


def _find_pending_verification(deployment: Deployment) -> DeploymentStep | None:
    if deployment.state != DeploymentState.RUNNING or deployment.reason:
        return None
    running_steps = deployment.steps.filter(verb=StepType.VERIFY, state=StepState.RUNNING)
    return next((step for step in running_steps if awaits_manual_verification(step.record)), None)


def _record_verification(
    deployment: Deployment, step: DeploymentStep, result: str, comment: str, *, by: User
) -> None:
    """Store the result on the step and resume the deployment, which continues or rolls back."""
    outcome, cleaned_comment = validate_result(result, comment)
    if outcome == ReportedDeploymentResult.SUCCEEDED:
        require_independent_verifier(deployment.change_request, by)
    step.record = {**step.record, MANUAL_RESULT_KEY: str(outcome)}
    step.save(update_fields=["record"])
    deployment.try_again_at = None  # resume immediately
    deployment.save(update_fields=["try_again_at"])
    enqueue_deployment(deployment.change_request_id)
    record(
        DeploymentEvent.VERIFICATION_REPORTED,
        subject=deployment,
        by=by,
        outcome="success" if outcome == ReportedDeploymentResult.SUCCEEDED else "failure",
        private={"comment": cleaned_comment},
        check=get_check_title(step.record[CHECK_KEY]),
        result=str(outcome),
    )
