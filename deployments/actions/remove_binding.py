"""Remove a binding from a deployment target."""

from audit.recording.record import record
from catalog.errors import NotFound
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.lifecycle.queue import enqueue_environment_reevaluation
from deployments.models import ModelBinding, Target
from deployments.protection.targets import describe_binding, describe_target, review_target_change
from deployments.targets.change_lock import lock_target, require_no_deployment_in_progress
from deployments.targets.model_bindings import delete_model_binding


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("remove_binding")
def remove_binding(environment: Environment, binding_id: int, *, by: User) -> Target:
    """Remove the binding. The workload keeps running its current version.

    Raises:
        NotPermitted: without ``manage_project``.
        DeploymentInProgress: a deployment to the environment is in progress.
        NotFound: the environment's target has no such binding.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    target = lock_target(environment)
    require_permission(Permission.MANAGE_PROJECT, by, target.environment.project)
    require_no_deployment_in_progress(target.environment)
    binding = target.bindings.select_related("artifact").filter(pk=binding_id).first() or next(
        (row for row in target.get_model_bindings() if row.pk == binding_id), None
    )
    if binding is None:
        raise NotFound("The target has no such binding.")
    destinations = DestinationCheck(environment.project_id)
    if isinstance(binding, ModelBinding):
        delete_model_binding(binding, target)
    else:
        binding.delete()
    review_target_change(
        target,
        destinations,
        summary=f"Unbind {binding.artifact_name} from {binding.place} in {target.environment}",
        before=describe_target(target) | describe_binding(binding),
        after=describe_target(target),
        by=by,
        extends_reach=False,
    )
    target.revision += 1
    target.save(update_fields=["revision"])
    record(
        DeploymentEvent.BINDING_REMOVED,
        subject=target,
        by=by,
        artifact=binding.artifact_name,
        workload=binding.place,
        revision=target.revision,
    )
    enqueue_environment_reevaluation(environment.pk)
    return target
