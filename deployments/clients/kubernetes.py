"""The cluster client, implemented with the official Kubernetes client.

``connect`` caches one :class:`KubernetesCluster` per cluster and process.
"""

import threading
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from functools import cache
from typing import Any

from deployments.clients import autoscaling, cluster_objects, manifests, rollouts
from deployments.clients.client_factory import open_client
from deployments.clients.cluster import (
    DEFAULT_GRACE_PERIOD,
    LISTED_WORKLOAD_KINDS,
    NO_STABILITY_PERIOD,
    ClusterAccessDenied,
    ClusterCheck,
    ClusterRejected,
    RolloutStatus,
    RunningDigests,
    StuckPod,
    Workload,
    WorkloadKind,
    WorkloadMissing,
    WorkloadState,
)
from deployments.clients.connection import ClusterConnection
from deployments.clients.container_settings import Variables
from deployments.clients.kserve import KServeClient
from deployments.clients.serving import ServingCluster
from deployments.clients.watch_client import WatchClient
from deployments.clients.workload_kinds import (
    REFERENCED_GENERATION,
    WORKLOAD_BEHAVIORS,
    get_update_strategy_warnings,
    with_stuck_pods,
)

KubernetesObject = dict[str, Any]
_connect_lock = threading.Lock()


def connect(connection: ClusterConnection) -> ServingCluster:
    """Return this process's client for a cluster. Raises the errors of ``open_client``."""
    with _connect_lock:
        return _connect(connection, connection.changed_at())


@cache
def _connect(connection: ClusterConnection, changed_at: int) -> KubernetesCluster:  # noqa: ARG001 -- a new kubeconfig is a new client
    return KubernetesCluster(open_client(connection), read_seconds=connection.read_seconds)


