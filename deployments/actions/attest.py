"""Report the result of a manual deployment or of a manual verification."""

from django.db import transaction

from audit.record import record
from catalog.errors import NotFound, NotPermitted
from catalog.models import User
from catalog.permissions import Permission, require
from deployments.audit_events import DeploymentEvent
from deployments.checks.kind import CHECK, WORD
from deployments.checks.registry import title_of, waits_for_word
from deployments.errors import NotWaiting
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState, StepVerb
from deployments.pipeline_runs import is_deployed_manually
from deployments.queue import nudge
from deployments.results import Result, checked, take
from releases.duties.involvement import require_independent_verifier


@transaction.atomic(durable=True)
def attest(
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
    if not by.is_person and by.pk == deployment.change_request.run_account_id:
        require(Permission.SUBMIT_CHANGE, by, deployment.environment)
        record_manual_result(deployment, result, comment, by=by)
        return deployment
    require(Permission.DEPLOY, by, deployment.environment)
    if not by.is_person:
        raise NotPermitted(
            "Only a user, or the pipeline run that used the approval, can report the result."
        )
    pending_step = _asked(deployment)
    if step is not None and (pending_step is None or pending_step.pk != step):
        raise NotWaiting(
            "This verification is already complete or has timed out. Reload the page to see the current step."
        )
    if pending_step is not None:
        _answer(deployment, pending_step, result, comment, by=by)
    else:
        record_manual_result(deployment, result, comment, by=by)
    return deployment


def record_manual_result(deployment: Deployment, result: str, comment: str, *, by: User) -> None:
    """End a locked manual deployment; the caller has authorized ``by``.

    Raises:
        NotAwaitingResult: the target is not manual, or the deployment has ended.
        InvalidInput: the result or the comment is invalid.
    """
    if deployment.is_finished or not is_deployed_manually(deployment.change_request):
        raise NotWaiting(
            f"The {deployment.audit_object['label']} is {deployment.get_state_display().lower()}; "
            "a result can only be reported for an unfinished deployment to a manual target."
        )
    outcome, cleaned_comment = checked(result, comment)
    take(
        deployment,
        outcome,
        cleaned_comment,
        event=DeploymentEvent.ATTESTED,
        by=by,
        who="A user" if by.is_person else "The pipeline",
    )


def _asked(deployment: Deployment) -> DeploymentStep | None:
    if deployment.state != DeploymentState.RUNNING or deployment.reason:
        return None
    running_steps = deployment.steps.filter(verb=StepVerb.VERIFY, state=StepState.RUNNING)
    return next((step for step in running_steps if waits_for_word(step.record)), None)


def _answer(
    deployment: Deployment, step: DeploymentStep, result: str, comment: str, *, by: User
) -> None:
    """Store the result on the step and resume the deployment, which continues or rolls back."""
    outcome, cleaned_comment = checked(result, comment)
    if outcome == Result.SUCCEEDED:
        require_independent_verifier(deployment.change_request, by)
    step.record = {**step.record, WORD: str(outcome)}
    step.save(update_fields=["record"])
    deployment.try_again_at = None  # resume immediately
    deployment.save(update_fields=["try_again_at"])
    nudge(deployment.change_request_id)
    record(
        DeploymentEvent.CHECK_ANSWERED,
        subject=deployment,
        by=by,
        outcome="success" if outcome == Result.SUCCEEDED else "failure",
        private={"comment": cleaned_comment},
        check=title_of(step.record[CHECK]),
        result=str(outcome),
    )
