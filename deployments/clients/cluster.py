"""The cluster client interface for deploying, listing and verifying workloads.

This module is plain Python, without SDK or Django types. ``deployments.clients.kubernetes``
implements :class:`Cluster`. Callers handle two errors:

* :class:`ClusterUnavailable`: a transient error. A retry may succeed.
* :class:`ClusterRejected`: a permanent error. A retry gives the same result.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Protocol

from deployments.clients.container_settings import Variables

FIELD_MANAGER = "gatehouse"
"""Gatehouse's field manager name for server-side apply."""

ANNOTATION_CHANGE_REQUEST = "gatehouse.dev/change-request"
ANNOTATION_RELEASE = "gatehouse.dev/release"
ANNOTATION_DIGEST = "gatehouse.dev/digest"
LABEL_MANAGED_BY = "app.kubernetes.io/managed-by"

DEFAULT_GRACE_PERIOD = timedelta(seconds=60)
"""How long a new pod may fail to start before its rollout counts as failed.

Registry outages and slow-starting dependencies cause temporary failures, so a single failed poll is
tolerated. The cluster's own ``progressDeadlineSeconds`` fails a rollout regardless.
"""

NO_STABILITY_PERIOD = timedelta(0)
"""A rollout is complete as soon as the cluster reports it; see ``steady`` in :meth:`Cluster.rollout`."""


class ClusterError(Exception):
    """Base class for cluster errors, with a user-facing message and a ``code``."""

    code = "cluster_error"

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class ClusterUnavailable(ClusterError):
    """A transient error: the cluster did not respond, or is temporarily unavailable."""

    code = "cluster_unavailable"


@dataclass(frozen=True)
class FieldConflict:
    """A field, such as ``.spec.replicas``, that another field manager owns."""

    manager: str
    field: str

    @property
    def is_with_kubectl(self) -> bool:
        """Each command has its own manager, such as ``kubectl-set`` or ``kubectl-edit``."""
        return self.manager.partition("-")[0] == "kubectl"


class ClusterRejected(ClusterError):
    """A permanent error, such as a forbidden, invalid or conflicting request."""

    code = "cluster_refused"

    def __init__(
        self, message: str, *, status: int = 0, conflicts: tuple[FieldConflict, ...] = ()
    ) -> None:
        super().__init__(message)
        self.status = status
        self.conflicts = conflicts


class ClusterAccessDenied(ClusterRejected):
    """A 401 or 403 response.

    An API server that has just started also responds this way until it has loaded its roles:
    kubernetes/kubernetes#121635, #101422.
    """

    code = "not_allowed"


class WorkloadMissing(ClusterRejected):
    """The workload does not exist, and no template was given to create it."""

    code = "workload_missing"


class WorkloadKind(StrEnum):
    """The workload kinds that a target can bind."""

    DEPLOYMENT = "Deployment"
    STATEFUL_SET = "StatefulSet"
    DAEMON_SET = "DaemonSet"
    CRON_JOB = "CronJob"
    ROLLOUT = "Rollout"
    INFERENCE_SERVICE = "InferenceService"


LISTED_WORKLOAD_KINDS = (WorkloadKind.DEPLOYMENT,)
"""The container workload kinds that a connection test lists."""


@dataclass(frozen=True, order=True)
class Workload:
    """Identifies a workload by namespace, name and kind."""

    namespace: str
    name: str
    kind: WorkloadKind = WorkloadKind.DEPLOYMENT

    def __str__(self) -> str:
        return f"{self.kind.value} {self.namespace}/{self.name}"


@dataclass(frozen=True)
class WorkloadState:
    """A workload's spec and status, from a read or an apply."""

    workload: Workload
    exists: bool
    images: Mapping[str, str] = field(default_factory=dict)
    """Image reference by container name, init containers included."""
    security: Mapping[str, Any] = field(default_factory=dict)
    """The security contexts that Gatehouse owns, by container."""
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The containers' variables and arguments; see ``container_settings``. They can be secrets."""
    config_maps: tuple[str, ...] = ()
    generation: int = 0
    observed_generation: int = 0
    replicas: int = 0
    ready_replicas: int = 0
    uid: str = ""
    annotations: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    warnings: tuple[str, ...] = ()
    """Warnings about the apply, from the API server or about the workload's update strategy."""
    is_idle: bool = False
    """Whether it is normal that no pod runs: a CronJob, or a workload that an autoscaler scaled to zero."""
    rollout: str = ""
    """For a Deployment without replicas, the Argo Rollout that runs its template."""


class RolloutPhase(StrEnum):
    """The phase of a rollout. ``failed`` reflects the cluster's state, never a client error."""

    PROGRESSING = "progressing"
    DONE = "done"
    FAILED = "failed"


@dataclass(frozen=True)
class PodProblem:
    """The reason, as reported by the cluster, why a container of a new pod is not running."""

    pod: str
    container: str
    reason: str
    message: str
    exit_code: int | None = None
    restarts: int = 0
    since: datetime | None = None
    """When the pod was created."""


@dataclass(frozen=True)
class StuckPod:
    """An unready pod of an outdated revision, which its StatefulSet will not replace until it is deleted."""

    name: str
    uid: str


@dataclass(frozen=True)
class RolloutStatus:
    """The result of polling a rollout once. ``reason`` is a user-facing message."""

    phase: RolloutPhase
    reason: str
    desired: int = 0
    updated: int = 0
    ready: int = 0
    available: int = 0
    total: int = 0
    generation: int = 0
    observed_generation: int = 0
    problems: tuple[PodProblem, ...] = ()
    warnings: tuple[str, ...] = ()
    """The latest warning events of the new pods and their owners, newest first."""
    steady_in: timedelta | None = None
    """The time until a ready pod has stayed ready for long enough, if the rollout waits for that."""
    stuck_pods: tuple[StuckPod, ...] = ()

    @property
    def done(self) -> bool:
        return self.phase is RolloutPhase.DONE

    @property
    def failed(self) -> bool:
        return self.phase is RolloutPhase.FAILED


