"""Workloads without pods, and unusual update strategies, are deployable and open no findings."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from deployments.clients.cluster import Workload, WorkloadKind
from deployments.executors.kubernetes.clusters import get_cluster_client
from tests.cluster.drift_scenario import LABELS, OLD_IMAGE, WatchedNamespace, pod_template, workload
from tests.support.wait import wait_for

KEDA_AUTOSCALER = {
    "apiVersion": "autoscaling/v2",
    "kind": "HorizontalPodAutoscaler",
    "metadata": {
        "name": "keda-hpa-api",
        "ownerReferences": [
            {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "name": "api", "uid": "1"}
        ],
    },
    "spec": {
        "maxReplicas": 5,
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "api"},
    },
}
ROLLOUT = {
    "apiVersion": "argoproj.io/v1alpha1",
    "kind": "Rollout",
    "metadata": {"name": "canary"},
    "spec": {
        "replicas": 1,
        "workloadRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "api"},
    },
}


@pytest.fixture
def watched(cached_scenario, real_cluster, namespace, kubectl):
    watched = WatchedNamespace(cached_scenario, real_cluster, namespace, kubectl)
    yield watched
    watched.watcher.stop_watches()


def test_idle_cron_job_is_healthy(watched):
    watched.kubectl("create", "cronjob", "api", f"--image={OLD_IMAGE}", "--schedule=0 3 29 2 *")
    watched.scenario.bind(workload_kind="CronJob", container="api", adopt=True)
    watched.deploy()
    assert watched.observe() == []


def test_zero_replicas_are_healthy_only_with_an_autoscaler(watched):
    watched.create(workload(replicas=0), KEDA_AUTOSCALER)
    watched.scenario.bind(adopt=True)
    watched.deploy()
    assert watched.get("deployment/api")["spec"]["replicas"] == 0
    assert watched.observe() == []
    watched.kubectl("delete", "hpa", "keda-hpa-api")
    findings = watched.observe(lambda observation: not observation.workloads[0].may_idle)
    assert [finding.kind for finding in findings] == ["not_running"]


@pytest.mark.parametrize(
    ("strategy", "expected"),
    [({"type": "OnDelete"}, "OnDelete"), ({"rollingUpdate": {"partition": 1}}, "partition 1")],
    ids=["on-delete", "partition"],
)
def test_update_strategy_is_explained_before_approval(watched, client, strategy, expected):
    watched.create(workload("StatefulSet", updateStrategy=strategy))
    watched.scenario.bind(workload_kind="StatefulSet", adopt=True)
    request = watched.scenario.submit()
    client.force_login(watched.scenario.oskar)
    page = client.get(f"/change-requests/{request.number}/").text
    assert expected in page
    assert "The deployment waits until someone" in page


def reconcile_rollout(watched):
    """Do what Argo's controller does once the referenced Deployment has changed."""
    wait_for(lambda: OLD_IMAGE not in str(watched.get("deployment/api")["spec"]), every=0.2)
    source, rollout = watched.get("deployment/api"), watched.get("rollout/canary")
    labels = {**LABELS, "rollouts-pod-template-hash": "new"}
    template = {**source["spec"]["template"], "metadata": {"labels": labels}}
    replica_set = workload("ReplicaSet", template, selector={"matchLabels": labels})
    owner = {key: ROLLOUT[key] for key in ("apiVersion", "kind")}
    owner |= {"name": "canary", "uid": rollout["metadata"]["uid"], "controller": True}
    watched.create(
        {
            **replica_set,
            "metadata": {"name": "canary-new", "labels": labels, "ownerReferences": [owner]},
        }
    )
    watched.kubectl("wait", "replicaset/canary-new", "--for=jsonpath={.status.readyReplicas}=1")
    report_healthy(watched, "new", source["metadata"]["generation"])


def report_healthy(watched, revision, generation):
    status = {
        "phase": "Healthy",
        "observedGeneration": "1",
        "workloadObservedGeneration": str(generation),
        "currentPodHash": revision,
        "stableRS": revision,
        "readyReplicas": 1,
    }
    patch = json.dumps({"status": status})
    watched.kubectl("patch", "rollout/canary", "--subresource=status", "--type=merge", "-p", patch)


def test_rollout_with_workload_ref_is_deployed_through_its_deployment(watched):
    watched.create(workload(replicas=0), ROLLOUT)
    report_healthy(watched, "old", 1)
    watched.scenario.bind(workload_kind="Rollout", workload="canary", adopt=True)
    version = watched.scenario.version()
    with ThreadPoolExecutor(1) as threads:
        controller = threads.submit(reconcile_rollout, watched)
        try:
            watched.deploy(version)
        finally:
            controller.result()
    assert version.digest in str(watched.get("deployment/api")["spec"])
    assert watched.get("rollout/canary")["spec"] == ROLLOUT["spec"]
    assert watched.observe() == []
    watched.kubectl("set", "env", "deployment/api", "DEBUG=1")
    assert watched.finding(kind="configuration_drift").place == "Rollout canary"
    cluster = get_cluster_client(watched.scenario.staging.target)
    assert not cluster.rollout(Workload(watched.namespace, "canary", WorkloadKind.ROLLOUT)).done


def test_binding_the_referenced_deployment_names_the_rollout(watched):
    watched.create(workload(template=pod_template(), replicas=0), ROLLOUT)
    watched.scenario.bind(adopt=True)
    assert "Bind the artifact to that Rollout" in " ".join(watched.scenario.submit().blocking)
