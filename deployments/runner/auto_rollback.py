"""Submit an automatic rollback request after failed verification, if the policy enables it.

It is an ordinary rollback: the policy decides who approves it, a freeze blocks it, and it pins the
environment.
"""

from catalog.errors import AlreadyExists, DomainError, InvalidState
from catalog.models import get_system_user
from deployments.actions.report_rollback_unavailable import report_rollback_unavailable
from deployments.live_state.rollback import plan_redeployment
from deployments.models import Deployment
from deployments.runner.stop import submit_stop_rollback
from releases.actions.create_release import compute_content_digest
from releases.actions.submit import submit
from releases.contents.deploy_commit import get_deploy_commit
from releases.contents.values import changes_values
from releases.history.rollback_plans import RollbackPlan
from releases.models import ChangeKind, ChangeRequest


def submit_auto_rollback(deployment_id: int) -> None:
    """Submit a rollback request to the approved release. Idempotent."""
    due = Deployment.objects.filter(is_to_take_back=True)
    related = ("change_request__release", "environment__project")
    deployment = due.select_related(*related).filter(pk=deployment_id).first()
    if deployment is None:
        return
    if deployment.stopped_at:
        submit_stop_rollback(deployment_id)
        return
    failed, environment = deployment.change_request, deployment.environment
    try:
        if not ChangeRequest.objects.deployed_since(failed).exists():
            submit(
                _release_before(failed),
                environment,
                kind=ChangeKind.ROLLBACK,
                reason=f"{failed.label} was rolled back automatically. {deployment.reason}"[:4000],
                takes_back=failed,
                by=get_system_user(),
            )
    except AlreadyExists:
        pass  # a user or an earlier worker already submitted it
    except DomainError as error:
        report_rollback_unavailable(deployment_id, why=error.message)
    due.filter(pk=deployment_id).update(is_to_take_back=False)


def _release_before(failed: ChangeRequest) -> RollbackPlan:
    """Return the state to roll back to.

    Raises:
        InvalidState: there is none, or it has the same content as the failed release.
    """
    items = failed.release.items.values_list("artifact_version__artifact__name", flat=True)
    plan = plan_redeployment(failed.environment, set(items))
    is_same = compute_content_digest(plan.load_versions()) == failed.release.content_digest
    changes_commit = plan.commit not in {"", get_deploy_commit(failed)}
    if is_same and not changes_commit and not changes_values(failed):
        raise InvalidState(f"The previous release, {plan.name}, has the same content.")
    return plan
