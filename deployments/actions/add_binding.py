"""Say where an artifact runs: which container an image, which InferenceService a model."""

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
    """Where an artifact runs; of the fields after ``adopt`` each kind of workload takes its own."""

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
    """Bind an image to a container, or a model to an InferenceService, in the environment's target.

    Raises:
        NotPermitted: without ``manage_project``.
        BeingCarriedOut: a deployment to the environment is unfinished.
        TargetRefused, InvalidInput: a field does not fit.
        AlreadyExists: the container runs, or the service serves, another artifact already.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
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
    taken = f"{binding.place} is bound to an artifact already; remove that first."
    with refusing_duplicates("container" if binding.container else "workload", taken):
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
    """Take from the spec what its kind needs, and nothing else."""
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
        raise TargetRefused.of("artifact", "This project has no such artifact.")
    if artifact.kind != kind.artifact_kind:
        what = artifact.get_kind_display().lower()
        raise TargetRefused.of("artifact", f"{artifact.name} is a {what}; {kind.rule}.")


def _check(binding: WorkloadBinding, kind: BoundWorkload, target: Target) -> None:
    kind.check(binding, target)
    check_fields(binding, "workload", *(["replicas"] if binding.replicas is not None else []))
    _refuse_namesake(binding, target)


def _refuse_namesake(binding: WorkloadBinding, target: Target) -> None:
    """The steps and pages tell workloads by their names."""
    others = target.bindings.filter(workload=binding.workload)
    if others.exclude(workload_kind=binding.workload_kind).exists():
        raise TargetRefused.of(
            "workload",
            f"A workload of another kind is called {binding.workload} in this target already; give one "
            "of them another name.",
        )