@dataclass(frozen=True)
class RunningContainer:
    """A container of an active pod, and the digest that its node reports."""

    pod: str
    container: str
    image: str
    """The reference in the pod's spec."""
    image_id: str
    """The image ID exactly as the node reports it. Empty until the container has started."""
    digest: str | None
    """The ``sha256:…`` part of ``image_id``, or ``None`` if the node has not reported a digest."""
    ready: bool
    new: bool
    """Whether the pod belongs to the workload's current revision."""
    terminating: bool
    started_at: datetime | None = None
    started_after_update: bool = False
    """Whether the container started after its image was last set in the pod spec."""

    def runs_digest(self, digest: str) -> bool | None:
        """Return whether the container runs the image with this digest, or None if that is unknown.

        A node stores an image once, by its config digest, and reports the first name under which it
        was pulled. That can be the digest of an index, of a platform manifest, or of a rebuild with
        the same content (containerd: ``internal/cri/server/container_status.go``,
        ``repoDigests[0]``). A different reported digest therefore still matches if the container
        was started from a reference with the expected digest, which the node checks on pull.
        """
        if not self.image_id:
            return None
        if self.digest == digest:
            return True
        if not self.image.endswith(f"@{digest}"):
            return False
        return True if self.started_after_update else None

    @property
    def effective_digest(self) -> str | None:
        """The digest of the running image, or None if it is unknown."""
        specified = self.image.rpartition("@")[2] if "@" in self.image else ""
        if not specified or not self.image_id:
            return self.digest
        matches_spec = self.runs_digest(specified)
        return self.digest if matches_spec is False else specified if matches_spec else None


@dataclass(frozen=True)
class RunningDigests:
    """The containers of all active pods of a workload."""

    workload: Workload
    containers: tuple[RunningContainer, ...]

    @property
    def new(self) -> tuple[RunningContainer, ...]:
        """The containers of the current revision's pods."""
        return tuple(running for running in self.containers if running.new)

    @property
    def old(self) -> tuple[RunningContainer, ...]:
        """The containers of pods that remain from earlier revisions."""
        return tuple(running for running in self.containers if not running.new)


@dataclass(frozen=True)
class ClusterCheck:
    """The result of checking a cluster's connectivity and permissions."""

    version: str
    may_apply: bool | None
    """``None`` if the cluster does not offer SelfSubjectAccessReview."""
    message: str


class Cluster(Protocol):
    """A cluster client. Every call has a timeout and raises only ``ClusterError``."""

    def check(self, namespace: str = "default") -> ClusterCheck:
        """Return the cluster's version and whether workloads can be applied in ``namespace``."""

    def require_namespace(self, namespace: str) -> None:
        """Raise ClusterRejected if the namespace does not exist."""

    def create_namespace(self, namespace: str) -> None:
        """Create the namespace. Raise ClusterRejected if that is not allowed."""

    def require_read_access(self, namespace: str) -> None:
        """Raise ClusterRejected unless pods, ReplicaSets and events can be listed."""

    def current(self, workload: Workload) -> WorkloadState:
        """Read a workload. ``exists`` is false if it was not found.

        A Rollout with ``workloadRef`` is read and applied through the Deployment that it references.
        """

    def apply(  # noqa: PLR0913 -- the parts and options of one request
        self,
        workload: Workload,
        images: Mapping[str, str],
        *,
        variables: Variables | None = None,
        security: Mapping[str, Any] | None = None,
        annotations: Mapping[str, str] | None = None,
        template: Mapping[str, Any] | None = None,
        dry_run: bool = False,
        force: bool = False,
        restore: bool = False,
    ) -> WorkloadState:
        """Set the workload's images (container → ``repository@sha256:…``) with server-side apply.

        Idempotent. Gatehouse takes ownership of only the images and its own annotations and labels.

        Args:
            variables: set in the same apply, and always taken from other managers.
            security: the security contexts to own, by container. Omitted ones are released.
            template: a partial ``spec`` used to create a missing workload. ``{}`` creates one
                replica.
            dry_run: validate the change without persisting it.
            force: take fields from other managers instead of raising ``ClusterRejected`` with
                ``conflicts``.
            restore: restore the previous images, which may be referenced by tag.
        """

    def pod_security(self, namespace: str) -> str | None:
        """Return the namespace's enforced Pod Security level, such as ``restricted:latest``.

        Empty if none is enforced. None if the namespace is missing or unreadable.
        """

    def rollout(
        self,
        workload: Workload,
        *,
        patience: timedelta = DEFAULT_GRACE_PERIOD,
        steady: timedelta = NO_STABILITY_PERIOD,
    ) -> RolloutStatus:
        """Return the rollout status of the workload's current revision.

        The rollout is complete when its pods have stayed ready for ``steady``, and for longer than
        they ran before their last crash. Raise ``WorkloadMissing`` if the workload does not exist.
        """

    def delete_pod(self, namespace: str, pod: StuckPod) -> None:
        """Delete exactly this pod, with its normal grace period. A pod that is already gone is no error."""

    def running_digests(self, workload: Workload) -> RunningDigests:
        """Return the digests that the workload's old and new pods are running."""

    def list_workloads(self, namespace: str) -> list[WorkloadState]:
        """Return the workloads of the supported kinds in a namespace, sorted by name."""
