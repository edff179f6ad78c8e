"""What a cluster takes from Deployments and refuses to their pods, and how it says so."""

from datetime import timedelta

import pytest

from deployments.clients.cluster import ClusterRejected, Workload
from tests.contract.support import BEFORE, eventually

ENFORCED = {"pod-security.kubernetes.io/enforce": "restricted"}
RESTRICTED = {
    "runAsNonRoot": True,
    "runAsUser": 65534,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}
FOR_EVER = timedelta(days=1)


@pytest.fixture
def restricted(contract, namespace):
    contract.kind("Namespace").patch(
        name=namespace,
        body={"metadata": {"labels": ENFORCED}},
        content_type="application/merge-patch+json",
    )


@pytest.mark.usefixtures("restricted")
def test_a_dry_run_warns_of_pods_that_pod_security_will_refuse(cluster, workload):
    state = cluster.apply(workload, {"main": BEFORE}, template={}, dry_run=True)
    (warning,) = state.warnings
    assert warning.startswith('would violate PodSecurity "restricted:latest": ')
    assert 'container "main" must set securityContext.allowPrivilegeEscalation=false' in warning
    assert cluster.pod_security(workload.namespace) == "restricted:latest"


@pytest.mark.usefixtures("restricted")
def test_pods_that_pod_security_refuses_fail_a_rollout_without_patience(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    status = eventually(
        lambda: (seen := cluster.rollout(workload, patience=FOR_EVER)).failed and seen
    )
    assert "violates PodSecurity" in status.reason


@pytest.mark.usefixtures("restricted")
def test_a_security_context_satisfies_it(cluster, workload):
    state = cluster.apply(
        workload, {"main": BEFORE}, security={"main": RESTRICTED}, template={}, dry_run=True
    )
    assert state.warnings == ()
    cluster.apply(workload, {"main": BEFORE}, security={"main": RESTRICTED}, template={})
    assert cluster.current(workload).security == {"main": RESTRICTED}
    cluster.apply(workload, {"main": BEFORE})
    assert cluster.current(workload).security == {}


def test_a_quota_fails_a_rollout_after_some_patience(contract, cluster, workload):
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {"pods": "0"}}}
    contract.kind("ResourceQuota").create(body=quota, namespace=workload.namespace)
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(
        lambda: "exceeded quota: none" in cluster.rollout(workload, patience=FOR_EVER).reason
    )
    eventually(lambda: cluster.rollout(workload, patience=timedelta(0)).failed)


def test_a_namespace_that_is_not_there_is_named(cluster):
    nowhere = Workload("gatehouse-contract-nowhere", "api")
    with pytest.raises(ClusterRejected, match="has no namespace gatehouse-contract-nowhere"):
        cluster.apply(nowhere, {"main": BEFORE}, template={}, dry_run=True)


def test_a_node_says_that_a_container_was_started_for_what_its_pod_asks(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(lambda: cluster.rollout(workload).done, seconds=120)
    (container,) = cluster.running_digests(workload).containers
    assert container.started_after_update
    assert container.runs(BEFORE.partition("@")[2])


def test_a_rollout_is_done_when_its_pods_have_stayed_ready(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(lambda: cluster.rollout(workload).done, seconds=120)
    reason = cluster.rollout(workload, steady=timedelta(minutes=10)).reason
    assert "must stay so for 600 seconds" in reason
    eventually(lambda: cluster.rollout(workload, steady=timedelta(seconds=1)).done)
