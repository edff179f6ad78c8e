"""The port to a cluster: the few calls that a carry-out, an inventory and a verification need.

Everything here is plain Python: no SDK types, no Django. ``deployments.clients.kubernetes``
implements :class:`Cluster`; whoever calls it handles exactly two errors:

* :class:`ClusterUnavailable`: the cluster did not answer, or said that it cannot right now.
  Trying again may help.
* :class:`ClusterRefused`: a definite no. Trying the same again gives the same answer.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Protocol

FIELD_MANAGER = "gatehouse"
"""The name under which the portal owns fields in the cluster (server-side apply)."""

ANNOTATION_CHANGE_REQUEST = "gatehouse.dev/change-request"
ANNOTATION_RELEASE = "gatehouse.dev/release"
ANNOTATION_DIGEST = "gatehouse.dev/digest"
LABEL_MANAGED_BY = "app.kubernetes.io/managed-by"

DEFAULT_PATIENCE = timedelta(seconds=60)
"""How long a new pod may stay unable to start before its rollout counts as failed.

Image registries hiccup and a first crash may be a dependency that is still starting, so one bad
look is no failure. The cluster's own ``progressDeadlineSeconds`` fails a rollout regardless."""

AT_ONCE = timedelta(0)
"""A rollout counts as done as soon as the cluster says so; see ``steady`` in :meth:`Cluster.rollout`."""


class ClusterError(Exception):
    """What a cluster said instead of doing it: a ``sentence`` for people, a ``code``."""

    code = "cluster_error"

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class ClusterUnavailable(ClusterError):
    """The cluster did not answer, or answered that it cannot now. Trying again may help."""

    code = "cluster_unavailable"


@dataclass(frozen=True)
class FieldConflict:
    """A field that another manager owns: who, and which (``.spec.replicas``)."""

    manager: str
    field: str


class ClusterRefused(ClusterError):
    """A definite no: forbidden, invalid, in conflict. Trying the same again cannot help."""

    code = "cluster_refused"

    def __init__(
        self, sentence: str, *, status: int = 0, conflicts: tuple[FieldConflict, ...] = ()
    ) -> None:
        super().__init__(sentence)
        self.status = status
        self.conflicts = conflicts


class NotAllowed(ClusterRefused):
    """401 or 403: we may not do this, or the API server does not know yet that we may.

    One that has just started answers so until it has read its roles: kubernetes/kubernetes#121635, #101422.
    """

    code = "not_allowed"


class WorkloadMissing(ClusterRefused):
    """The workload is not there (and no template was given to create it from)."""

    code = "workload_missing"


class WorkloadKind(StrEnum):
    """The kinds of workload that a target may bind."""

    DEPLOYMENT = "Deployment"
    STATEFUL_SET = "StatefulSet"
    DAEMON_SET = "DaemonSet"
    CRON_JOB = "CronJob"
    ROLLOUT = "Rollout"
    INFERENCE_SERVICE = "InferenceService"


OF_CONTAINERS = (WorkloadKind.DEPLOYMENT,)
"""The kinds that every cluster has, whose pods run images of ours."""


@dataclass(frozen=True, order=True)
class Workload:
    """What is deployed to: a kind, a namespace and a name."""

    namespace: str
    name: str
    kind: WorkloadKind = WorkloadKind.DEPLOYMENT

    def __str__(self) -> str:
        return f"{self.kind.value} {self.namespace}/{self.name}"


@dataclass(frozen=True)
class WorkloadState:
    """What the cluster wants this workload to be, as read or as answered to an apply."""

    workload: Workload
    exists: bool
    images: Mapping[str, str] = field(default_factory=dict)
    """Image reference by container name, init containers included."""
    security: Mapping[str, Any] = field(default_factory=dict)
    """The containers' security contexts, as far as they are ours."""
    generation: int = 0
    observed_generation: int = 0
    replicas: int = 0
    ready_replicas: int = 0
    uid: str = ""
    annotations: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    warnings: tuple[str, ...] = ()
    """What the cluster did not refuse, but warned of, when it was applied."""


class RolloutPhase(StrEnum):
    """How far a rollout is; ``failed`` is the cluster's definite word, never an error of ours."""

    PROGRESSING = "progressing"
    DONE = "done"
    FAILED = "failed"


