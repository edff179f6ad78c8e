"""Client operations for KServe InferenceServices and their child resources."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

from deployments.clients import cluster_objects, inference, model_rollouts, rollouts
from deployments.clients.api_server import KubernetesApiClient
from deployments.clients.cluster import (
    DEFAULT_GRACE_PERIOD,
    RolloutStatus,
    Workload,
    WorkloadMissing,
)
from deployments.clients.serving import (
    ANNOTATION_MODEL_DIGEST,
    Predictor,
    ServingBackends,
    ServingMode,
    ServingPod,
    ServingSpec,
    ServingState,
)

KubernetesObject = dict[str, Any]


class KServeClient(KubernetesApiClient):
    """Implements the model operations of :class:`deployments.clients.serving.ServingCluster`."""

    def serving(self, workload: Workload) -> ServingState:
        try:
            return inference.parse_serving_state(workload, self._get_object(workload))
        except WorkloadMissing:
            return ServingState(workload, exists=False)

    def serve(
        self,
        workload: Workload,
        serving: ServingSpec,
        *,
        dry_run: bool = False,
        force: bool = False,
    ) -> ServingState:
        body = inference.build_manifest(workload, serving)
        applied, _ = self._apply(workload, body, dry_run=dry_run, force=force)
        return inference.parse_serving_state(workload, applied)

    def serving_rollout(
        self,
        workload: Workload,
        predictor: Predictor,
        *,
        beside: bool = False,
        patience: timedelta = DEFAULT_GRACE_PERIOD,
    ) -> RolloutStatus:
        live = self._get_object(workload)
        child = self._find_deployment(live, workload, predictor)
        problems = rollouts.get_pod_problems(self._list_pods(child, workload)[1]) if child else ()
        at = self._now
        is_updated = child is not None and model_rollouts.has_predictor_template(child, predictor)
        controller_errors = () if is_updated else self._get_controller_errors(live, workload)
        return model_rollouts.evaluate_model_rollout(
            model_rollouts.ModelRolloutSnapshot(
                live, child, predictor, beside, problems, at, patience, controller_errors
            )
        )

    def splits_traffic(self, workload: Workload) -> bool:
        is_standard = inference.get_serving_mode(self._get_object(workload)) is ServingMode.STANDARD
        return not is_standard or self._get_route(workload) is not None

    def traffic(self, workload: Workload, challenger: Predictor) -> int | None:
        live = self._get_object(workload)
        if inference.get_serving_mode(live) is ServingMode.KNATIVE:
            return inference.get_revision_traffic(live)
        route = self._get_route(workload)
        if route is None:
            return 0
        return inference.get_route_traffic(
            route, inference.get_deployment_name(workload.name, challenger)
        )

    def get_backends(self, workload: Workload) -> ServingBackends:
        live = self._get_object(workload)
        pods = [
            pod
            for child in self._list_deployments(workload)
            for pod in self._serving_pods(child, workload)
        ]
        return ServingBackends(workload, tuple(pods), inference.describe_other_traffic(live))

    def _get_route(self, workload: Workload) -> KubernetesObject | None:
        """Return the service's HTTPRoute, or None if KServe uses an Ingress."""
        resource_path = f"namespaces/{workload.namespace}/httproutes/{workload.name}"
        path = f"/apis/gateway.networking.k8s.io/v1/{resource_path}"
        try:
            return self._request("GET", path, about=f"the HTTPRoute of {workload}")
        except WorkloadMissing:
            return None

    def _get_controller_errors(self, live: KubernetesObject, workload: Workload) -> tuple[str, ...]:
        selector = f"type=Warning,involvedObject.uid={live['metadata']['uid']}"
        path = f"/api/v1/namespaces/{workload.namespace}/events"
        events = self._list(path, [("fieldSelector", selector)])
        return model_rollouts.get_controller_errors(
            events, model_rollouts.get_last_apply_time(live)
        )

    def _serving_pods(self, child: KubernetesObject, workload: Workload) -> Iterator[ServingPod]:
        all_pods, new = self._list_pods(child, workload)
        current_uids = {pod["metadata"]["uid"] for pod in new}
        for pod in all_pods:
            if (pod.get("status") or {}).get("phase") in {"Succeeded", "Failed"}:
                continue
            annotations = inference.get_annotations(pod)
            yield ServingPod(
                pod=pod["metadata"]["name"],
                storage_uri=annotations.get(inference.SOURCE_URI_ANNOTATION, ""),
                digest=annotations.get(ANNOTATION_MODEL_DIGEST, ""),
                ready=cluster_objects.get_condition(pod, "Ready").get("status") == "True",
                new=pod["metadata"]["uid"] in current_uids,
                terminating="deletionTimestamp" in pod["metadata"],
            )

    def _list_deployments(self, workload: Workload) -> list[KubernetesObject]:
        """List the Deployments of every predictor, canary and revision of a service."""
        path = f"/apis/apps/v1/namespaces/{workload.namespace}/deployments"
        selector = [("labelSelector", f"{inference.SERVICE_LABEL}={workload.name}")]
        return list(self._list(path, selector))

    def _find_deployment(
        self, live: KubernetesObject, workload: Workload, predictor: Predictor
    ) -> KubernetesObject | None:
        """Return a predictor's Deployment, or None until KServe has created it."""
        children = self._list_deployments(workload)
        if inference.get_serving_mode(live) is ServingMode.KNATIVE:
            revision = inference.get_latest_revision(live)
            matching = (
                deployment
                for deployment in children
                if deployment["metadata"]["labels"].get(inference.REVISION_LABEL) == revision
            )
        else:
            name = inference.get_deployment_name(workload.name, predictor)
            matching = (
                deployment for deployment in children if deployment["metadata"]["name"] == name
            )
        return next(matching, None)
