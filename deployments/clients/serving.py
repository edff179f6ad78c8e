"""The client interface and plain Python types for KServe InferenceServices.

KServe's two modes implement canaries differently. Both are modeled here as a predictor and an
optional challenger that receives a share of the traffic.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from datetime import timedelta
from enum import StrEnum
from typing import Any, Protocol

from deployments.clients.cluster import DEFAULT_GRACE_PERIOD, Cluster, RolloutStatus, Workload

ANNOTATION_MODEL_DIGEST = "gatehouse.dev/model-digest"
"""The model's approved digest. Set on the predictor; KServe copies it to the pods."""


class ServingMode(StrEnum):
    """KServe's deployment mode. It cannot change after the service is created."""

    STANDARD = "Standard"
    KNATIVE = "Knative"


@dataclass(frozen=True)
class Predictor:
    """A predictor's model and serving settings."""

    storage_uri: str
    model_format: str = ""
    runtime: str = ""
    """A serving runtime in the cluster. If empty, KServe selects one for the format."""
    replicas: int | None = None
    """``minReplicas``, or None for KServe's default."""
    name: str = ""
    """Distinguishes a canary from the stable predictor. Part of its Deployment's name."""
    annotations: Mapping[str, str] = field(default_factory=dict)
    """Gatehouse's annotations: the model digest and the change request."""
    most: int = 0
    """The maximum replica count allowed by other field managers. 0 means unlimited."""
    service_account: str = ""
    resources: Mapping[str, Any] = field(default_factory=dict)
    """The model container's requests and limits."""

    @property
    def digest(self) -> str:
        """The digest from Gatehouse's annotation, or an empty string."""
        return self.annotations.get(ANNOTATION_MODEL_DIGEST, "")

    def is_same_model_as(self, other: Predictor) -> bool:
        """Return whether both predictors have the same URI and digest."""
        return (self.storage_uri, self.digest) == (other.storage_uri, other.digest)

    def as_json(self) -> dict[str, Any]:
        """Serialize the predictor for a deployment step's record."""
        optional = ("service_account", "resources")  # the previous release cannot read them
        return {
            name: value for name, value in asdict(self).items() if value or name not in optional
        }


@dataclass(frozen=True)
class ServingSpec:
    """The desired state of an InferenceService.

    In Standard mode, a challenger runs next to the predictor. In Knative mode, it *is* the
    predictor, and the previous revision receives the remaining traffic.
    """

    predictor: Predictor
    mode: ServingMode = ServingMode.STANDARD
    challenger: Predictor | None = None
    percent: int = 0
    """The challenger's traffic percentage."""
    stopped: bool = False
    """Whether the service is scaled to zero pods."""


@dataclass(frozen=True)
class ServingState:
    """An InferenceService's spec, as read from the cluster."""

    workload: Workload
    exists: bool
    predictor: Predictor | None = None
    mode: ServingMode = ServingMode.STANDARD
    canaries: int = 0
    """The number of canaries from any manager. A pinned Knative revision counts as one."""
    stopped: bool = False
    is_managed: bool = False


@dataclass(frozen=True)
class ServingPod:
    """A predictor pod, and the model it is configured to load."""

    pod: str
    storage_uri: str
    digest: str
    ready: bool
    new: bool
    """Whether the pod belongs to its Deployment's current revision."""
    terminating: bool


@dataclass(frozen=True)
class ServingBackends:
    """The pods and revisions that serve an InferenceService's traffic."""

    workload: Workload
    pods: tuple[ServingPod, ...]
    """The pods of every predictor and revision."""
    other_traffic: tuple[str, ...] = ()
    """Descriptions of other canaries and revisions that receive traffic."""


class ServingCluster(Cluster, Protocol):
    """A cluster client with model operations. Every call has a timeout and raises only ``ClusterError``."""

    def serving(self, workload: Workload) -> ServingState:
        """Read an InferenceService. ``exists`` is false if it was not found."""

    def serve(
        self,
        workload: Workload,
        serving: ServingSpec,
        *,
        dry_run: bool = False,
        force: bool = False,
    ) -> ServingState:
        """Create or update the service with server-side apply.

        Idempotent. Gatehouse owns only the fields it sends. Without ``force``, a field that another
        manager owns raises ``ClusterRejected`` with ``conflicts``.
        """

    def serving_rollout(
        self,
        workload: Workload,
        predictor: Predictor,
        *,
        beside: bool = False,
        patience: timedelta = DEFAULT_GRACE_PERIOD,
    ) -> RolloutStatus:
        """Return the rollout status of the predictor, or of a challenger if ``beside`` is true.

        Raise ``WorkloadMissing`` if the service does not exist.
        """

    def splits_traffic(self, workload: Workload) -> bool:
        """Return whether the service appears to support traffic splitting."""

    def traffic(self, workload: Workload, challenger: Predictor) -> int | None:
        """Return the challenger's actual traffic percentage, or None until it is reported."""

    def get_backends(self, workload: Workload) -> ServingBackends:
        """Return the service's pods and any other recipients of its traffic."""