@dataclass(frozen=True)
class PodProblem:
    """Why one container of a new pod does not run, in the cluster's words."""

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
    """One look at a rollout. ``reason`` is a sentence that may stand on a page as it is."""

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
    """One container of a pod that has not ended, and the digest that the node says it runs."""

    pod: str
    container: str
    image: str
    """The reference in the pod's spec."""
    image_id: str
    """What the node reports, verbatim; empty until it has started."""
    digest: str | None
    """``sha256:…`` out of ``image_id``; ``None`` when the node has not reported a digest."""
    ready: bool
    new: bool
    """Whether the pod is of the workload's present revision."""
    terminating: bool
    started_at: datetime | None = None
    started_as_told: bool = False
    """Whether the node started it after the pod was last told its image."""

    def runs(self, digest: str) -> bool | None:
        """Return whether it runs the image of this digest; None while nobody can tell.

        A node keeps an image once, by the digest of its configuration, and reports the first of all names
        under which it was ever pulled: that of an index, of its manifest for one platform, or of a rebuild
        with the same content (containerd: ``internal/cri/server/container_status.go``, ``repoDigests[0]``).
        So another digest there is no other image if the container was started for a reference by the digest
        that is asked for, which the node checked when it pulled it.
        """
        if not self.image_id:
            return None
        if self.digest == digest:
            return True
        if not self.image.endswith(f"@{digest}"):
            return False
        return True if self.started_as_told else None

    @property
    def runs_as(self) -> str | None:
        """The digest of the image that it runs; None while nobody can tell."""
        specified = self.image.rpartition("@")[2] if "@" in self.image else ""
        if not specified or not self.image_id:
            return self.digest
        is_as_told = self.runs(specified)
        return self.digest if is_as_told is False else specified if is_as_told else None


@dataclass(frozen=True)
class RunningDigests:
    """Every container of every pod of a workload that has not ended."""

    workload: Workload
    containers: tuple[RunningContainer, ...]

    @property
    def new(self) -> tuple[RunningContainer, ...]:
        """The containers of pods of the present revision."""
        return tuple(running for running in self.containers if running.new)

    @property
    def old(self) -> tuple[RunningContainer, ...]:
        """The containers of earlier revisions' pods that still run."""
        return tuple(running for running in self.containers if not running.new)

    def digests_of(self, container: str) -> frozenset[str | None]:
        """What this container runs as, over all pods; ``None`` stands for "not reported"."""
        return frozenset(each.digest for each in self.containers if each.container == container)


@dataclass(frozen=True)
class ClusterCheck:
    """That a cluster answers, and whether we may do there what a carry-out does."""

    version: str
    may_apply: bool | None
    """``None`` when the cluster offers no SelfSubjectAccessReview to ask by."""
    sentence: str


class Cluster(Protocol):
    """The calls. Every one is bounded in time and raises only ``ClusterError``s."""

    def check(self, namespace: str = "default") -> ClusterCheck:
        """Ask the cluster for its version and whether we may apply workloads in ``namespace``."""

    def require_namespace(self, namespace: str) -> None:
        """Raise ClusterRefused if the cluster says that there is no such namespace."""

    def create_namespace(self, namespace: str) -> None:
        """Make it; ClusterRefused if we may not."""

    def require_sight(self, namespace: str) -> None:
        """Raise ClusterRefused unless we may read what a rollout is judged by: pods, their owners, events."""

    def current(self, workload: Workload) -> WorkloadState:
        """Read a workload; ``exists`` is false when it is not there."""

    def apply(
        self,
        workload: Workload,
        images: Mapping[str, str],
        *,
        security: Mapping[str, Any] | None = None,
        annotations: Mapping[str, str] | None = None,
        template: Mapping[str, Any] | None = None,
        dry_run: bool = False,
        force: bool = False,
        restore: bool = False,
    ) -> WorkloadState:
        """Make ``images`` (container → ``repository@sha256:…``) what the workload should run.

        Declarative and repeatable: the same call again changes nothing. Only the images, our
        annotations and our labels become ours; all other fields stay with their managers. An absent
        workload is created when ``template`` is given: the workload's ``spec``, of which anything
        may be left out (``{}`` is one replica of the named containers).

        ``security`` has the security contexts that shall be ours, by container; where it says none, what we
        said before is given up.

        ``force`` takes a field from another manager. Without it that is a ``ClusterRefused``
        with ``conflicts``. ``restore`` puts back what was there before us, by tag if so it was.
        ``dry_run`` asks the cluster to check everything and change nothing.
        """

    def pod_security(self, namespace: str) -> str | None:
        """Return what the namespace asks of its pods, such as ``restricted:latest``; empty: nothing.

        None when there is no such namespace, or we may not read it.
        """

    def rollout(
        self,
        workload: Workload,
        *,
        patience: timedelta = DEFAULT_PATIENCE,
        steady: timedelta = AT_ONCE,
    ) -> RolloutStatus:
        """Look once at how the workload's present revision is doing.

        It is done when its pods have stayed ready for ``steady``, and longer than they ran before they last
        ended by themselves. Raise ``WorkloadMissing`` when it is gone.
        """

    def delete_pod(self, namespace: str, pod: StuckPod) -> None:
        """Delete exactly this pod, with its normal grace period. A pod that is already gone is no error."""

    def running_digests(self, workload: Workload) -> RunningDigests:
        """Read what the workload's pods really run, old and new ones."""

    def list_workloads(self, namespace: str) -> list[WorkloadState]:
        """Read every workload of the known kinds in a namespace, by name."""
