"""Deploying to and observing each kind of workload that runs images."""

import httpx
import pytest

from deployments.clients import manifests
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.errors import InvalidTarget
from deployments.observation.display import get_live_states
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from tests.deployments.scenario import NAMESPACE, run
from tests.support.wait import wait_for

BEFORE = f"registry.example.com/payments-api@sha256:{'b' * 64}"
PATHS = {
    "StatefulSet": "apps/v1/namespaces/{}/statefulsets",
    "DaemonSet": "apps/v1/namespaces/{}/daemonsets",
    "Rollout": "argoproj.io/v1alpha1/namespaces/{}/rollouts",
    "CronJob": "batch/v1/namespaces/{}/cronjobs",
}


def template(image):
    labels = {"app": "api"}
    return {
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "app", "image": image}]},
    }


def create_workload(api, kind, image=BEFORE):
    """Create the workload as a Helm chart would, and return its URL."""
    path = f"{api.url}/apis/{PATHS[kind].format(NAMESPACE)}"
    version = path.partition("/apis/")[2].partition("/namespaces")[0]
    spec = {"selector": {"matchLabels": {"app": "api"}}, "template": template(image)}
    if kind in {"StatefulSet", "Rollout"}:
        spec["replicas"] = 2
    if kind == "CronJob":
        job = {"template": template(image)}
        job["template"]["spec"]["restartPolicy"] = "Never"
        spec = {"schedule": "0 3 * * *", "jobTemplate": {"spec": job}}
    body = {"apiVersion": version, "kind": kind, "metadata": {"name": "api"}, "spec": spec}
    response = httpx.post(path, json=body, params={"fieldManager": "helm"})
    assert response.status_code == 201, response.text
    return f"{path}/api"


def images_of(path):
    spec = httpx.get(path).json()["spec"]
    spec = spec.get("jobTemplate", {}).get("spec", spec)
    return [container["image"] for container in spec["template"]["spec"]["containers"]]


@pytest.mark.parametrize("kind", PATHS)
def test_workload_runs_approved_image(scenario, api, kind):
    scenario.on_cluster(api.url)
    scenario.bind(workload_kind=kind, adopt=True)
    path = create_workload(api, kind)
    version = scenario.version(uri="oci://registry.example.com/payments-api")
    deployment = run(scenario.request(version))
    assert deployment.state == "succeeded", deployment.reason
    assert images_of(path) == [f"registry.example.com/payments-api@{version.digest}"]
    if kind != "CronJob":
        watcher = WatcherProcess(intervals=WatchIntervals(watch=1))

        def observed():
            watcher.run_once()
            images = get_live_states([scenario.staging.pk])[scenario.staging.pk].images
            return {(image.workload_kind, image.digest) for image in images}

        wait_for(lambda: observed() == {(kind, version.digest)})
        watcher.stop_watches()


@pytest.mark.parametrize("kind", ["StatefulSet", "CronJob"])
def test_missing_workload_is_not_created(scenario, api, kind):
    scenario.on_cluster(api.url)
    scenario.bind(workload_kind=kind)
    request = scenario.submit(scenario.version())
    assert request.state == "blocked"
    assert "does not exist in the cluster" in " ".join(request.blocking)


def test_unknown_workload_kind_is_rejected(payments):
    with pytest.raises(InvalidTarget):
        payments.bind(artifact="other", workload="other", workload_kind="Gadget")


def test_atomic_container_list_keeps_other_fields():
    """Argo Rollouts before 1.9 treats containers as an atomic list, so an apply replaces all of them."""
    app = {"name": "app", "image": BEFORE, "env": [{"name": "LOG", "value": "info"}]}
    sidecar = {"name": "proxy", "image": "envoy:1", "securityContext": {"runAsUser": 7}}
    owned = {"f:spec": {"f:template": {"f:spec": {"f:containers": {}}}}}
    live = {
        "metadata": {
            "resourceVersion": "41",
            "managedFields": [{"manager": "helm", "operation": "Update", "fieldsV1": owned}],
        },
        "spec": {"template": {"spec": {"containers": [app, sidecar]}}},
    }
    workload = Workload(NAMESPACE, "api", WorkloadKind.ROLLOUT)
    approved = f"registry.example.com/payments-api@sha256:{'c' * 64}"
    body = manifests.build_manifest(workload, live, {"app": approved}, None)
    assert body["spec"]["template"]["spec"]["containers"] == [{**app, "image": approved}, sidecar]
    assert body["metadata"]["resourceVersion"] == "41"
    assert manifests.get_restorable_security_contexts(WorkloadKind.ROLLOUT, live) == {
        "proxy": {"runAsUser": 7}
    }
