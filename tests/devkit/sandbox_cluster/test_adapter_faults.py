"""The Kubernetes client under faults: transient errors, failures and their messages."""

import socket
import time
from datetime import timedelta

import kubernetes_validate
import pytest

from deployments.clients import manifests
from deployments.clients.client_factory import open_client
from deployments.clients.cluster import (
    ClusterRejected,
    ClusterUnavailable,
    RolloutPhase,
    StuckPod,
    Workload,
)
from deployments.clients.connection import ClusterConnection
from deployments.clients.kubernetes import KubernetesCluster
from devkit.sandbox_cluster import images, verbs
from tests.devkit.sandbox_cluster.support import DIGEST, IMAGE, OTHER, deployment, eventually
from tests.support.cluster import get_container_digests

API = Workload("default", "api")
NO_GRACE = timedelta(0)


def connect_to(url, seconds=5.0):
    return KubernetesCluster(open_client(ClusterConnection(server=url)), read_seconds=seconds)


@pytest.fixture
def cluster(sandbox):
    return connect_to(sandbox.url)


@pytest.fixture
def deployed(sandbox, cluster):
    """A running Deployment that Gatehouse created."""
    cluster.apply(API, {"main": IMAGE}, template={"replicas": 2})
    assert wait_for_rollout(cluster).done
    return API


def wait_for_rollout(cluster, patience=NO_GRACE):
    status = cluster.rollout(API, patience=patience)
    ends_at = time.monotonic() + 20
    while status.phase is RolloutPhase.PROGRESSING and time.monotonic() < ends_at:
        time.sleep(0.05)
        status = cluster.rollout(API, patience=patience)
    return status


@pytest.mark.parametrize(
    "fault",
    [
        {"kind": "error", "status": 503},
        {"kind": "error", "status": 500},
        {"kind": "error", "status": 429},
        {"kind": "close"},
        {"kind": "hang"},
        {"kind": "slow", "delay": 2},
    ],
    ids=lambda fault: f"{fault['kind']}{fault.get('status', '')}",
)
def test_transient_faults_raise_cluster_unavailable(sandbox, fault):
    cluster = connect_to(sandbox.url, seconds=0.3)
    sandbox.fault(**fault)
    for call in (
        cluster.check,
        lambda: cluster.current(API),
        lambda: cluster.apply(API, {"main": IMAGE}, template={}),
        lambda: cluster.rollout(API),
        lambda: cluster.delete_pod("default", StuckPod("api-0", "uid")),
        lambda: cluster.running_digests(API),
        lambda: cluster.list_workloads("default"),
    ):
        with pytest.raises(ClusterUnavailable) as error:
            call()
        assert sandbox.url in error.value.message
    sandbox.call("DELETE", "/sandbox/v1/faults")
    assert not connect_to(sandbox.url).current(API).exists


def test_refused_connection_raises_cluster_unavailable():
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{taken.getsockname()[1]}"
        with pytest.raises(ClusterUnavailable, match="could not be reached"):
            connect_to(url).current(API)


def test_apply_can_be_retried_after_dropped_connection(sandbox, cluster):
    sandbox.fault(kind="close", method="PATCH", requests=1)
    with pytest.raises(ClusterUnavailable):
        cluster.apply(API, {"main": IMAGE}, template={})
    assert cluster.apply(API, {"main": IMAGE}, template={}).images == {"main": IMAGE}


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ({"kind": "image_pull", "message": "403 Forbidden"}, ["403 Forbidden", "container main"]),
        ({"kind": "crash_loop", "exit_code": 3}, ["CrashLoopBackOff", "exit code 3"]),
    ],
    ids=lambda value: value.get("kind") if isinstance(value, dict) else None,
)
def test_rollout_of_broken_image_fails_with_cluster_reason(
    sandbox, cluster, deployed, fault, expected
):
    sandbox.fault(digest=OTHER, **fault)
    cluster.apply(API, {"main": f"registry.example/shop/api@{OTHER}"})
    status = wait_for_rollout(cluster)
    assert status.failed
    details = f"{status.reason} {' '.join(status.warnings)}".lower()
    for word in expected:
        assert word.lower() in details
    old = cluster.running_digests(API).old
    assert [item.digest for item in old if item.ready] == [DIGEST, DIGEST]


def test_invalid_image_name_fails_without_grace_period(sandbox, cluster):
    body = deployment(image="Not An Image")
    sandbox.deploy(body)
    status = wait_for_rollout(cluster, patience=timedelta(hours=1))
    assert status.failed
    assert "InvalidImageName" in status.reason


def test_rollout_keeps_progressing_while_pods_are_not_ready(sandbox, cluster, deployed):
    sandbox.fault(kind="never_ready", digest=OTHER)
    cluster.apply(API, {"main": f"registry.example/shop/api@{OTHER}"})
    eventually(lambda: "1 of 2 pods are updated" in cluster.rollout(API).reason)
    time.sleep(0.5)  # ten times as long as a healthy pod takes to become ready
    status = cluster.rollout(API)
    assert status.phase is RolloutPhase.PROGRESSING
    assert "1 of 2 pods are updated" in status.reason


