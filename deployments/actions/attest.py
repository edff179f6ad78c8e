"""Report the result of a manual deployment, or answer a post-deploy check that asks a person."""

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
    """End a deployment by hand, or answer a check that asks for a person's word.

    Any person who may deploy there may attest. So may the service account whose run used the approval.

    Args:
        step: the id of the check's step that ``by`` has looked at, if they say which.

    Raises:
        NotFound: there is no such deployment.
        NotPermitted: without ``deploy_to_environment``, or the caller is any other service account.
        SelfApproval: in a protected environment, the user would pass the verification of their own change.
        NotWaiting: it is neither by hand nor at such a check, or has ended.
        InvalidInput: the result or the comment does not fit.
    """
    if not Deployment.objects.filter(pk=deployment_id).exists():
        raise NotFound("There is no such deployment.")
    deployment = Deployment.objects.lock_with_request(deployment_id)
    if not by.is_person and by.pk == deployment.change_request.run_account_id:
        require(Permission.SUBMIT_CHANGE, by, deployment.environment)
        record_manual_result(deployment, result, comment, by=by)
        return deployment
    require(Permission.DEPLOY, by, deployment.environment)
    if not by.is_person:
        raise NotPermitted(
            "Only a person can attest, or the pipeline run that used the approval at the gate."
        )
    asked = _asked(deployment)
    if step is not None and (asked is None or asked.pk != step):
        raise NotWaiting(
            "Somebody has answered that, or its time is over. Look at what is asked now."
        )
    if asked is not None:
        _answer(deployment, asked, result, comment, by=by)
    else:
        record_manual_result(deployment, result, comment, by=by)
    return deployment


def record_manual_result(deployment: Deployment, result: str, comment: str, *, by: User) -> None:
    """End a locked manual deployment; the caller has authorized ``by``.

    Raises:
        NotWaiting: the target is not manual, or the deployment has ended.
        InvalidInput: the result or the comment is invalid.
    """
    if deployment.is_finished or not is_deployed_manually(deployment.change_request):
        raise NotWaiting(
            f"The {deployment.audit_object['label']} is {deployment.get_state_display().lower()}; "
            "a result can only be reported for an unfinished deployment to a manual target."
        )
    outcome, said = checked(result, comment)
    take(
        deployment,
        outcome,
        said,
        event=DeploymentEvent.ATTESTED,
        by=by,
        who="A person" if by.is_person else "The pipeline",
    )


def _asked(deployment: Deployment) -> DeploymentStep | None:
    if deployment.state != DeploymentState.RUNNING or deployment.reason:
        return None
    begun = deployment.steps.filter(verb=StepVerb.VERIFY, state=StepState.RUNNING)
    return next((step for step in begun if waits_for_word(step.record)), None)


def _answer(
    deployment: Deployment, step: DeploymentStep, result: str, comment: str, *, by: User
) -> None:
    """Write it where the worker looks; it goes on, or puts back what ran before."""
    outcome, said = checked(result, comment)
    if outcome == Result.SUCCEEDED:
        require_independent_verifier(deployment.change_request, by)
    step.record = {**step.record, WORD: str(outcome)}
    step.save(update_fields=["record"])
    deployment.try_again_at = None  # its time has come
    deployment.save(update_fields=["try_again_at"])
    nudge(deployment.change_request_id)
    record(
        DeploymentEvent.CHECK_ANSWERED,
        subject=deployment,
        by=by,
        outcome="success" if outcome == Result.SUCCEEDED else "failure",
        private={"comment": said},
        check=title_of(step.record[CHECK]),
        result=str(outcome),
    )
