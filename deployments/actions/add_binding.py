"""Bind an image to a container, or a model or prompt to a variable or an InferenceService."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from audit.recording.record import record
from catalog.db.validation import check_fields, reject_duplicates
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.arguments import storable
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import WorkloadKind
from deployments.clients.serving import ServingMode
from deployments.delivery.references import SCHEMES, describe_unusable_form
from deployments.errors import InvalidTarget
from deployments.executors.kubernetes.workloads import WORKLOADS, WorkloadBindingType
from deployments.lifecycle.queue import enqueue_environment_reevaluation
from deployments.models import ModelBinding, ReferenceForm, Target, WorkloadBinding
from deployments.protection.aliases import drop_unneeded_alias
from deployments.protection.targets import describe_binding, describe_target, review_target_change
from deployments.targets.change_lock import lock_target, require_no_deployment_in_progress
from deployments.targets.model_bindings import check_model_binding, save_model_binding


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
    service_account: str = ""
    resources: Mapping[str, Any] = field(default_factory=dict)
    serving_mode: str = ServingMode.STANDARD
    canary_percents: Sequence[int] = ()
    canary_hold_seconds: int = 60
    env_var: str = ""
    reference: str = ReferenceForm.REGISTRY.value


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("add_binding")
def add_binding(
    environment: Environment, artifact: Artifact, spec: BindingSpec, *, by: User
) -> WorkloadBinding | ModelBinding:
    """Add a binding to the environment's deployment target.

    Raises:
        NotPermitted: without ``manage_project``.
        DeploymentInProgress: a deployment to the environment is in progress.
        InvalidTarget, InvalidInput: a field is invalid.
        AlreadyExists: the container, variable or service is already bound to an artifact.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    target = lock_target(environment)
    require_permission(Permission.MANAGE_PROJECT, by, target.environment.project)
    require_no_deployment_in_progress(target.environment)
    kind = WORKLOADS.get(str(spec.workload_kind))
    if kind is None:
        raise InvalidTarget.for_field("workload_kind", f"Use one of {', '.join(WORKLOADS)}.")
    _check_artifact(artifact, target.environment, kind, spec)
    destinations = DestinationCheck(environment.project_id)
    binding = (
        _bind_variable(target, artifact, spec)
        if spec.env_var
        else _bind_workload(target, artifact, kind, spec)
    )
    if artifact.kind in SCHEMES:
        drop_unneeded_alias(target.environment)
    review_target_change(
        target,
        destinations,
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
    enqueue_environment_reevaluation(environment.pk)
    return binding


def _bind_variable(target: Target, artifact: Artifact, spec: BindingSpec) -> ModelBinding:
    settings = {name: str(getattr(spec, name)) for name in ModelBinding.SETTINGS}
    binding = ModelBinding(pk=0, artifact_name=artifact.name, **settings)
    check_model_binding(binding, target)
    if error := describe_unusable_form(artifact, binding.reference):
        raise InvalidTarget.for_field("reference", error)
    _check_unique_name(binding, target)
    return save_model_binding(binding, target)


def _bind_workload(
    target: Target, artifact: Artifact, kind: WorkloadBindingType, spec: BindingSpec
) -> WorkloadBinding:
    binding = _build_binding(target, artifact, kind, spec)
    _validate_binding(binding, kind, target)
    message = f"{binding.place} is already bound to an artifact. Remove that binding first."
    with reject_duplicates("container" if binding.container else "workload", message):
        binding.save(force_insert=True)
    return binding


def _build_binding(
    target: Target, artifact: Artifact, kind: WorkloadBindingType, spec: BindingSpec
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


def _check_artifact(
    artifact: Artifact, environment: Environment, kind: WorkloadBindingType, spec: BindingSpec
) -> None:
    if artifact.project_id != environment.project_id:
        raise InvalidTarget.for_field("artifact", "The artifact does not belong to this project.")
    subject = f"Cannot bind {artifact.name} ({artifact.get_kind_display().lower()})"
    if spec.env_var and artifact.kind not in SCHEMES:
        raise InvalidTarget.for_field(
            "env_var", f"{subject} because a variable names a model or a prompt."
        )
    if not spec.env_var and artifact.kind != kind.artifact_kind:
        hint = " Enter the variable (env_var) that names it." if artifact.kind in SCHEMES else ""
        raise InvalidTarget.for_field("artifact", f"{subject} because {kind.rule}.{hint}")


def _validate_binding(binding: WorkloadBinding, kind: WorkloadBindingType, target: Target) -> None:
    kind.check(binding, target)
    check_fields(binding, "workload", *(["replicas"] if binding.replicas is not None else []))
    _check_unique_name(binding, target)


def _check_unique_name(binding: WorkloadBinding | ModelBinding, target: Target) -> None:
    """Require unique workload names, because steps and pages identify workloads by name."""
    kinds = {kind for kind, name in target.get_bound_workloads() if name == binding.workload}
    if kinds - {binding.workload_kind}:
        raise InvalidTarget.for_field(
            "workload",
            f"This target already has a workload of another kind named {binding.workload}. Rename "
            "one of them.",
        )
