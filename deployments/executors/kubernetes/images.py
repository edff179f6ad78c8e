"""Apply, verify and roll back the images and bound variables of a workload."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Self

from django.conf import settings

from deployments.clients.cluster import (
    ANNOTATION_CHANGE_REQUEST,
    ANNOTATION_DIGEST,
    ANNOTATION_RELEASE,
    FIELD_MANAGER,
    LABEL_MANAGED_BY,
    RolloutStatus,
    RunningContainer,
    Workload,
    WorkloadState,
)
from deployments.clients.container_settings import Variables
from deployments.clients.serving import ServingCluster
from deployments.delivery.references import BoundVariable
from deployments.delivery.settings import Location
from deployments.executors.kubernetes.rollout_step import (
    delete_stuck_pods,
    require_rollback_complete,
)
from deployments.executors.kubernetes.timeouts import (
    VERIFY_GRACE_SECONDS,
    get_stability_period,
    get_start_grace_period,
)
from deployments.executors.kubernetes.workload_deployer import Annotations, PreviousState
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.work import Work
from deployments.models import DeploymentStep, ModelBinding

MANAGED_ANNOTATIONS = (ANNOTATION_CHANGE_REQUEST, ANNOTATION_RELEASE, ANNOTATION_DIGEST)


_POD_SECURITY_WARNING = re.compile(r'would violate PodSecurity "([^"]+)": (.*)', re.DOTALL)


@dataclass(frozen=True)
class ContainerWorkloadDeployer:
    """The desired images and bound variables of one workload's containers."""

    workload: Workload
    images: dict[str, str]
    """Image reference with digest, by container."""
    digests: dict[str, str]
    """The approved digest, by container."""
    security: dict[str, Any]
    """The binding's security context, by container."""
    replicas: int
    """Only used when the workload does not exist yet."""
    adopt: bool
    """Whether to take ownership of the images from another field manager."""
    artifacts: list[str]
    variables: Sequence[BoundVariable] = ()
    """The references to the release's models and prompts."""
    kept_variables: Sequence[BoundVariable] = ()
    """Those to the other deployed ones. Only used when the workload does not exist."""

    @property
    def name(self) -> str:
        return self.workload.name

    @property
    def description(self) -> str:
        """The images and references as display text."""
        variables = (f"{binding.env_var}={value}" for binding, value in self.variables)
        return ", ".join([*sorted(self.images.values()), *variables])

    def with_forced_ownership(self) -> Self:
        """Return a copy that overrides other field managers."""
        return replace(self, adopt=True)

    def read_state(self, cluster: ServingCluster) -> PreviousState:
        """Read the workload's current images, security contexts and annotations."""
        state = cluster.current(self.workload)
        self._check_containers_exist(state)
        if state.rollout:
            raise PermanentError(
                f"{self.workload} only holds the pod template of Rollout {state.rollout}. Bind the "
                "artifact to that Rollout instead."
            )
        if not (self.images or _has_previous_state(state)):
            raise PermanentError(
                f"{self.workload} is not deployed yet. Deploy its image first, or add the image to "
                "the release."
            )
        previous = {row.binding.place: _get_value(state, row.binding) for row in self.variables}
        return {
            **({"variables": previous} if previous else {}),
            "exists": _has_previous_state(state),
            "images": dict(state.images),
            "security": dict(state.security),
            "annotations": dict(state.annotations),
        }

    def _check_containers_exist(self, state: WorkloadState) -> None:
        unknown = sorted(set(self.images) - set(state.images)) if state.exists else []
        if unknown:
            raise PermanentError(
                f"{self.workload} has no container {', '.join(unknown)}. Bind the artifact to one "
                f"of its containers: {', '.join(sorted(state.images))}."
            )

    def apply(
        self,
        cluster: ServingCluster,
        before: PreviousState,
        annotations: Annotations,
        *,
        dry_run: bool = False,
    ) -> Sequence[str]:
        state = cluster.apply(
            self.workload,
            self.images,
            variables=_group([*self.variables, *(() if before["exists"] else self.kept_variables)]),
            security=self.security,
            annotations=annotations,
            template=None if before["exists"] else self._template(),
            dry_run=dry_run,
            force=self.adopt,
        )
        if dry_run:
            self._check_pod_security(cluster, state.warnings)
        return state.warnings

    def _check_pod_security(self, cluster: ServingCluster, warnings: Sequence[str]) -> None:
        """Treat a Pod Security warning as an error, because it is enforced on pods and not on workloads.

        kubernetes.io/docs/concepts/security/pod-security-admission/#workload-resources-and-pod-templates
        """
        for warning in warnings:
            match = _POD_SECURITY_WARNING.match(warning)
            if match and match[1] == cluster.pod_security(self.workload.namespace):
                raise PermanentError(
                    f"The pods of {self.workload} violate Pod Security standard {match[1]} of "
                    f"namespace {self.workload.namespace}: {match[2]}. Set a security context on "
                    "the binding or on the workload."
                )

    def _template(self) -> dict[str, int]:
        """Return the spec, other than images, for a Deployment that Gatehouse creates."""
        template = {"replicas": self.replicas}
        if settings.CARRY_OUT_STEADY_SECONDS:
            template["minReadySeconds"] = settings.CARRY_OUT_STEADY_SECONDS
        return template

    def status(
        self, cluster: ServingCluster, before: PreviousState, annotations: Annotations
    ) -> RolloutStatus:
        return cluster.rollout(
            self.workload, patience=get_start_grace_period(), steady=get_stability_period()
        )

    # Verification

    def compare(self, work: Work, cluster: ServingCluster, step: DeploymentStep) -> int:
        """Compare the digest that each running pod reports with the approved digest."""
        self._compare_variables(cluster)
        containers = self._get_bound_containers(cluster)
        if not containers:
            return self._compare_template(cluster)
        self._reject_unapproved([container for container in containers if container.new])
        outdated = [container for container in containers if not container.new]
        unreported = [
            container
            for container in containers
            if container.new and not self._is_approved(container)
        ]
        if outdated or unreported:
            if work.time_since(step, "waiting_since").total_seconds() <= VERIFY_GRACE_SECONDS:
                work.suspend(step, f"Waiting for {_format_pod_names(outdated or unreported)}.")
            self._reject_unapproved(outdated)
            raise TransientError(
                "The cluster has not reported the image digest of "
                f"{_format_pod_names(unreported or outdated)}."
            )
        return len({container.pod for container in containers})

    def _compare_variables(self, cluster: ServingCluster) -> None:
        """Compare the pod template. A pod's variables cannot change, so its current pods have them too."""
        state = cluster.current(self.workload) if self.variables else None
        for binding, value in self.variables:
            if state and _get_value(state, binding) != value:
                raise PermanentError(f"{binding.place} is not set to {value}, which was approved.")

    def _compare_template(self, cluster: ServingCluster) -> int:
        """Compare the pod template, if it is normal for the workload to have no pods."""
        state = cluster.current(self.workload)
        if not state.is_idle:
            raise PermanentError(
                f"Cannot verify {self.workload} because it has no running pods. Scale it to at "
                "least one replica. If an autoscaler scaled it to zero, allow Gatehouse to list "
                "horizontalpodautoscalers."
            )
        specified = state.images
        for container, image in self.images.items():
            if specified.get(container) != image:
                raise PermanentError(
                    f"Container {container} of {self.workload} is set to "
                    f"{specified.get(container)}, but {image} was approved."
                )
        return 0

    def _get_bound_containers(self, cluster: ServingCluster) -> list[RunningContainer]:
        running = cluster.running_digests(self.workload)
        bound = {*self.digests, *(row.binding.container for row in self.variables)}
        return [
            container
            for container in running.containers
            if container.container in bound and not container.terminating
        ]

    def _is_approved(self, container: RunningContainer) -> bool | None:
        digest = self.digests.get(container.container)
        return digest is None or container.runs_digest(digest)

    def _reject_unapproved(self, containers: list[RunningContainer]) -> None:
        for container in containers:
            if self._is_approved(container) is False:
                raise PermanentError(
                    f"Container {container.container} of pod {container.pod} runs "
                    f"{container.digest}, but {self.digests[container.container]} was approved."
                )

    # Rollback

    def restore(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, before: PreviousState
    ) -> tuple[str, str]:
        """Apply the previous images, or scale to zero if the workload did not exist before.

        Raises:
            ClusterRejected: the cluster rejects the images, or the pods do not start.
        """
        if not before["exists"] and not cluster.current(self.workload).exists:
            return "zero replicas", "The workload was never created."
        images = {container: before["images"].get(container) for container in self.images}
        apply = partial(
            cluster.apply,
            self.workload,
            self.images if not before["exists"] else images,
            variables=_group(
                (binding, before["variables"][binding.place]) for binding, _ in self.variables
            ),
            security=before.get("security"),
            annotations={
                name: value
                for name, value in before["annotations"].items()
                if name in MANAGED_ANNOTATIONS
            },
            # A workload that this deployment created is kept without pods, for inspection.
            template=None if before["exists"] else {"replicas": 0},
            force=self.adopt,
            restore=True,
        )
        # The previous value of a variable may be anything, so it stays out of the audit log.
        variables = [f"the previous {row.binding.env_var}" for row in self.variables]
        description = (
            ", ".join([*sorted(images.values()), *variables])
            if before["exists"]
            else "zero replicas"
        )
        waited = work.change_once(step, "restored_at", apply)
        status = cluster.rollout(self.workload)
        delete_stuck_pods(work, cluster, step, self.workload, status)
        return description, require_rollback_complete(work, step, status, waited)


def _get_value(state: WorkloadState, binding: ModelBinding) -> str | None:
    return state.settings.get(Location.of(binding).path)


def _group(values: Iterable[tuple[ModelBinding, str | None]]) -> Variables:
    variables: dict[str, dict[str, str | None]] = {}
    for binding, value in values:
        variables.setdefault(binding.container, {})[binding.env_var] = value
    return variables


def _has_previous_state(state: WorkloadState) -> bool:
    """Return whether the workload has a previous state to restore.

    A Gatehouse-managed workload with zero replicas is left over from a failed first deployment, and
    is recreated.
    """
    left_over = state.replicas == 0 and state.labels.get(LABEL_MANAGED_BY) == FIELD_MANAGER
    return state.exists and (state.is_idle or not left_over)


def _format_pod_names(containers: list[RunningContainer]) -> str:
    return ", ".join(sorted({container.pod for container in containers}))
