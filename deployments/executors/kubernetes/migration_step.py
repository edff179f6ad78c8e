"""The migration step: run a Job to completion before any workload changes."""

import secrets
import shlex
from collections.abc import Sequence
from http import HTTPStatus
from typing import Final

from django.utils import timezone

from deployments.audit_events import DeploymentEvent
from deployments.clients import rollouts
from deployments.clients.api_server import KubernetesObject
from deployments.clients.cluster import Cluster, ClusterRejected, WorkloadMissing
from deployments.clients.cluster_objects import get_condition
from deployments.clients.object_client import ObjectClient
from deployments.executors.kubernetes.apply_step import build_annotations
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.jobs import JOBS_KEY, describe_jobs
from deployments.executors.kubernetes.migration_field import MIGRATION_FIELD
from deployments.executors.kubernetes.migration_job import build_job
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.port import PermanentError, PlannedStep
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepState, StepType, Target
from releases.models import ChangeKind, ChangeRequest

_NAME_KEY: Final = "name"
_CREATED_KEY: Final = "created_at"


def plan_steps(
    change_request: ChangeRequest, target: Target, placements: Sequence[WorkloadDeployer]
) -> list[PlannedStep]:
    """Return the migration step, if this change has one."""
    placement = _find_placement(change_request, target, placements)
    if placement is None:
        return []
    title = f"Run the migration Job of {placement.name}"
    return [PlannedStep(StepType.MIGRATE, title, placement.name)]


def _find_placement(
    change_request: ChangeRequest, target: Target, placements: Sequence[WorkloadDeployer]
) -> ContainerWorkloadDeployer | None:
    """Return the workload to copy, or None for a rollback or a release without the container's image."""
    migration = MIGRATION_FIELD.of(target)
    if not migration or change_request.kind == ChangeKind.ROLLBACK:
        return None
    return next(
        (
            placement
            for placement in placements
            if isinstance(placement, ContainerWorkloadDeployer)
            and placement.name == migration["workload"]
            and migration["container"] in placement.images
        ),
        None,
    )


def dry_run(
    cluster: Cluster,
    change_request: ChangeRequest,
    target: Target,
    placements: Sequence[WorkloadDeployer],
) -> str:
    """Check that the cluster would accept the Job, and return a summary for approvers.

    Raises:
        PermanentError, ClusterRejected: the Job cannot be created.
    """
    migration = MIGRATION_FIELD.of(target)
    if not migration or change_request.kind == ChangeKind.ROLLBACK:
        return ""
    workload, container = migration["workload"], migration["container"]
    if not target.bindings.filter(workload=workload, container=container).exists():
        raise PermanentError(
            f"The migration Job uses {workload}/{container}, which has no binding. Add the "
            "binding, or correct the migration Job in the deployment target."
        )
    placement = _find_placement(change_request, target, placements)
    if placement is None:
        return f"No migration Job will run: the release has no image for {workload}/{container}."
    client = ObjectClient.from_cluster(cluster)
    name = _generate_name(change_request, placement)
    job = build_job(
        client, placement, migration, name=name, annotations={}, seconds=target.timeout_seconds
    )
    _read_job(client, target.namespace, name)  # requires the permission to follow it
    try:
        client.write("POST", _path(target.namespace), job, about="the migration Job", dryRun="All")
    except WorkloadMissing:
        raise PermanentError(
            "The cluster does not support Jobs. Remove the migration Job from the deployment target."
        ) from None
    return f"Before the rollout, a Job will run {shlex.join(migration['command'])}."


def migrate(work: Work, cluster: Cluster, placements: Sequence[WorkloadDeployer]) -> None:
    """Create the Job once, and suspend the deployment until it has completed.

    Raises:
        PermanentError: the Job failed, was deleted or timed out.
    """
    placement = _find_placement(work.change_request, work.target, placements)
    if placement is None:
        return
    for step in work.open(StepType.MIGRATE):
        client = ObjectClient.from_cluster(cluster)
        work.begin(step)
        if _CREATED_KEY not in step.record:
            _create_job(work, client, step, placement)
        name = step.record[_NAME_KEY]
        _require_completion(work, client, step, name)
        work.done(
            step,
            f"The migration Job {name} completed.",
            event=DeploymentEvent.MIGRATED,
            job=name,
            images=placement.images[MIGRATION_FIELD.of(work.target)["container"]],
        )