class KubernetesCluster(KServeClient, WatchClient):
    """Implements :class:`deployments.clients.serving.ServingCluster` against an API server."""

    def check(self, namespace: str = "default") -> ClusterCheck:
        version = self._request("GET", "/version", about="the version endpoint").get(
            "gitVersion", "unknown"
        )
        may_apply = self._may_apply(namespace)
        if may_apply is False:
            sentence = (
                f"Connected to Kubernetes {version}, but Gatehouse is not allowed to apply "
                "Deployments."
            )
        else:
            sentence = f"Connected to Kubernetes {version}."
        return ClusterCheck(version, may_apply, sentence)

    def _may_apply(self, namespace: str) -> bool | None:
        attributes = {"verb": "patch", "group": "apps", "resource": "deployments"}
        body = {
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": {**attributes, "namespace": namespace}},
        }
        path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
        try:
            review = self._request("POST", path, body=body, about="an access review")
        except ClusterRejected:
            return None
        return bool((review.get("status") or {}).get("allowed"))

    def require_namespace(self, namespace: str) -> None:
        path, about = f"/api/v1/namespaces/{namespace}", f"namespace {namespace}"
        with suppress(ClusterAccessDenied):  # permission to read namespaces is optional
            self._request("GET", path, about=about)

    def create_namespace(self, namespace: str) -> None:
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
        self._request(
            "POST", "/api/v1/namespaces", body=body, about=f"the new namespace {namespace}"
        )

    def require_read_access(self, namespace: str) -> None:
        for prefix, resource in (
            ("/api/v1", "pods"),
            ("/apis/apps/v1", "replicasets"),
            ("/api/v1", "events"),
        ):
            path = f"{prefix}/namespaces/{namespace}/{resource}"
            self._request(
                "GET", path, query=[("limit", "1")], about=f"the {resource} of {namespace}"
            )

    def current(self, workload: Workload) -> WorkloadState:
        try:
            live = self._get_object(workload)
        except WorkloadMissing:
            return WorkloadState(workload, exists=False)
        source, template = self._get_template_source(workload, live)
        own = cluster_objects.parse_workload_state(workload, live)
        specified = cluster_objects.parse_workload_state(source, template)
        is_stopped = own.replicas == 0
        return replace(
            own,
            images=specified.images,
            settings=specified.settings,
            config_maps=specified.config_maps,
            annotations=specified.annotations,
            security=manifests.get_restorable_security_contexts(source.kind, template),
            is_idle=workload.kind is WorkloadKind.CRON_JOB
            or (is_stopped and self._scales_to_zero(workload)),
            rollout=self._find_referencing_rollout(workload) if is_stopped else "",
        )

    def _get_template_source(
        self, workload: Workload, live: KubernetesObject
    ) -> tuple[Workload, KubernetesObject]:
        """Return the workload that holds the pod template: itself, or a Rollout's ``workloadRef``."""
        reference = live["spec"].get("workloadRef")
        if not reference:
            return workload, live
        name = cluster_objects.get_referenced_deployment(live)
        if not name:
            raise ClusterRejected(
                f"The workloadRef of {workload} is a {reference.get('kind')}. Reference a "
                "Deployment, or move the pod template into the Rollout."
            )
        source = Workload(workload.namespace, name)
        try:
            return source, self._get_object(source)
        except WorkloadMissing as error:
            raise ClusterRejected(
                f"{workload} references {source}, which does not exist. Create it, or correct "
                "the workloadRef."
            ) from error

    def _get_resolved(self, workload: Workload) -> KubernetesObject:
        """Read a workload, with the selector and generation of its ``workloadRef`` if it has one."""
        live = self._get_object(workload)
        source, template = self._get_template_source(workload, live)
        if source != workload:
            live["spec"]["selector"] = live["spec"].get("selector") or template["spec"]["selector"]
            live[REFERENCED_GENERATION] = template["metadata"]["generation"]
        return live

    def _scales_to_zero(self, workload: Workload) -> bool:
        autoscalers = self._list_optional(autoscaling.get_autoscalers_path(workload.namespace))
        targets = map(autoscaling.get_scale_to_zero_target, autoscalers)
        return (workload.kind.value, workload.name) in targets

    def _find_referencing_rollout(self, workload: Workload) -> str:
        if workload.kind is not WorkloadKind.DEPLOYMENT:
            return ""
        path = manifests.get_collection_path(WorkloadKind.ROLLOUT, workload.namespace)
        for live in self._list_optional(path):
            if cluster_objects.get_referenced_deployment(live) == workload.name:
                return str(live["metadata"]["name"])
        return ""

    def _list_optional(self, path: str) -> list[KubernetesObject]:
        """List a kind that the cluster may not serve, or the Role may not include."""
        try:
            return list(self._list(path))
        except WorkloadMissing, ClusterAccessDenied:
            return []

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
        variables = variables or {}
        if not restore and (images or not variables):
            manifests.check_images(workload, images)
        try:
            found = self._get_object(workload)
        except WorkloadMissing:
            live = None
        else:
            workload, live = self._get_template_source(workload, found)
        body = manifests.build_manifest(workload, live, images, template)
        keep = (
            not restore
            and live is not None
            and manifests.has_atomic_containers(workload.kind, live)
        )
        manifests.set_security_contexts(body, images, security or {}, keep=keep)
        manifests.set_annotations(body, annotations)
        manifests.set_variables(workload, body, live or body, variables)
        try:
            applied, warnings = self._apply(workload, body, dry_run=dry_run, force=force)
        except ClusterRejected as error:
            if not manifests.are_only_variables(error.conflicts, variables):
                raise
            applied, warnings = self._apply(workload, body, dry_run=dry_run, force=True)
        warnings += get_update_strategy_warnings(applied)
        return replace(cluster_objects.parse_workload_state(workload, applied), warnings=warnings)

    def pod_security(self, namespace: str) -> str | None:
        try:
            live = self._request(
                "GET", f"/api/v1/namespaces/{namespace}", about=f"namespace {namespace}"
            )
        except ClusterRejected:
            return None
        return cluster_objects.get_pod_security_level(live)

    def rollout(
        self,
        workload: Workload,
        *,
        patience: timedelta = DEFAULT_GRACE_PERIOD,
        steady: timedelta = NO_STABILITY_PERIOD,
    ) -> RolloutStatus:
        live = self._get_resolved(workload)
        status = WORKLOAD_BEHAVIORS[workload.kind].status(live)
        if status.done and not (steady and WORKLOAD_BEHAVIORS[workload.kind].runs_always):
            return status
        pods, new = self._list_pods(live, workload)
        if status.done:
            return rollouts.require_stable_pods(
                status, new, steady=steady, patience=patience, at=self._now
            )
        if workload.kind is WorkloadKind.STATEFUL_SET:
            status = with_stuck_pods(status, live, pods)
        problems = rollouts.get_pod_problems(new)
        evaluated = rollouts.evaluate_pod_problems(
            status, live, problems, at=self._now, patience=patience
        )
        if not problems and not evaluated.failed:
            return evaluated
        return RolloutStatus(**{**vars(evaluated), "warnings": self._warnings(workload, live, new)})

    def delete_pod(self, namespace: str, pod: StuckPod) -> None:
        # The replacement has the same name. The precondition protects it: the server then returns 409.
        body = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": pod.uid}}
        path = f"/api/v1/namespaces/{namespace}/pods/{pod.name}"
        with suppress(WorkloadMissing):
            self._request("DELETE", path, body=body, about=f"pod {pod.name}")

    def running_digests(self, workload: Workload) -> RunningDigests:
        all_pods, new = self._list_pods(self._get_resolved(workload), workload)
        return cluster_objects.parse_running_digests(workload, all_pods, new)

    def list_workloads(self, namespace: str) -> list[WorkloadState]:
        states = [
            cluster_objects.parse_workload_state(
                Workload(namespace, live["metadata"]["name"], kind), live
            )
            for kind in LISTED_WORKLOAD_KINDS
            for live in self._list(manifests.get_collection_path(kind, namespace))
        ]
        return sorted(states, key=lambda state: state.workload)

    def _warnings(
        self, workload: Workload, live: KubernetesObject, pods: list[KubernetesObject]
    ) -> tuple[str, ...]:
        path = f"/api/v1/namespaces/{workload.namespace}/events"
        events = self._list(path, [("fieldSelector", "type=Warning")])
        return rollouts.get_warning_events(events, [live, *pods])
