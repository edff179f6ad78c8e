"""Client operations for KServe InferenceServices and their child resources."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

from deployments.clients import cluster_objects, inference, loading, rollouts
from deployments.clients.api_server import ApiServer
from deployments.clients.cluster import DEFAULT_PATIENCE, RolloutStatus, Workload, WorkloadMissing
from deployments.clients.serving import (
    ANNOTATION_MODEL_DIGEST,
    Predictor,
    Served,
    Serving,
    ServingMode,
    ServingPod,
    ServingState,
)

Object = dict[str, Any]


class ModelCalls(ApiServer):
    """Implements the model operations of :class:`deployments.clients.serving.ServingCluster`."""

    def serving(self, workload: Workload) -> ServingState:
        try:
            return inference.state_of(workload, self._live(workload))
        except WorkloadMissing:
            return ServingState(workload, exists=False)

    def serve(
        self, workload: Workload, serving: Serving, *, dry_run: bool = False, force: bool = False
    ) -> ServingState:
        body = inference.to_apply(workload, serving)
        applied, _ = self._apply(workload, body, dry_run=dry_run, force=force)
        return inference.state_of(workload, applied)

    def serving_rollout(
        self,
        workload: Workload,
        predictor: Predictor,
        *,
        beside: bool = False,
        patience: timedelta = DEFAULT_PATIENCE,
    ) -> RolloutStatus:
        live = self._live(workload)
        child = self._child(live, workload, predictor)
        problems = rollouts.problems_of(self._pods(child, workload)[1]) if child else ()
        at = self._now
        is_updated = child is not None and loading.carries(child, predictor)
        controller_errors = () if is_updated else self._refusals(live, workload)
        return loading.judge(
            loading.Look(live, child, predictor, beside, problems, at, patience, controller_errors)
        )

    def splits_traffic(self, workload: Workload) -> bool:
        is_standard = inference.mode_of(self._live(workload)) is ServingMode.STANDARD
        return not is_standard or self._route(workload) is not None

    def traffic(self, workload: Workload, challenger: Predictor) -> int | None:
        live = self._live(workload)
        if inference.mode_of(live) is ServingMode.KNATIVE:
            return inference.part_of_revision(live)
        route = self._route(workload)
        if route is None:
            return 0
        return inference.part_of_service(route, inference.child_name(workload.name, challenger))

    def served(self, workload: Workload) -> Served:
        live = self._live(workload)
        pods = [
            pod for child in self._children(workload) for pod in self._serving_pods(child, workload)
        ]
        return Served(workload, tuple(pods), inference.elsewhere(live))

    def _route(self, workload: Workload) -> Object | None:
        """Return the service's HTTPRoute, or None if KServe uses an Ingress."""
        resource_path = f"namespaces/{workload.namespace}/httproutes/{workload.name}"
        path = f"/apis/gateway.networking.k8s.io/v1/{resource_path}"
        try:
            return self._ask("GET", path, about=f"the HTTPRoute of {workload}")
        except WorkloadMissing:
            return None

    def _refusals(self, live: Object, workload: Workload) -> tuple[str, ...]:
        selector = f"type=Warning,involvedObject.uid={live['metadata']['uid']}"
        path = f"/api/v1/namespaces/{workload.namespace}/events"
        events = self._list(path, [("fieldSelector", selector)])
        return loading.refusals_of(events, loading.applied_at(live))

    def _serving_pods(self, child: Object, workload: Workload) -> Iterator[ServingPod]:
        all_pods, new = self._pods(child, workload)
        current_uids = {pod["metadata"]["uid"] for pod in new}
        for pod in all_pods:
            if (pod.get("status") or {}).get("phase") in {"Succeeded", "Failed"}:
                continue
            annotations = inference.annotations_of(pod)
            yield ServingPod(
                pod=pod["metadata"]["name"],
                storage_uri=annotations.get(inference.SOURCE, ""),
                digest=annotations.get(ANNOTATION_MODEL_DIGEST, ""),
                ready=cluster_objects.condition(pod, "Ready").get("status") == "True",
                new=pod["metadata"]["uid"] in current_uids,
                terminating="deletionTimestamp" in pod["metadata"],
            )

    def _children(self, workload: Workload) -> list[Object]:
        """List the Deployments of every predictor, canary and revision of a service."""
        path = f"/apis/apps/v1/namespaces/{workload.namespace}/deployments"
        selector = [("labelSelector", f"{inference.OF_SERVICE}={workload.name}")]
        return list(self._list(path, selector))

    def _child(self, live: Object, workload: Workload, predictor: Predictor) -> Object | None:
        """Return a predictor's Deployment, or None until KServe has created it."""
        children = self._children(workload)
        if inference.mode_of(live) is ServingMode.KNATIVE:
            revision = inference.latest_revision(live)
            matching = (
                deployment
                for deployment in children
                if deployment["metadata"]["labels"].get(inference.OF_REVISION) == revision
            )
        else:
            name = inference.child_name(workload.name, predictor)
            matching = (
                deployment for deployment in children if deployment["metadata"]["name"] == name
            )
        return next(matching, None)
