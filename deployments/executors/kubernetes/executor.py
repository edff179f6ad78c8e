"""Kubernetes: server-side apply, watch the rollout, compare what runs by digest."""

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
    DefiniteNo,
    Document,
    Done,
    Executor,
    NoAnswer,
    PlannedStep,
    Tested,
)
from deployments.executors.work import Work
from deployments.models import StepVerb, Target
from releases.models import ChangeKind, ChangeRequest


class KubernetesExecutor(Executor):
    """Carries out on a cluster."""

    kind = "kubernetes"
    title = "Kubernetes"
    help = "a cluster runs it, and digests are compared"
    adverb = "on a cluster"
    position = 10
    fields = (CLUSTER, NAMESPACE, SIDECARS, CHECKS)
    longest_seconds = 2 * 3600
    binds_workloads = True
    compares_digests = True
    has_dry_run = True
    is_testable = True

    def check(self, target: Target) -> None:
        """The namespace is the project's own, and there is time for what is to hold."""
        refuse_strange_namespace(target)
        minutes = sum(each.get("minutes", 0) for each in CHECKS.of(target))
        if minutes * 60 >= target.timeout_seconds:
            raise TargetRefused.of(
                "timeout_seconds",
                f"The checks hold a change for {minutes} minutes; allow an attempt more than that.",
            )

    def in_words(self, target: Target) -> str:
        return f"namespace {target.namespace} of the cluster {target.cluster}"

    def signed(self, target: Target) -> Document:
        """The place, and which workload runs what."""
        return signing.signed(target)

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return signing.in_words(signed)

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Images without a workload, models that KServe cannot load."""
        return list(dict.fromkeys(why_not(versions, target)))

    def endpoint(self, target: Target) -> str:
        return f"cluster:{target.cluster_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Ask for the cluster, the namespace, the rights and the workloads."""
        with _in_words_of_the_port():
            return testing.look_around(cluster_of(target), target.namespace, prepare=prepare)

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Do what the plan of the carry-out does."""
        with _in_words_of_the_port():
            placements = _placements(change_request, target)
            _, said = planning.try_out(
                cluster_of(target), placements, change_request, keep=lambda: None
            )
        return said

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Plan, then apply all, roll out all, let models take over the traffic, verify all.

        On the way back a model takes over at once: it served here before, and what serves now is the trouble.
        """
        plan = PlannedStep(StepVerb.PLAN, "Look at what runs and try the change without effect")
        try:
            placements = _placements(change_request, target)
        except DefiniteNo:
            return [plan]  # which will say so
        in_parts = change_request.kind != ChangeKind.ROLLBACK
        checks = [
            PlannedStep(StepVerb.VERIFY, f"Check: {title_of(each)}", "", {CHECK: each})
            for each in CHECKS.of(target)
        ]
        return [plan, *_steps_of(placements, in_parts=in_parts), *checks]

    def advance(self, work: Work) -> Done:
        """Do what is not done yet."""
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
        """Let every workload that was applied to run what it ran before."""
        if not any(step.verb == StepVerb.PUT_BACK for step in work.steps):
            return []  # nothing was applied, perhaps since the release does not fit the target at all
        with _in_words_of_the_port(work):
            return putting_back.put_back(work, cluster_of(work.target), self._placements(work))

    @staticmethod
    def _placements(work: Work) -> list[Placement]:
        return _placements(work.change_request, work.target)


def _placements(change_request: ChangeRequest, target: Target) -> list[Placement]:
    """Return what each workload shall run.

    A rollback leads to what the portal put there before, so it takes back what another manager set since.
    """
    placements = placements_of(change_request.release, target)
    if change_request.kind != ChangeKind.ROLLBACK:
        return placements
    return [each.taking_over() for each in placements]


def _steps_of(placements: Sequence[Placement], *, in_parts: bool) -> Iterator[PlannedStep]:
    for each in placements:
        what = "model" if isinstance(each, ModelPlacement) else "images"
        yield PlannedStep(StepVerb.APPLY, f"Apply the approved {what} to {each.name}", each.name)
    for each in placements:
        yield PlannedStep(StepVerb.ROLL_OUT, f"Roll out {each.name}", each.name)
    models = [each for each in placements if isinstance(each, ModelPlacement) and each.percents]
    for each in models:
        for percent in each.percents if in_parts else ():
            title = f"Send {percent} % of the requests to the new model of {each.name}"
            yield PlannedStep(StepVerb.SHIFT, title, each.name, {"percent": percent})
    for each in models:
        yield PlannedStep(StepVerb.PROMOTE, f"Let the new model serve {each.name} alone", each.name)
    for each in placements:
        title = f"Compare what {each.name} runs with what was approved"
        yield PlannedStep(StepVerb.VERIFY, title, each.name, {"artifacts": each.artifacts})


@contextmanager
def _in_words_of_the_port(work: Work | None = None) -> Iterator[None]:
    try:
        yield
    except ClusterUnavailable as silence:
        raise NoAnswer(silence.sentence) from silence
    except ClusterRefused as refusal:
        if work is not None and may_pass(work, refusal):
            raise NoAnswer(refusal.sentence) from refusal
        raise DefiniteNo(refusal.sentence) from refusal


EXECUTOR: Final = KubernetesExecutor()
