"""Admission control: Deployments that are accepted while their pods are rejected."""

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
LONG_GRACE_PERIOD = timedelta(days=1)


@pytest.fixture
def restricted(contract, namespace):
    contract.kind("Namespace").patch(
        name=namespace,
        body={"metadata": {"labels": ENFORCED}},
        content_type="application/merge-patch+json",
    )


@pytest.mark.usefixtures("restricted")
def test_dry_run_warns_about_pod_security_violations(cluster, workload):
    state = cluster.apply(workload, {"main": BEFORE}, template={}, dry_run=True)
    (warning,) = state.warnings
    assert warning.startswith('would violate PodSecurity "restricted:latest": ')
    assert 'container "main" must set securityContext.allowPrivilegeEscalation=false' in warning
    assert cluster.pod_security(workload.namespace) == "restricted:latest"


@pytest.mark.usefixtures("restricted")
def test_pod_security_violation_fails_rollout_without_grace_period(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    status = eventually(
        lambda: (
            (current := cluster.rollout(workload, patience=LONG_GRACE_PERIOD)).failed and current
        )
    )
    assert "violates PodSecurity" in status.reason


@pytest.mark.usefixtures("restricted")
def test_security_context_satisfies_pod_security(cluster, workload):
    state = cluster.apply(
        workload, {"main": BEFORE}, security={"main": RESTRICTED}, template={}, dry_run=True
    )
    assert state.warnings == ()
    cluster.apply(workload, {"main": BEFORE}, security={"main": RESTRICTED}, template={})
    assert cluster.current(workload).security == {"main": RESTRICTED}
    cluster.apply(workload, {"main": BEFORE})
    assert cluster.current(workload).security == {}


def test_exceeded_quota_fails_rollout_after_grace_period(contract, cluster, workload):
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {"pods": "0"}}}
    contract.kind("ResourceQuota").create(body=quota, namespace=workload.namespace)
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(
        lambda: (
            "exceeded quota: none" in cluster.rollout(workload, patience=LONG_GRACE_PERIOD).reason
        )
    )
    eventually(lambda: cluster.rollout(workload, patience=timedelta(0)).failed)


def test_missing_namespace_is_named_in_error(cluster):
    workload = Workload("gatehouse-contract-nowhere", "api")
    with pytest.raises(
        ClusterRejected, match="Namespace gatehouse-contract-nowhere does not exist"
    ):
        cluster.apply(workload, {"main": BEFORE}, template={}, dry_run=True)


def test_container_status_shows_it_started_with_current_spec(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(lambda: cluster.rollout(workload).done, seconds=120)
    (container,) = cluster.running_digests(workload).containers
    assert container.started_after_update
    assert container.runs_digest(BEFORE.partition("@")[2])


def test_rollout_waits_for_stability_period(cluster, workload):
    cluster.apply(workload, {"main": BEFORE}, template={})
    eventually(lambda: cluster.rollout(workload).done, seconds=120)
    reason = cluster.rollout(workload, steady=timedelta(minutes=10)).reason
    assert "must stay ready for 600 seconds" in reason
    eventually(lambda: cluster.rollout(workload, steady=timedelta(seconds=1)).done)
