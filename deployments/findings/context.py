"""The input to finding detectors: an environment's live state and approved state."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from catalog.models import Environment, Tier
from deployments.findings.configuration.changes import ConfigurationComparison
from deployments.findings.sidecars import is_in_repositories, is_known_sidecar
from deployments.live_state.deployed_state import (
    EMPTY_DEPLOYED_STATE,
    DeployedArtifact,
    DeployedState,
)
from deployments.models import WorkloadBinding
from deployments.observation.cache import NamespaceObservation
from deployments.observation.model_references import ObservedModel
from deployments.observation.objects import ObservedImage, ObservedWorkload, WorkloadSpecImage

ContainerKey = tuple[str, str, str]
"""The workload kind, workload name and container."""


def _use_index_digest[ImageT: (ObservedImage, WorkloadSpecImage)](
    images: Sequence[ImageT], approved: DeployedArtifact | None
) -> list[ImageT]:
    """Replace the digest of each platform of the approved version with the version's own."""
    return [
        replace(image, digest=approved.digest)
        if approved and image.digest in approved.platform_digests
        else image
        for image in images
    ]


@dataclass(frozen=True)
class BindingState:
    """A binding with its approved state and live state."""

    binding: WorkloadBinding
    approved: DeployedArtifact | None
    """The last deployed version, or None before the first deployment."""
    images: Sequence[ObservedImage]
    """The images that its pods run, usually one."""
    specified: WorkloadSpecImage | None
    """The image in the workload's spec, or None if the workload or container does not exist."""
    workload: ObservedWorkload | None
    pod_error: str
    """The reason why its pods are not running."""

    @property
    def location(self) -> str:
        """The location as display text."""
        return self.binding.place

    @property
    def is_idle(self) -> bool:
        """Whether no pod runs it, and that is normal."""
        return self.workload is not None and self.workload.may_idle and not self.images

    @property
    def unapproved_digests(self) -> frozenset[str]:
        """The digests that its pods run, other than the approved one."""
        approved = self.approved.digest if self.approved else ""
        return frozenset(image.digest for image in self.images) - {"", approved}

    @property
    def approved_label(self) -> str:
        """The approved version as display text."""
        if self.approved is None:
            return "nothing"
        return f"{self.approved.display_name} {self.approved.version} (CR-{self.approved.number})"


@dataclass(frozen=True)
class DetectionContext:
    """The data available to finding detectors.

    Attributes:
        approved: the last deployed versions, by artifact name.
        bound_by_other_targets: the containers that other targets bind in the same namespace.
        sidecars: image repositories that may run in any pod.
        deployment_jobs: the kind, name and image of the Jobs and pods that deployments started.
        test_images: the references in the deployed chart's ``helm test`` hooks.
    """

    environment: Environment
    bindings: Sequence[WorkloadBinding]
    approved: Mapping[str, DeployedArtifact]
    observation: NamespaceObservation
    bound_by_other_targets: frozenset[ContainerKey] = frozenset()
    sidecars: tuple[str, ...] = ()
    deployment_jobs: frozenset[tuple[str, str, str]] = frozenset()
    test_images: frozenset[str] = frozenset()
    models: Sequence[ObservedModel] = ()
    state: DeployedState = EMPTY_DEPLOYED_STATE
    configuration: ConfigurationComparison = field(default_factory=ConfigurationComparison)

    @property
    def is_production(self) -> bool:
        return self.environment.tier == Tier.PRODUCTION

    @cached_property
    def bound(self) -> list[BindingState]:
        return [self._build_binding_state(binding) for binding in self.bindings]

    def _build_binding_state(self, binding: WorkloadBinding) -> BindingState:
        owner = (binding.workload_kind, binding.workload)
        workload = self.workloads.get(owner)
        approved = self.approved.get(binding.artifact.name)
        specified = _use_index_digest(workload.specified if workload else (), approved)
        return BindingState(
            binding=binding,
            approved=approved,
            images=_use_index_digest(self._images.get((*owner, binding.container), []), approved),
            specified=next(
                (image for image in specified if image.container == binding.container), None
            ),
            workload=workload,
            pod_error=self.observation.pod_errors.get(owner, ""),
        )

    @cached_property
    def workloads(self) -> dict[tuple[str, str], ObservedWorkload]:
        return {(workload.kind, workload.name): workload for workload in self.observation.workloads}

    @cached_property
    def bound_workloads(self) -> set[tuple[str, str]]:
        return {(binding.workload_kind, binding.workload) for binding in self.bindings}

    @cached_property
    def _images(self) -> dict[ContainerKey, list[ObservedImage]]:
        by_container: dict[ContainerKey, list[ObservedImage]] = {}
        for image in self.observation.images:
            by_container.setdefault(
                (image.workload_kind, image.workload, image.container), []
            ).append(image)
        return by_container

    def unbound(self) -> Iterator[ObservedImage]:
        """Yield the running images that have no binding in the namespace, except allowed sidecars."""
        bound_keys = {
            (binding.workload_kind, binding.workload, binding.container)
            for binding in self.bindings
        }
        for key, images in self._images.items():
            if key not in bound_keys:
                yield from (image for image in images if not self.is_expected(image))

    def is_expected(self, image: ObservedImage) -> bool:
        """Return whether the image may run without a binding of this target."""
        owner = (image.workload_kind, image.workload)
        return (
            (*owner, image.container) in self.bound_by_other_targets
            or (*owner, image.image) in self.deployment_jobs
            or is_in_repositories(image.image, self.sidecars)
            or (is_known_sidecar(image.image) and self._is_injected(image))
        )

    def may_be_chart_test(self, images: Sequence[ObservedImage]) -> bool:
        """Return whether a Job or standalone pod runs only images of the deployed chart's tests."""
        return all(
            image.workload_kind in {"Job", "Pod"} and image.image in self.test_images
            for image in images
        )

    def _is_injected(self, image: ObservedImage) -> bool:
        """Return whether the container runs in a bound workload without being in its template."""
        owner = (image.workload_kind, image.workload)
        workload = self.workloads.get(owner)
        return (
            workload is not None
            and owner in self.bound_workloads
            and all(specified.container != image.container for specified in workload.specified)
        )
