"""Verification compares the digest of every running pod with the approved digest."""

from dataclasses import replace

import pytest

from deployments.executors.kubernetes import executor, images
from tests.deployments.scenario import get_step_states, run

OTHER = "sha256:" + "0" * 64


class MisreportingCluster:
    """A cluster client that alters the first container's status for the first few polls."""

    def __init__(self, cluster, *, polls: int, **overrides):
        self.cluster, self.polls, self.overrides = cluster, polls, overrides

    def __getattr__(self, name):
        return getattr(self.cluster, name)

    def running_digests(self, workload):
        running = self.cluster.running_digests(workload)
        self.polls -= 1
        if self.polls < 0:
            return running
        first, *others = running.containers
        return replace(running, containers=(replace(first, **self.overrides), *others))


@pytest.fixture
def misreport(monkeypatch, api):
    def configure(polls, **overrides):
        cluster = MisreportingCluster(api.port, polls=polls, **overrides)
        monkeypatch.setattr(executor, "get_cluster_client", lambda target: cluster)

    return configure


def test_verification_waits_for_unreported_digest(payments, misreport):
    misreport(3, digest=None, image_id="")
    change_request = payments.request()
    run(change_request)
    assert change_request.state == "deployed"


def test_digest_that_is_never_reported_is_transient_error(payments, misreport, monkeypatch):
    monkeypatch.setattr(images, "VERIFY_GRACE_SECONDS", 0)
    misreport(10**6, digest=None, image_id="")
    change_request = payments.request()
    deployment = run(change_request)
    assert (deployment.state, deployment.tries) == ("running", 1)
    assert change_request.state == "verifying"


def test_verification_waits_for_old_pod_to_terminate(payments, misreport):
    misreport(2, new=False, digest=OTHER, image=f"payments-api@{OTHER}")
    change_request = payments.request()
    run(change_request)
    assert change_request.state == "deployed"


def test_remaining_old_pod_fails_verification(payments, misreport, monkeypatch):
    monkeypatch.setattr(images, "VERIFY_GRACE_SECONDS", 0)
    misreport(10**6, new=False, digest=OTHER, image=f"payments-api@{OTHER}")
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "was approved" in deployment.reason


def test_alternate_digest_of_approved_image_passes(payments, api):
    """A node that knows the image by an index or a rebuild reports that digest instead."""
    version = payments.version()
    api.fault("other_name", digest=version.digest)
    change_request = payments.request(version)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.digests() != {version.digest}


def test_verification_waits_for_container_started_before_update(payments, misreport):
    misreport(2, digest=OTHER, started_after_update=False)
    change_request = payments.request()
    run(change_request)
    assert change_request.state == "deployed"


def test_terminating_pod_is_ignored(payments, misreport, api):
    misreport(10**6, terminating=True, digest=OTHER, image=f"payments-api@{OTHER}")
    payments.bind("payments-web", "web", replicas=2)
    change_request = payments.request(payments.version(), payments.version("payments-web"))
    run(change_request)
    assert change_request.state == "failed"  # api has only one pod, and it is terminating
    assert (
        "Cannot verify Deployment payments/api because it has no running pods"
        in change_request.deployments.get().reason
    )


def test_workload_scaled_to_zero_fails_verification(scenario, api):
    api.kubectl_apply("api", "registry.example.com/payments-api:old", replicas=0)
    scenario.on_cluster(api.url)
    scenario.bind(adopt=True)
    change_request = scenario.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "Scale it to at least one replica" in deployment.reason
    assert api.workload().images["app"] == "registry.example.com/payments-api:old"


def test_concurrent_change_by_another_manager_is_reported_and_kept(payments, api, monkeypatch):
    real = executor.rollout_step.roll_out

    def roll_out_after_helm_change(*args):
        api.kubectl_apply("api", "registry.example.com/payments-api:hotfix", manager="helm")
        real(*args)

    run(payments.request())
    monkeypatch.setattr(executor.rollout_step, "roll_out", roll_out_after_helm_change)
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "could not be rolled back" in deployment.reason
    assert "helm" in deployment.reason
    assert get_step_states(deployment)[-1] == ("put_back", "failed")
    assert api.workload().images["app"] == "registry.example.com/payments-api:hotfix"


@pytest.mark.parametrize(
    "uri",
    [
        "registry.example.com/payments-api",
        "registry.example.com/payments-api:1.0",
        "registry.example.com:5000/payments-api:1.0",
        "docker://registry.example.com/payments-api",
        "payments-api",
        "payments-api:1.0",
    ],
)
def test_image_is_pinned_by_digest_for_any_uri_form(payments, api, uri):
    version = payments.version(uri=uri)
    change_request = payments.request(version)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    repository, _, digest = api.workload().images["app"].partition("@")
    assert digest == version.digest
    assert repository in {
        "registry.example.com/payments-api",
        "registry.example.com:5000/payments-api",
        "payments-api",
    }
