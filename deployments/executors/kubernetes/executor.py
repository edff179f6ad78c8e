"""The executor for Kubernetes targets."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final

from catalog.models import ArtifactVersion
from deployments.checks.kind import CHECK
from deployments.checks.registry import title_of
from deployments.clients.cluster import ClusterRefused, ClusterUnavailable
from deployments.errors import TargetRefused
from deployments.executors.kubernetes import (
    applying,
    checking,
    planning,
    putting_back,
    rolling_out,
    shifting,
    signing,
    testing,
    verifying,
)
from deployments.executors.kubernetes.clusters import cluster_of
from deployments.executors.kubernetes.models import ModelPlacement
from deployments.executors.kubernetes.pace import may_pass
from deployments.executors.kubernetes.place import (
    CHECKS,
    CLUSTER,
    NAMESPACE,
    SIDECARS,
    refuse_strange_namespace,
)
from deployments.executors.kubernetes.placement import Placement
from deployments.executors.kubernetes.placements import placements_of, why_not
from deployments.executors.port import (
    Document,
    Done,
    Executor,
    PermanentError,
    PlannedStep,
    Tested,
    TransientError,
)
from deployments.executors.work import Work
from deployments.models import StepVerb, Target
from releases.models import ChangeKind, ChangeRequest


class KubernetesExecutor(Executor):
    """Deploys with server-side apply, waits for the rollout and compares digests."""

    kind = "kubernetes"
    title = "Kubernetes"
    help = "deploys to a cluster and compares digests"
    adverb = "on a cluster"
    position = 10
    fields = (CLUSTER, NAMESPACE, SIDECARS, CHECKS)
    longest_seconds = 2 * 3600
    binds_workloads = True
    compares_digests = True
    has_dry_run = True
    is_testable = True

    def check(self, target: Target) -> None:
        """Require a namespace that the project may use, and a timeout longer than the checks."""
        refuse_strange_namespace(target)
        minutes = sum(check.get("minutes", 0) for check in CHECKS.of(target))
        if minutes * 60 >= target.timeout_seconds:
            raise TargetRefused.of(
                "timeout_seconds",
                f"The post-deploy checks take {minutes} minutes. Set a longer timeout.",
            )

    def in_words(self, target: Target) -> str:
        return f"namespace {target.namespace} in cluster {target.cluster}"

    def signed(self, target: Target) -> Document:
        """Return the cluster, namespace and bindings."""
        return signing.signed(target)

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return signing.in_words(signed)

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Report unbound images, and models that KServe cannot load."""
        return list(dict.fromkeys(why_not(versions, target)))

    def endpoint(self, target: Target) -> str:
        return f"cluster:{target.cluster_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Check the cluster, namespace and permissions, and list the workloads."""
        with _in_words_of_the_port():
            return testing.look_around(cluster_of(target), target.namespace, prepare=prepare)

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Run the same validation as a deployment's plan step."""
        with _in_words_of_the_port():
            placements = _placements(change_request, target)
            _, message = planning.try_out(
                cluster_of(target), placements, change_request, keep=lambda: None
            )
        return message

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Return the steps: plan, apply, roll out, shift traffic, verify, and run checks.

        A rollback skips gradual traffic shifting, because its model has served here before and the
        current one is faulty.
        """
        plan = PlannedStep(StepVerb.PLAN, "Read the live state and dry-run the change")
        try:
            placements = _placements(change_request, target)
        except PermanentError:
            return [plan]  # the plan step reports the error
        is_gradual = change_request.kind != ChangeKind.ROLLBACK
        checks = [
            PlannedStep(StepVerb.VERIFY, f"Check: {title_of(check)}", "", {CHECK: check})
            for check in CHECKS.of(target)
        ]
        return [plan, *_steps_of(placements, in_parts=is_gradual), *checks]

    def advance(self, work: Work) -> Done:
        """Run the remaining steps."""
        with _in_words_of_the_port(work):
            planning.begin(work)
            placements = self._placements(work)
            cluster = cluster_of(work.target)
            planning.plan(work, cluster, placements)
            applying.apply(work, cluster, placements)
            rolling_out.roll_out(work, cluster, placements)
            shifting.shift(work, cluster, placements)
            work.everything_is_rolled_out()
            verifying.verify(work, cluster, placements)
            checking.check(work)
        return Done(verifying.summary(placements))

    def put_back(self, work: Work) -> list[str]:
        """Restore the previous version of every changed workload."""
        if not any(step.verb == StepVerb.PUT_BACK for step in work.steps):
            return []  # nothing was applied, and the release may not even match the bindings
        with _in_words_of_the_port(work):
            return putting_back.put_back(work, cluster_of(work.target), self._placements(work))

    @staticmethod
    def _placements(work: Work) -> list[Placement]:
        return _placements(work.change_request, work.target)


def _placements(change_request: ChangeRequest, target: Target) -> list[Placement]:
    """Return the desired state of each workload.

    A rollback restores a version that Gatehouse deployed, so it overrides later changes by other
    field managers.
    """
    placements = placements_of(change_request.release, target)
    if change_request.kind != ChangeKind.ROLLBACK:
        return placements
    return [placement.taking_over() for placement in placements]


def _steps_of(placements: Sequence[Placement], *, in_parts: bool) -> Iterator[PlannedStep]:
    for placement in placements:
        content = "model" if isinstance(placement, ModelPlacement) else "images"
        yield PlannedStep(
            StepVerb.APPLY, f"Apply the approved {content} to {placement.name}", placement.name
        )
    for placement in placements:
        yield PlannedStep(StepVerb.ROLL_OUT, f"Roll out {placement.name}", placement.name)
    models = [
        placement
        for placement in placements
        if isinstance(placement, ModelPlacement) and placement.percents
    ]
    for placement in models:
        for percent in placement.percents if in_parts else ():
            title = f"Route {percent}% of the traffic to the new model of {placement.name}"
            yield PlannedStep(StepVerb.SHIFT, title, placement.name, {"percent": percent})
    for placement in models:
        yield PlannedStep(
            StepVerb.PROMOTE,
            f"Route all traffic to the new model of {placement.name}",
            placement.name,
        )
    for placement in placements:
        title = f"Compare {placement.name} with the approved version"
        yield PlannedStep(
            StepVerb.VERIFY, title, placement.name, {"artifacts": placement.artifacts}
        )


@contextmanager
def _in_words_of_the_port(work: Work | None = None) -> Iterator[None]:
    try:
        yield
    except ClusterUnavailable as error:
        raise TransientError(error.sentence) from error
    except ClusterRefused as rejected:
        if work is not None and may_pass(work, rejected):
            raise TransientError(rejected.sentence) from rejected
        raise PermanentError(rejected.sentence) from rejected


EXECUTOR: Final = KubernetesExecutor()