def test_pod_running_another_digest_is_detected(sandbox, cluster, deployed):
    sandbox.fault(kind="wrong_digest", digest=OTHER)
    cluster.apply(API, {"main": f"registry.example/shop/api@{OTHER}"})
    assert wait_for_rollout(cluster).done
    assert get_container_digests(cluster.running_digests(API), "main") >= {
        images.derive_digest(OTHER)
    }
    assert OTHER not in get_container_digests(cluster.running_digests(API), "main")


def test_paused_rollout_is_reported(sandbox, cluster, deployed):
    path = "/apis/apps/v1/namespaces/default/deployments/api"
    sandbox.call("PATCH", path, {"spec": {"paused": True}}, verbs.MERGE_PATCH)
    cluster.apply(API, {"main": f"registry.example/shop/api@{OTHER}"})
    eventually(lambda: "paused" in cluster.rollout(API).reason)
    status = cluster.rollout(API)
    assert status.phase is RolloutPhase.PROGRESSING
    assert "paused" in status.reason


def test_unobserved_generation_is_progressing(sandbox, cluster, deployed):
    sandbox.call("PUT", "/sandbox/v1/controller", {"paused": True})
    cluster.apply(API, {"main": f"registry.example/shop/api@{OTHER}"})
    status = cluster.rollout(API)
    assert status.phase is RolloutPhase.PROGRESSING
    assert "Waiting for the cluster to observe" in status.reason


def test_image_without_digest_is_rejected(cluster):
    for image in ("shop/api:v1", "shop/api@sha256:abc", "", f"@{DIGEST}"):
        with pytest.raises(ClusterRejected, match="repository@sha256"):
            cluster.apply(API, {"main": image}, template={})
    with pytest.raises(ClusterRejected, match="no images to apply"):
        cluster.apply(API, {}, template={})


def test_annotations_match_last_apply(cluster, deployed):
    first = cluster.apply(API, {"main": IMAGE}, annotations={"a": "1", "b": "2"})
    assert {"a", "b"} <= set(first.annotations)
    second = cluster.apply(API, {"main": IMAGE}, annotations={"b": "4"})
    assert "a" not in second.annotations
    assert second.annotations["b"] == "4"
    assert second.labels["app.kubernetes.io/managed-by"] == "gatehouse"
    third = cluster.apply(API, {"main": IMAGE})
    assert third.annotations["b"] == "4"


def test_changed_template_is_applied_to_managed_workload(cluster, deployed):
    template = {
        "replicas": 1,
        "template": {
            "spec": {
                "initContainers": [{"name": "migrate"}],
                "containers": [{"name": "main", "env": [{"name": "A", "value": "1"}]}],
            }
        },
    }
    both = {"main": IMAGE, "migrate": IMAGE}
    state = cluster.apply(API, both, template=template)
    assert state.replicas == 1
    assert state.images == both
    assert wait_for_rollout(cluster).done
    # Later, update only the init container, without the template.
    other = f"registry.example/shop/api@{OTHER}"
    assert cluster.apply(API, {"migrate": other}).images == {"main": IMAGE, "migrate": other}


def test_unmanaged_workload_keeps_its_template(sandbox, cluster):
    sandbox.deploy(deployment(image="shop/api:v1", replicas=1))
    template = {"replicas": 5, "selector": {"matchLabels": {"x": "y"}}}
    state = cluster.apply(API, {"main": IMAGE}, template=template, force=True)
    assert state.replicas == 1
    assert state.images == {"main": IMAGE}
    assert "app.kubernetes.io/managed-by" not in state.labels


def test_workload_list_is_paginated(sandbox, cluster, monkeypatch):
    monkeypatch.setattr("deployments.clients.api_server.PAGE_SIZE", 2)
    for number in range(5):
        sandbox.deploy(deployment(f"d{number}", replicas=0))
    assert [item.workload.name for item in cluster.list_workloads("default")] == [
        f"d{number}" for number in range(5)
    ]


@pytest.mark.parametrize(
    "template",
    [{}, {"replicas": 3, "template": {"spec": {"containers": [{"name": "main", "args": ["x"]}]}}}],
)
def test_generated_manifest_is_valid_for_kubernetes(template):
    body = manifests.build_manifest(API, None, {"main": IMAGE, "side": IMAGE}, template)
    manifests.set_security_contexts(body, {"main": IMAGE}, {"main": {"runAsNonRoot": True}})
    manifests.set_annotations(body, {"gatehouse.dev/release": "1"})
    kubernetes_validate.validate(body, "1.34", strict=True)


def test_sandbox_objects_are_valid_for_kubernetes(sandbox, cluster, deployed):
    namespace = "/apis/apps/v1/namespaces/default"
    for path, kind in (
        (f"{namespace}/deployments", "Deployment"),
        (f"{namespace}/replicasets", "ReplicaSet"),
    ):
        for item in sandbox.call("GET", path)[1]["items"]:
            body = {"apiVersion": "apps/v1", "kind": kind, **item}
            kubernetes_validate.validate(body, "1.34", strict=True)
    for plural, kind in (("pods", "Pod"), ("events", "Event")):
        for item in sandbox.call("GET", f"/api/v1/namespaces/default/{plural}")[1]["items"]:
            body = {"apiVersion": "v1", "kind": kind, **item}
            kubernetes_validate.validate(body, "1.34", strict=True)
