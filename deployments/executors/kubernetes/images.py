"""Images in the containers of a workload: applied by digest, compared pod by pod."""

import re
from collections.abc import Sequence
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
from deployments.clients.kinds import KINDS
from deployments.clients.serving import ServingCluster
from deployments.executors.kubernetes.pace import PATIENCE_VERIFY, patience, steady
from deployments.executors.kubernetes.placement import Before, Marks
from deployments.executors.kubernetes.rolling_out import delete_stuck_pods, require_restored
from deployments.executors.port import DefiniteNo, NoAnswer
from deployments.executors.work import Work
from deployments.models import DeploymentStep

OUR_ANNOTATIONS = (ANNOTATION_CHANGE_REQUEST, ANNOTATION_RELEASE, ANNOTATION_DIGEST)


_INSECURE = re.compile(r'would violate PodSecurity "([^"]+)": (.*)', re.DOTALL)


@dataclass(frozen=True)
class ImagePlacement:
    """What the containers of one workload shall run."""

    workload: Workload
    images: dict[str, str]
    """Image reference with digest, by container."""
    digests: dict[str, str]
    """The approved digest, by container."""
    security: dict[str, Any]
    """The security context that the binding gives it, by container."""
    replicas: int
    """Only used when the workload does not exist yet."""
    adopt: bool
    """Whether the images may be taken from another field manager."""
    artifacts: list[str]

    @property
    def name(self) -> str:
        """The workload's name."""
        return self.workload.name

    @property
    def words(self) -> str:
        """The images as people read them."""
        return ", ".join(sorted(self.images.values()))

    def taking_over(self) -> Self:
        """Return the same, which also takes back what another manager has set since."""
        return replace(self, adopt=True)

    def look(self, cluster: ServingCluster) -> Before:
        """Read which images run in which containers."""
        state = cluster.current(self.workload)
        self._refuse_unknown_containers(state)
        return {
            "exists": _is_to_be_kept(state),
            "images": dict(state.images),
            "security": dict(state.security),
            "annotations": dict(state.annotations),
        }

    def _refuse_unknown_containers(self, state: WorkloadState) -> None:
        unknown = sorted(set(self.images) - set(state.images)) if state.exists else []
        if unknown:
            raise DefiniteNo(
                f"{self.workload} has no container {', '.join(unknown)}; it has "
                f"{', '.join(sorted(state.images))}. Bind the artifact to one of these."
            )

    def make(
        self, cluster: ServingCluster, before: Before, marks: Marks, *, dry_run: bool = False
    ) -> Sequence[str]:
        """Apply the images by digest."""
        state = cluster.apply(
            self.workload,
            self.images,
            security=self.security,
            annotations=marks,
            template=None if before["exists"] else self._template(),
            dry_run=dry_run,
            force=self.adopt,
        )
        if dry_run:
            self._refuse_insecure(cluster, state.warnings)
        return state.warnings

    def _refuse_insecure(self, cluster: ServingCluster, warnings: Sequence[str]) -> None:
        """Refuse what the cluster only warns of, since it strikes pods and no Deployments.

        kubernetes.io/docs/concepts/security/pod-security-admission/#workload-resources-and-pod-templates
        """
        for warning in warnings:
            found = _INSECURE.match(warning)
            if found and found[1] == cluster.pod_security(self.workload.namespace):
                raise DefiniteNo(
                    f"The namespace {self.workload.namespace} takes no pods like those of {self.workload}, "
                    f"which break its Pod Security standard {found[1]}: {found[2]}. Give the binding a "
                    "security context, or let whoever manages the workload set it."
                )

    def _template(self) -> dict[str, int]:
        """What the portal says of a Deployment that it makes, besides the images."""
        template = {"replicas": self.replicas}
        if settings.CARRY_OUT_STEADY_SECONDS:
            template["minReadySeconds"] = settings.CARRY_OUT_STEADY_SECONDS
        return template

    def status(self, cluster: ServingCluster, before: Before, marks: Marks) -> RolloutStatus:
        """Read whether the new pods are ready."""
        return cluster.rollout(self.workload, patience=patience(), steady=steady())

    # ── comparing ────────────────────────────────────────────────────────────────────────────────

    def compare(self, work: Work, cluster: ServingCluster, step: DeploymentStep) -> int:
        """Hold the digest that each running pod reports against the approved one."""
        if not KINDS[self.workload.kind].runs_always:
            return self._compare_what_it_was_told(cluster)
        containers = self._bound(cluster)
        if not containers:
            raise DefiniteNo(
                f"No pod of {self.workload} runs, so nothing can be compared with what was "
                "approved. Scale it to at least one replica."
            )
        self._refuse_others([each for each in containers if each.new])
        leaving = [each for each in containers if not each.new]
        silent = [each for each in containers if each.new and not self._is_approved(each)]
        if leaving or silent:
            if work.time_since(step, "waiting_since").total_seconds() <= PATIENCE_VERIFY:
                work.suspend(step, f"Waiting for {_pods(leaving or silent)}.")
            self._refuse_others(leaving)
            raise NoAnswer(f"The cluster does not say which image {_pods(silent or leaving)} run.")
        return len({each.pod for each in containers})

    def _compare_what_it_was_told(self, cluster: ServingCluster) -> int:
        """Between its runs a CronJob has no pods: what the next one takes is compared."""
        specified = cluster.current(self.workload).images
        for container, image in self.images.items():
            if specified.get(container) != image:
                raise DefiniteNo(
                    f"{self.workload} was told to run {specified.get(container)} in its container "
                    f"{container}, but {image} was approved."
                )
        return 0

    def _bound(self, cluster: ServingCluster) -> list[RunningContainer]:
        running = cluster.running_digests(self.workload)
        return [
            each
            for each in running.containers
            if each.container in self.digests and not each.terminating
        ]

    def _is_approved(self, container: RunningContainer) -> bool | None:
        return container.runs(self.digests[container.container])

    def _refuse_others(self, containers: list[RunningContainer]) -> None:
        for each in containers:
            if self._is_approved(each) is False:
                raise DefiniteNo(
                    f"The pod {each.pod} runs {each.digest} in its container {each.container}, but "
                    f"{self.digests[each.container]} was approved."
                )

    # ── putting back ─────────────────────────────────────────────────────────────────────────────

    def restore(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, before: Before
    ) -> tuple[str, str]:
        """Apply the images that were there before, or no pods where there was no workload.

        Raises:
            ClusterRefused: it does not take them, or they do not come up.
        """
        if not before["exists"] and not cluster.current(self.workload).exists:
            return "no pods, as before", "It was never made."
        images = {container: before["images"].get(container) for container in self.images}
        apply = partial(
            cluster.apply,
            self.workload,
            self.images if not before["exists"] else images,
            security=before.get("security"),
            annotations={
                name: value
                for name, value in before["annotations"].items()
                if name in OUR_ANNOTATIONS
            },
            # It was created for this deployment and never ran well: it stays to be looked at, without pods.
            template=None if before["exists"] else {"replicas": 0},
            force=self.adopt,
            restore=True,
        )
        words = ", ".join(sorted(images.values())) if before["exists"] else "no pods, as before"
        waited = work.change_once(step, "restored_at", apply)
        status = cluster.rollout(self.workload)
        delete_stuck_pods(work, cluster, step, self.workload, status)
        return words, require_restored(work, step, status, waited)


def _is_to_be_kept(state: WorkloadState) -> bool:
    """Return whether there is something that could be put back.

    A workload of ours without pods is what a failed first deployment left: it is made anew.
    """
    left_over = state.replicas == 0 and state.labels.get(LABEL_MANAGED_BY) == FIELD_MANAGER
    return state.exists and not left_over


def _pods(containers: list[RunningContainer]) -> str:
    return ", ".join(sorted({each.pod for each in containers}))
