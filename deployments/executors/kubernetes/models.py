"""A model in a KServe InferenceService: planned, tried beside what serves, promoted, compared, put back."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Self

from deployments.clients.cluster import RolloutStatus, Workload
from deployments.clients.serving import (
    ANNOTATION_MODEL_DIGEST,
    Predictor,
    Serving,
    ServingCluster,
    ServingMode,
    ServingPod,
    ServingState,
)
from deployments.executors.kubernetes.pace import PATIENCE_VERIFY, patience
from deployments.executors.kubernetes.placement import Before, Marks
from deployments.executors.kubernetes.rolling_out import require_restored
from deployments.executors.port import DefiniteNo
from deployments.executors.work import Work
from deployments.models import DeploymentStep

NAME_DIGITS = 9
"""Digits of the digest in the name of a challenger: short, since it is part of a host name."""


WAYS = (
    "One that follows 0.20 can in the Standard mode with its Gateway API, and each in the Knative mode. "
    "Else take the parts out of the binding: the new model then takes over as soon as it is loaded."
)
"""What to do where KServe cannot split requests."""


@dataclass(frozen=True)
class ModelPlacement:
    """What one InferenceService shall serve."""

    workload: Workload
    storage_uri: str
    digest: str
    model_format: str
    runtime: str
    replicas: int | None
    mode: ServingMode
    percents: tuple[int, ...]
    """The challenger's parts of the traffic, one after the other; none: all at once."""
    hold: timedelta
    """How long each part is held."""
    adopt: bool
    artifacts: list[str]

    @property
    def name(self) -> str:
        """The service's name."""
        return self.workload.name

    @property
    def words(self) -> str:
        """The model as people read it."""
        return f"{self.storage_uri} ({self.digest})"

    def taking_over(self) -> Self:
        """Return the same, which also takes back what another manager has set since."""
        return replace(self, adopt=True)

    # ── planning ─────────────────────────────────────────────────────────────────────────────────

    def look(self, cluster: ServingCluster) -> Before:
        """Read what serves, and decide whether the new model is tried beside it."""
        state = cluster.serving(self.workload)
        keep = state.exists and not (state.stopped and state.is_ours)
        if not keep or state.predictor is None:
            return {"exists": False, "canary": False, "predictor": None}
        self._refuse_strange_canaries(state)
        is_beside = bool(self.percents) and self._can_take_over_from(state.predictor)
        if is_beside and not cluster.splits_traffic(self.workload):
            raise DefiniteNo(
                f"A new model of {self.workload} shall get {self.percents[-1]} % of the requests first, and "
                f"KServe cannot split them here: it has made no HTTPRoute for the service. {WAYS}"
            )
        return {"exists": True, "canary": is_beside, "predictor": state.predictor.as_json()}

    def _can_take_over_from(self, serving: Predictor) -> bool:
        """Return whether it can stand beside what serves: KServe renames no predictor of the same address."""
        is_other = self.storage_uri != serving.storage_uri
        return is_other and _challenger_name(self.digest) != serving.name

    def _refuse_strange_canaries(self, state: ServingState) -> None:
        if state.canaries:
            raise DefiniteNo(
                f"{self.workload} already has a canary that is not part of this change. Promote it or "
                "take it away, so that all requests go to one model; then ask again."
            )

    def is_tried_beside(self, before: Before) -> bool:
        """Return whether the new model gets its part of the traffic step by step."""
        return bool(before["canary"])

    # ── applying ─────────────────────────────────────────────────────────────────────────────────

    def make(
        self, cluster: ServingCluster, before: Before, marks: Marks, *, dry_run: bool = False
    ) -> Sequence[str]:
        """Apply the model: beside what serves and without traffic, or in its place."""
        cluster.serve(
            self.workload,
            self._serving(before, marks, percent=0),
            dry_run=dry_run,
            force=self.adopt,
        )
        return ()

    def shift(self, cluster: ServingCluster, before: Before, marks: Marks, percent: int) -> None:
        """Send a part of the traffic to the new model."""
        serving = self._serving(before, marks, percent=percent)
        cluster.serve(self.workload, serving, force=self.adopt)

    def promote(self, cluster: ServingCluster, before: Before, marks: Marks) -> None:
        """Make the new model the only one."""
        promoted = Serving(self.wanted(before, marks), self.mode)
        cluster.serve(self.workload, promoted, force=self.adopt)

    def wanted(self, before: Before, marks: Marks) -> Predictor:
        """Return the predictor of the new model.

        In place it keeps the name, so that its Deployment rolls; beside it needs one of its own.
        """
        if before["canary"] and self.mode is ServingMode.STANDARD:
            return self._predictor(marks, name=_challenger_name(self.digest))
        name = before["predictor"]["name"] if before["exists"] else ""
        return self._predictor(marks, name=name)

    def _serving(self, before: Before, marks: Marks, *, percent: int) -> Serving:
        wanted = self.wanted(before, marks)
        if not before["canary"]:
            return Serving(wanted, self.mode)
        return Serving(Predictor(**before["predictor"]), self.mode, wanted, percent)

    def _predictor(self, marks: Marks, *, name: str) -> Predictor:
        return Predictor(
            storage_uri=self.storage_uri,
            model_format=self.model_format,
            runtime=self.runtime,
            replicas=self.replicas,
            name=name,
            annotations={**marks, ANNOTATION_MODEL_DIGEST: self.digest},
        )

    # ── watching ─────────────────────────────────────────────────────────────────────────────────

    def status(self, cluster: ServingCluster, before: Before, marks: Marks) -> RolloutStatus:
        """Read whether the model is loaded."""
        return cluster.serving_rollout(
            self.workload, self.wanted(before, marks), beside=before["canary"], patience=patience()
        )

    def promotion_status(
        self, cluster: ServingCluster, before: Before, marks: Marks
    ) -> RolloutStatus:
        """Read whether the model serves alone."""
        return cluster.serving_rollout(
            self.workload, self.wanted(before, marks), patience=patience()
        )

    def gets(self, cluster: ServingCluster, before: Before, marks: Marks) -> int | None:
        """Return the new model's part of the traffic, as the cluster says."""
        return cluster.traffic(self.workload, self.wanted(before, marks))

    # ── comparing ────────────────────────────────────────────────────────────────────────────────

    def compare(self, work: Work, cluster: ServingCluster, step: DeploymentStep) -> int:
        """Hold the model that each serving pod was told to load against the approved one."""
        served = cluster.served(self.workload)
        staying = [each for each in served.pods if not each.terminating]
        right = [each for each in staying if self._is_approved(each)]
        others = [each for each in staying if each not in right]
        if right and not others and not served.elsewhere:
            return len(right)
        if work.time_since(step, "waiting_since").total_seconds() <= PATIENCE_VERIFY:
            pods = ", ".join(sorted(each.pod for each in others)) or "a pod that serves"
            work.suspend(step, f"Waiting for {served.elsewhere[0] if served.elsewhere else pods}.")
        raise self._no(others, served.elsewhere)

    def _is_approved(self, pod: ServingPod) -> bool:
        return (pod.storage_uri, pod.digest) == (self.storage_uri, self.digest)

    def _no(self, others: list[ServingPod], elsewhere: tuple[str, ...]) -> DefiniteNo:
        if others:
            pod = others[0]
            return DefiniteNo(
                f"The pod {pod.pod} serves {pod.storage_uri or 'no model that KServe names'} "
                f"({pod.digest or 'without a digest of ours'}), but {self.words} was approved."
            )
        if elsewhere:
            return DefiniteNo(f"Not all requests go to the approved model: {elsewhere[0]}.")
        return DefiniteNo(
            f"No pod of {self.workload} runs, so nothing can be compared with what was approved. Give "
            "it at least one replica."
        )

    # ── putting back ─────────────────────────────────────────────────────────────────────────────

    def restore(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, before: Before
    ) -> tuple[str, str]:
        """Let the model that served before serve again; a service made for this is stopped."""
        state = cluster.serving(self.workload)
        mode = state.mode if state.exists else self.mode
        if not before["exists"]:
            if not state.exists:
                return "no model, as before", "It was never made."
            never = Serving(self._predictor({}, name=""), mode, stopped=True)
            work.confirm()
            cluster.serve(self.workload, never, force=self.adopt)
            return "no model, as before", "It is stopped."
        former = Predictor(**before["predictor"])
        if "serving" not in step.record:
            # Later turns see the rollback's own changes, so they decide from this starting state.
            serving = state.predictor or former
            work.remember(step, serving=serving.as_json(), canaries=state.canaries)
        serving, back = Predictor(**step.record["serving"]), former
        # If the former model never gave up its place, applying it again is enough.
        if mode is ServingMode.KNATIVE or serving.name != former.name:
            back = former if mode is ServingMode.KNATIVE else _renamed(former, serving)
            is_loaded = serving.is_same_model_as(back) and not step.record["canaries"]
            if not is_loaded and "restored_at" not in step.record:
                # First without traffic, and only then in the place of what serves now.
                self._settle(work, cluster, step, Serving(serving, mode, back, percent=0))
        return former.storage_uri, self._settle(work, cluster, step, Serving(back, mode))

    def _settle(
        self, work: Work, cluster: ServingCluster, step: DeploymentStep, serving: Serving
    ) -> str:
        """Apply it once, and suspend the deployment until its model is loaded.

        Raises:
            ClusterRefused: the model does not load, or not in time.
        """
        wanted, beside = serving.challenger or serving.predictor, serving.challenger is not None
        waited = work.change_once(
            step,
            "preloaded_at" if beside else "restored_at",
            lambda: cluster.serve(self.workload, serving, force=self.adopt),
        )
        status = cluster.serving_rollout(self.workload, wanted, beside=beside)
        return require_restored(work, step, status, waited)


def _challenger_name(digest: str) -> str:
    return f"m{digest.removeprefix('sha256:')[:NAME_DIGITS]}"


def _renamed(former: Predictor, serving: Predictor) -> Predictor:
    """Give the former model a name under which it can stand beside what serves now."""
    name = _challenger_name(former.digest) if former.digest else "former"
    return replace(former, name=name if name != serving.name else f"{name}x")
