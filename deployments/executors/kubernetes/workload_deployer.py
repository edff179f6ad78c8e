"""The interface for a workload's desired state and the operations that deploy it.

The steps are the same for every workload kind. A placement implements how its kind is read,
applied, polled, verified and rolled back.
"""

from collections.abc import Sequence
from typing import Any, Protocol

from deployments.clients.cluster import RolloutStatus, Workload
from deployments.clients.serving import ServingCluster
from deployments.executors.work import Work
from deployments.models import DeploymentStep

PreviousState = dict[str, Any]
"""A workload's state before the deployment, as JSON. ``exists`` is whether there is anything to restore."""
Annotations = dict[str, str]
"""The annotations that link a workload to its change request and release."""


class WorkloadDeployer(Protocol):
    """One workload in a deployment. Methods raise ``ClusterError``, ``PermanentError`` or ``Suspended``."""

    @property
    def workload(self) -> Workload:
        """The workload to deploy to."""

    @property
    def name(self) -> str:
        """The workload's name, which is unique in a target."""

    @property
    def description(self) -> str:
        """The desired content as display text."""

    @property
    def artifacts(self) -> list[str]:
        """The names of the artifacts that it runs."""

    def with_forced_ownership(self) -> WorkloadDeployer:
        """Return a copy that overrides other field managers."""

    def read_state(self, cluster: ServingCluster) -> PreviousState:
        """Read the current state. Raise PermanentError if the approved version cannot be applied to it."""

    def apply(
        self,
        cluster: ServingCluster,
        before: PreviousState,
        annotations: Annotations,
        *,
        dry_run: bool = False,
    ) -> Sequence[str]:
        """Apply or dry-run the approved version, and return the cluster's warnings.

        Raises:
            PermanentError: the cluster accepts the workload but would reject its pods.
        """

    def status(
        self, cluster: ServingCluster, before: PreviousState, annotations: Annotations
    ) -> RolloutStatus:
        """Read the progress of the rollout once."""

    def compare(self, work: Work, cluster: ServingCluster, step: DeploymentStep) -> int:
        """Compare the live state with the approved version, and return the number of matching pods.

        Raises:
            PermanentError: a different version is running, or nothing is.
            TransientError: the cluster does not report what is running.
        """

    def restore(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, before: PreviousState
    ) -> tuple[str, str]:
        """Restore the previous state. Return its description and the cluster's status message."""
