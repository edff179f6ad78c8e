"""Bind an image to a container, or a model to an InferenceService."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from audit.record import record
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require
from catalog.protection.arguments import storable
from catalog.protection.review import reviewed_action
from catalog.validation import check_fields, refusing_duplicates
from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import WorkloadKind
from deployments.clients.serving import ServingMode
from deployments.errors import TargetRefused
from deployments.executors.kubernetes.workloads import WORKLOADS, BoundWorkload
from deployments.models import Target, WorkloadBinding
from deployments.protection.targets import describe_binding, describe_target, review_target_change
from deployments.queue import nudge_reevaluation_of
from deployments.target_lock import lock_target, refuse_while_carried_out


@storable("BindingSpec")
@dataclass(frozen=True, kw_only=True)
class BindingSpec:
    """The settings of a binding. The fields after ``adopt`` depend on the workload kind."""

    workload: str
    workload_kind: str = WorkloadKind.DEPLOYMENT
    replicas: int | None = None
    adopt: bool = False
    container: str = ""
    security_context: Mapping[str, Any] = field(default_factory=dict)
    model_format: str = ""
    runtime: str = ""
    serving_mode: str = ServingMode.STANDARD
    canary_percents: Sequence[int] = ()
    canary_hold_seconds: int = 60


@reviewed_action("add_binding")
def add_binding(
    environment: Environment, artifact: Artifact, spec: BindingSpec, *, by: User
) -> WorkloadBinding:
    """Add a binding to the environment's deployment target.

    Raises:
        NotPermitted: without ``manage_project``.
        DeploymentInProgress: a deployment to the environment is in progress.
        InvalidTarget, InvalidInput: a field is invalid.
        AlreadyExists: the container or service is already bound to an artifact.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    target = lock_target(environment)
    require(Permission.MANAGE_PROJECT, by, target.environment.project)
    refuse_while_carried_out(target.environment)
    kind = WORKLOADS.get(str(spec.workload_kind))
    if kind is None:
        raise TargetRefused.of("workload_kind", f"Use one of {', '.join(WORKLOADS)}.")
    _check_artifact(artifact, target.environment, kind)
    binding = _bound(target, artifact, kind, spec)
    _check(binding, kind, target)
    duplicate_message = (
        f"{binding.place} is already bound to an artifact. Remove that binding first."
    )
    with refusing_duplicates("container" if binding.container else "workload", duplicate_message):
        binding.save(force_insert=True)
    review_target_change(
        target,
        summary=f"Bind {artifact.name} to {binding.place} in {target.environment}",
        before=describe_target(target),
        after=describe_target(target) | describe_binding(binding),
        by=by,
    )
    target.revision += 1
    target.save(update_fields=["revision"])
    record(
        DeploymentEvent.BINDING_ADDED,
        subject=target,
        by=by,
        artifact=artifact.name,
        workload=binding.place,
        revision=target.revision,
    )
    nudge_reevaluation_of(environment.pk)
    return binding


def _bound(
    target: Target, artifact: Artifact, kind: BoundWorkload, spec: BindingSpec
) -> WorkloadBinding:
    """Build an unsaved binding from the fields that apply to its workload kind."""
    binding = WorkloadBinding(
        target=target,
        artifact=artifact,
        workload_kind=kind.kind.value,
        workload=spec.workload,
        replicas=spec.replicas,
        adopt=spec.adopt,
    )
    for name in kind.columns:
        value = getattr(spec, name)
        setattr(binding, name, list(value) if isinstance(value, tuple) else value)
    return binding


def _check_artifact(artifact: Artifact, environment: Environment, kind: BoundWorkload) -> None:
    if artifact.project_id != environment.project_id:
        raise TargetRefused.of("artifact", "The artifact does not belong to this project.")
    if artifact.kind != kind.artifact_kind:
        kind_label = artifact.get_kind_display().lower()
        raise TargetRefused.of(
            "artifact", f"Cannot bind {artifact.name} ({kind_label}) because {kind.rule}."
        )


def _check(binding: WorkloadBinding, kind: BoundWorkload, target: Target) -> None:
    kind.check(binding, target)
    check_fields(binding, "workload", *(["replicas"] if binding.replicas is not None else []))
    _refuse_namesake(binding, target)


def _refuse_namesake(binding: WorkloadBinding, target: Target) -> None:
    """Require unique workload names, because steps and pages identify workloads by name."""
    others = target.bindings.filter(workload=binding.workload)
    if others.exclude(workload_kind=binding.workload_kind).exists():
        raise TargetRefused.of(
            "workload",
            f"This target already has a workload of another kind named {binding.workload}. Rename "
            "one of them.",
        )
