"""Lock a deployment target for changes."""

from catalog.db.locking import lock_row
from catalog.models import Environment
from deployments.errors import DeploymentInProgress, InvalidTarget
from deployments.models import Deployment, Target


def lock_target(environment: Environment) -> Target:
    """Lock the environment's row, as claiming a deployment does, and return its target.

    Raises:
        InvalidTarget: the environment has no target.
    """
    environment = lock_row(environment)
    target = Target.objects.filter(environment=environment).first()
    if target is None:
        raise InvalidTarget(
            f"{environment} has no deployment target. Configure one before you bind artifacts."
        )
    target.environment = environment
    return target


def require_no_deployment_in_progress(environment: Environment) -> None:
    """Require that no deployment is in progress, because it depends on the current target.

    Raises:
        DeploymentInProgress: a deployment is in progress.
    """
    unfinished = (
        Deployment.objects.unfinished()
        .filter(environment=environment)
        .select_related("change_request")
        .first()
    )
    if unfinished is not None:
        raise DeploymentInProgress(
            f"Cannot change the target while {unfinished.change_request.label} is being deployed "
            f"to {environment}. Try again when the deployment has ended."
        )