def describe_stop_limits(steps: Sequence[DeploymentStep], target: Target) -> list[str]:
    """Name the Job that a stop leaves alone, because half a migration can be worse than a whole one."""
    step = next((step for step in steps if step.verb == StepType.MIGRATE), None)
    if step is None or not (name := step.record.get(_NAME_KEY)):
        return []
    if step.state == StepState.DONE:
        return [f"The migration Job {name} is not undone."]
    command = f"kubectl delete job --namespace {target.namespace} {name}"
    return [
        f"The migration Job keeps running. Someone with access to the cluster can end it: {command}"
    ]


def _create_job(
    work: Work, client: ObjectClient, step: DeploymentStep, placement: ContainerWorkloadDeployer
) -> None:
    """Create the Job. Its name is stored first, so a repeated call finds it instead of adding another."""
    namespace = work.target.namespace
    name = step.record.get(_NAME_KEY) or _generate_name(work.change_request, placement)
    if _read_job(client, namespace, name) is None:
        job = build_job(
            client,
            placement,
            MIGRATION_FIELD.of(work.target),
            name=name,
            annotations=build_annotations(work.change_request),
            seconds=int((work.deployment.give_up_at - timezone.now()).total_seconds()),
        )
        if work.is_past_deadline:
            raise PermanentError("The migration Job could not start within the target's timeout.")
        work.require_clearance()
        work.confirm()
        work.remember(step, **{_NAME_KEY: name, JOBS_KEY: describe_jobs([job])})
        try:
            client.write("POST", _path(namespace), job, about="the migration Job")
        except ClusterRejected as error:
            if error.status != HTTPStatus.CONFLICT:  # otherwise an earlier request has arrived
                raise
    work.time_since(step, _CREATED_KEY)


def _require_completion(work: Work, client: ObjectClient, step: DeploymentStep, name: str) -> None:
    namespace = work.target.namespace
    job = _read_job(client, namespace, name)
    if job is None:
        raise PermanentError(
            f"The migration Job {name} was deleted, so its result is unknown. Check the database, "
            "then submit a new change request."
        )
    if get_condition(job, "Complete").get("status") == "True":
        return
    pods = client.find(f"/api/v1/namespaces/{namespace}/pods", f"job-name={name}")
    problems = [rollouts.format_pod_problem(problem) for problem in rollouts.get_pod_problems(pods)]
    logs = f"See its output with: kubectl logs --namespace {namespace} job/{name}."
    if (failure := get_condition(job, "Failed")).get("status") == "True":
        cause = problems[0] if problems else f"{failure.get('message')}."
        raise PermanentError(f"The migration Job {name} failed. {cause} {logs}")
    status = problems[0] if problems else f"Waiting for the migration Job {name}."
    if work.is_past_deadline:
        raise PermanentError(
            f"The migration Job {name} did not complete within the target's timeout of "
            f"{work.target.timeout_seconds} seconds. Last status: {status} {logs}"
        )
    work.suspend(step, status)


def _generate_name(change_request: ChangeRequest, placement: WorkloadDeployer) -> str:
    """Return an unpredictable name, so that no existing Job is mistaken for this one."""
    prefix = placement.name[:30].rstrip(".-")
    return f"{prefix}-migrate-{change_request.number}-x{secrets.token_hex(4)}"


def _read_job(client: ObjectClient, namespace: str, name: str) -> KubernetesObject | None:
    return client.get(f"{_path(namespace)}/{name}", about="the migration Job")


def _path(namespace: str) -> str:
    return f"/apis/batch/v1/namespaces/{namespace}/jobs"
