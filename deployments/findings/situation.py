"""One environment at a moment, as the kinds of finding look at it: what runs, beside what should."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from catalog.models import Environment, Tier
from deployments.models import WorkloadBinding
from deployments.observation.mirror import Observation
from deployments.observation.seen import Image, SpecifiedImage, Workload
from deployments.running import Running

Place = tuple[str, str, str]
"""The kind and name of a workload, and the container."""


@dataclass(frozen=True)
class Bound:
    """One place that a binding names, with all that is known about it."""

    binding: WorkloadBinding
    approved: Running | None
    """What was put there last; None before the first time."""
    images: Sequence[Image]
    """What its pods run; usually one."""
    specified: SpecifiedImage | None
    """What the workload was told to run there; None where there is no such workload or container."""
    workload: Workload | None
    trouble: str
    """Why its pods do not run."""

    @property
    def place(self) -> str:
        """Where it is, as people read it."""
        return self.binding.place

    @property
    def wanted(self) -> str:
        """What was approved, in words."""
        if self.approved is None:
            return "nothing"
        return f"{self.approved.artifact} {self.approved.version} (CR-{self.approved.number})"


@dataclass(frozen=True)
class Situation:
    """Everything that a kind may look at.

    Attributes:
        approved: what was put there last, by the artifact's name.
        elsewhere: what the project's other targets bind in the same namespace.
        sidecars: repositories of images that may run beside anything.
    """

    environment: Environment
    bindings: Sequence[WorkloadBinding]
    approved: Mapping[str, Running]
    observation: Observation
    elsewhere: frozenset[Place] = frozenset()
    sidecars: tuple[str, ...] = ()

    @property
    def is_production(self) -> bool:
        """Whether people outside depend on it."""
        return self.environment.tier == Tier.PRODUCTION

    @cached_property
    def bound(self) -> list[Bound]:
        """Every place that a binding names."""
        return [self._bound(each) for each in self.bindings]

    def _bound(self, binding: WorkloadBinding) -> Bound:
        owner = (binding.workload_kind, binding.workload)
        workload = self._workloads.get(owner)
        specified = workload.specified if workload else ()
        return Bound(
            binding=binding,
            approved=self.approved.get(binding.artifact.name),
            images=self._images.get((*owner, binding.container), []),
            specified=next(
                (each for each in specified if each.container == binding.container), None
            ),
            workload=workload,
            trouble=self.observation.troubles.get(owner, ""),
        )

    @cached_property
    def _workloads(self) -> dict[tuple[str, str], Workload]:
        return {(each.kind, each.name): each for each in self.observation.workloads}

    @cached_property
    def _images(self) -> dict[Place, list[Image]]:
        found: dict[Place, list[Image]] = {}
        for each in self.observation.images:
            found.setdefault((each.workload_kind, each.workload, each.container), []).append(each)
        return found

    def unbound(self) -> Iterator[Image]:
        """Yield what runs where no binding of the namespace is, but for the sidecars that may."""
        known = {(each.workload_kind, each.workload, each.container) for each in self.bindings}
        for place, images in self._images.items():
            if place not in known and place not in self.elsewhere:
                yield from (each for each in images if not self._is_sidecar(each))

    def _is_sidecar(self, image: Image) -> bool:
        repository = image.image.partition("@")[0]
        return any(
            repository == each or repository.startswith((f"{each}:", f"{each}/"))
            for each in self.sidecars
        )
