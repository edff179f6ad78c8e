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

from deployments.clients import cluster_objects, manifests, rollouts
from deployments.clients.cluster import (
    AT_ONCE,
    DEFAULT_PATIENCE,
    OF_CONTAINERS,
    ClusterCheck,
    ClusterRefused,
    NotAllowed,
    RolloutStatus,
    RunningDigests,
    StuckPod,
    Workload,
    WorkloadKind,
    WorkloadMissing,
    WorkloadState,
)
from deployments.clients.connection import ClusterConnection, open_client
from deployments.clients.kinds import KINDS, with_stuck_pods
from deployments.clients.kserve import ModelCalls
from deployments.clients.serving import ServingCluster
from deployments.clients.watching import WatchCalls

Object = dict[str, Any]
_opening = threading.Lock()


def connect(connection: ClusterConnection) -> ServingCluster:
    """Return this process's client for a cluster. Raise ClusterRejected for invalid credentials."""
    with _opening:
        return _connect(connection, connection.changed_at())


@cache
def _connect(connection: ClusterConnection, changed_at: int) -> "KubernetesCluster":  # noqa: ARG001 -- a new kubeconfig is a new client
    return KubernetesCluster(open_client(connection), read_seconds=connection.read_seconds)


class KubernetesCluster(ModelCalls, WatchCalls):
    """Implements :class:`deployments.clients.serving.ServingCluster` against an API server."""

    def check(self, namespace: str = "default") -> ClusterCheck:
        version = self._ask("GET", "/version", about="the version endpoint").get(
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
            review = self._ask("POST", path, body=body, about="an access review")
        except ClusterRefused:
            return None
        return bool((review.get("status") or {}).get("allowed"))

    def require_namespace(self, namespace: str) -> None:
        path, about = f"/api/v1/namespaces/{namespace}", f"namespace {namespace}"
        with suppress(NotAllowed):  # permission to read namespaces is optional
            self._ask("GET", path, about=about)

    def create_namespace(self, namespace: str) -> None:
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
        self._ask("POST", "/api/v1/namespaces", body=body, about=f"the new namespace {namespace}")

    def require_sight(self, namespace: str) -> None:
        for prefix, resource in (
            ("/api/v1", "pods"),
            ("/apis/apps/v1", "replicasets"),
            ("/api/v1", "events"),
        ):
            path = f"{prefix}/namespaces/{namespace}/{resource}"
            self._ask("GET", path, query=[("limit", "1")], about=f"the {resource} of {namespace}")

    def current(self, workload: Workload) -> WorkloadState:
        try:
            live = self._live(workload)
        except WorkloadMissing:
            return WorkloadState(workload, exists=False)
        return replace(
            cluster_objects.state_of(workload, live),
            security=manifests.security_before(workload.kind, live),
        )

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
        if not restore:
            manifests.check_images(workload, images)
        try:
            live = self._live(workload)
        except WorkloadMissing:
            live = None
        body = manifests.to_apply(workload, live, images, template)
        keep = not restore and live is not None and manifests.is_one_value(workload.kind, live)
        manifests.secure(body, images, security or {}, keep=keep)
        manifests.mark(body, annotations)
        applied, warnings = self._apply(workload, body, dry_run=dry_run, force=force)
        return replace(cluster_objects.state_of(workload, applied), warnings=warnings)

    def pod_security(self, namespace: str) -> str | None:
        try:
            live = self._ask(
                "GET", f"/api/v1/namespaces/{namespace}", about=f"namespace {namespace}"
            )
        except ClusterRefused:
            return None
        return cluster_objects.enforced_on_pods(live)

    def rollout(
        self,
        workload: Workload,
        *,
        patience: timedelta = DEFAULT_PATIENCE,
        steady: timedelta = AT_ONCE,
    ) -> RolloutStatus:
        live = self._live(workload)
        status = KINDS[workload.kind].status(live)
        if status.done and not (steady and KINDS[workload.kind].runs_always):
            return status
        pods, new = self._pods(live, workload)
        if status.done:
            return rollouts.if_steady(status, new, steady=steady, patience=patience, at=self._now)
        if workload.kind is WorkloadKind.STATEFUL_SET:
            status = with_stuck_pods(status, live, pods)
        problems = rollouts.problems_of(new)
        evaluated = rollouts.with_reasons(status, live, problems, at=self._now, patience=patience)
        if not problems and not evaluated.failed:
            return evaluated
        return RolloutStatus(**{**vars(evaluated), "warnings": self._warnings(workload, live, new)})

    def delete_pod(self, namespace: str, pod: StuckPod) -> None:
        # The replacement has the same name. The precondition protects it: the server then returns 409.
        body = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": pod.uid}}
        path = f"/api/v1/namespaces/{namespace}/pods/{pod.name}"
        with suppress(WorkloadMissing):
            self._ask("DELETE", path, body=body, about=f"pod {pod.name}")

    def running_digests(self, workload: Workload) -> RunningDigests:
        all_pods, new = self._pods(self._live(workload), workload)
        return cluster_objects.running(workload, all_pods, new)

    def list_workloads(self, namespace: str) -> list[WorkloadState]:
        states = [
            cluster_objects.state_of(Workload(namespace, live["metadata"]["name"], kind), live)
            for kind in OF_CONTAINERS
            for live in self._list(manifests.collection(kind, namespace))
        ]
        return sorted(states, key=lambda state: state.workload)

    def _warnings(self, workload: Workload, live: Object, pods: list[Object]) -> tuple[str, ...]:
        path = f"/api/v1/namespaces/{workload.namespace}/events"
        events = self._list(path, [("fieldSelector", "type=Warning")])
        return rollouts.warnings_of(events, [live, *pods])
