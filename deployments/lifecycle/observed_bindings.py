"""Store the bindings that a successful deployment or import has verified."""

from collections.abc import Mapping, Sequence
from typing import Any

from audit.recording.record import record
from catalog.models import Artifact, get_system_user
from deployments.audit_events import DeploymentEvent
from deployments.executors.kubernetes.target_fields import SIDECARS_FIELD
from deployments.executors.live_workloads import can_bind
from deployments.executors.registry import get_executor
from deployments.models import Deployment, DeploymentStep, StepState, Target, WorkloadBinding


def store_observed_bindings(deployment: Deployment, steps: Sequence[DeploymentStep]) -> None:
    """Apply what the verify step has recorded. The target cannot change while it is deployed to.

    Only an import changes the target's revision. Other deployments bind what a watched target's own tool
    has applied, which must not invalidate the approvals of queued requests.
    """
    done = (step.record for step in steps if step.state == StepState.DONE)
    observed = next((facts for facts in done if "bind" in facts), None)
    if observed is None:
        return
    target = Target.objects.select_related("environment__project").get(
        environment=deployment.environment_id
    )
    bindings = {
        (binding.workload_kind, binding.workload, binding.container): binding
        for binding in target.bindings.select_related("artifact")
    }
    removed = [bindings[key] for key in map(tuple, observed.get("unbind", ())) if key in bindings]
    added = _build_bindings(
        target, [row for row in observed["bind"] if tuple(row[:3]) not in bindings]
    )
    if deployment.change_request.imported and (added or observed["sidecars"]):
        _add_sidecars(target, observed)
    target.bindings.filter(pk__in=[binding.pk for binding in removed]).delete()
    WorkloadBinding.objects.bulk_create(added)
    for event, changed in (
        (DeploymentEvent.BINDING_REMOVED, removed),
        (DeploymentEvent.BINDING_ADDED, added),
    ):
        for binding in changed:
            record(
                event,
                subject=target,
                by=get_system_user(),
                artifact=binding.artifact.name,
                workload=binding.place,
                revision=target.revision,
                change_request=deployment.change_request_id,
            )


def _build_bindings(target: Target, rows: Sequence[Sequence[str]]) -> list[WorkloadBinding]:
    artifacts = Artifact.objects.filter(
        project=target.environment.project_id, name__in={row[3] for row in rows}
    )
    by_name = {artifact.name: artifact for artifact in artifacts}
    return [
        WorkloadBinding(
            target=target,
            artifact=by_name[artifact],
            workload_kind=kind,
            workload=workload,
            container=container,
            # Another field manager has set the image, so the first direct apply would conflict.
            adopt=get_executor(target).binds_workloads,
        )
        for kind, workload, container, artifact in rows
        if can_bind(workload)
    ]


def _add_sidecars(target: Target, observed: Mapping[str, Any]) -> None:
    """Save the next revision of the target, with the sidecars that the import has approved."""
    SIDECARS_FIELD.put(target, " ".join([SIDECARS_FIELD.of(target), *observed["sidecars"]]).strip())
    target.revision += 1
    target.save(update_fields=["options", "revision"])
    if observed["sidecars"]:
        record(
            DeploymentEvent.TARGET_SET,
            subject=target,
            by=get_system_user(),
            what=f"{get_executor(target).in_words(target)}, with the sidecars {SIDECARS_FIELD.of(target)}",
            revision=target.revision,
        )
