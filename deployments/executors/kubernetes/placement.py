"""What one workload shall run, and everything that a carry-out does to it.

The steps are the same for every kind of workload; how each kind is looked at, applied to, watched,
compared and put back is told by its placement.
"""

from collections.abc import Sequence
from typing import Any, Protocol

from deployments.clients.cluster import RolloutStatus, Workload
from deployments.clients.serving import ServingCluster
from deployments.executors.work import Work
from deployments.models import DeploymentStep

Before = dict[str, Any]
"""A workload as it was before, as JSON; ``exists`` says whether there is something to put back."""
Marks = dict[str, str]
"""Our annotations: by which change request and release it runs."""


class Placement(Protocol):
    """One workload in a carry-out. Calls raise ``ClusterError``s, ``DefiniteNo`` and ``Suspended``."""

    @property
    def workload(self) -> Workload:
        """What is deployed to."""

    @property
    def name(self) -> str:
        """The workload's name, which is unique in a target."""

    @property
    def words(self) -> str:
        """What it shall run, as people read it."""

    @property
    def artifacts(self) -> list[str]:
        """The names of the artifacts that it runs."""

    def taking_over(self) -> "Placement":
        """Return the same, which also takes back what another manager has set since."""

    def look(self, cluster: ServingCluster) -> Before:
        """Read what runs. Raise DefiniteNo if the approved does not fit there."""

    def make(
        self, cluster: ServingCluster, before: Before, marks: Marks, *, dry_run: bool = False
    ) -> Sequence[str]:
        """Tell the workload to run the approved, or let the cluster try it. Return what it warned of.

        Raises:
            DefiniteNo: the cluster takes it, but would refuse the pods.
        """

    def status(self, cluster: ServingCluster, before: Before, marks: Marks) -> RolloutStatus:
        """Read the progress of the rollout once."""

    def compare(self, work: Work, cluster: ServingCluster, step: DeploymentStep) -> int:
        """Hold what runs against what was approved, and return how many pods run it.

        Raises:
            DefiniteNo: something else runs, or nothing.
            NoAnswer: the cluster does not say.
        """

    def restore(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, before: Before
    ) -> tuple[str, str]:
        """Let run what ran before; return what that is, and how the cluster took it."""
