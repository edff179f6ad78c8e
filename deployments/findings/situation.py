"""The input to finding detectors: an environment's live state and approved state."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from catalog.models import Environment, Tier
from deployments.models import WorkloadBinding
from deployments.observation.mirror import Observation
from deployments.observation.seen import Image, SpecifiedImage, Workload
from deployments.running import Running

Place = tuple[str, str, str]
"""The workload kind, workload name and container."""


@dataclass(frozen=True)
class Bound:
    """A binding with its approved state and live state."""

    binding: WorkloadBinding
    approved: Running | None
    """The last deployed version, or None before the first deployment."""
    images: Sequence[Image]
    """The images that its pods run, usually one."""
    specified: SpecifiedImage | None
    """The image in the workload's spec, or None if the workload or container does not exist."""
    workload: Workload | None
    trouble: str
    """The reason why its pods are not running."""

    @property
    def place(self) -> str:
        """The location as display text."""
        return self.binding.place

    @property
    def wanted(self) -> str:
        """The approved version as display text."""
        if self.approved is None:
            return "nothing"
        return f"{self.approved.artifact} {self.approved.version} (CR-{self.approved.number})"


@dataclass(frozen=True)
class Situation:
    """The data available to finding detectors.

    Attributes:
        approved: the last deployed versions, by artifact name.
        bound_by_other_targets: the containers that other targets bind in the same namespace.
        sidecars: image repositories that may run in any pod.
    """

    environment: Environment
    bindings: Sequence[WorkloadBinding]
    approved: Mapping[str, Running]
    observation: Observation
    elsewhere: frozenset[Place] = frozenset()
    sidecars: tuple[str, ...] = ()

    @property
    def is_production(self) -> bool:
        return self.environment.tier == Tier.PRODUCTION

    @cached_property
    def bound(self) -> list[Bound]:
        """The state of every binding."""
        return [self._bound(binding) for binding in self.bindings]

    def _bound(self, binding: WorkloadBinding) -> Bound:
        owner = (binding.workload_kind, binding.workload)
        workload = self._workloads.get(owner)
        specified = workload.specified if workload else ()
        return Bound(
            binding=binding,
            approved=self.approved.get(binding.artifact.name),
            images=self._images.get((*owner, binding.container), []),
            specified=next(
                (image for image in specified if image.container == binding.container), None
            ),
            workload=workload,
            trouble=self.observation.troubles.get(owner, ""),
        )

    @cached_property
    def _workloads(self) -> dict[tuple[str, str], Workload]:
        return {(workload.kind, workload.name): workload for workload in self.observation.workloads}

    @cached_property
    def _images(self) -> dict[Place, list[Image]]:
        by_container: dict[Place, list[Image]] = {}
        for image in self.observation.images:
            by_container.setdefault(
                (image.workload_kind, image.workload, image.container), []
            ).append(image)
        return by_container

    def unbound(self) -> Iterator[Image]:
        """Yield the running images that have no binding in the namespace, except allowed sidecars."""
        bound_keys = {
            (binding.workload_kind, binding.workload, binding.container)
            for binding in self.bindings
        }
        for key, images in self._images.items():
            if key not in bound_keys and key not in self.elsewhere:
                yield from (image for image in images if not self._is_sidecar(image))

    def _is_sidecar(self, image: Image) -> bool:
        repository = image.image.partition("@")[0]
        return any(
            repository == sidecar or repository.startswith((f"{sidecar}:", f"{sidecar}/"))
            for sidecar in self.sidecars
        )
