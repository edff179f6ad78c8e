"""A deployment is reported as rolled back only when the previous version runs again."""

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.executors.kubernetes import timeouts
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.runner.deploy import run_deployment
from releases.models import ChangeKind
from tests.deployments.executors.kubernetes.test_workloads import create_workload
from tests.deployments.scenario import NAMESPACE, call, run
from tests.support.wait import wait_for

STATEFUL_SET = Workload(NAMESPACE, "api", WorkloadKind.STATEFUL_SET)


def deploy_good_release(scenario, api, kind):
    scenario.on_cluster(api.url)
    if kind == "InferenceService":
        scenario.bind_model()
        version = scenario.model()
    else:
        scenario.bind(workload_kind=kind, adopt=True)
        if kind != "Deployment":
            create_workload(api, kind)
        version = scenario.version()
    deployment = run(scenario.request(version))
    assert deployment.state == "succeeded", deployment.reason
    return version


def request_crashing_release(scenario, api):
    version = scenario.version()
    api.fault("crash_loop", digest=version.digest)
    return scenario.request(version)


def stateful_pods(api):
    containers = api.port.running_digests(STATEFUL_SET).containers
    return {pod.pod: (pod.image.rpartition("@")[2], pod.ready) for pod in containers}


def deleted_pods():
    events = Event.objects.filter(type="deployments.pod_deleted")
    return sorted(event.facts["data"]["pod"] for event in events)


@pytest.mark.usefixtures("short_grace_period")
def test_stateful_set_rollback_deletes_the_crashing_pod(scenario, api):
    good = deploy_good_release(scenario, api, "StatefulSet")
    deployment = run(request_crashing_release(scenario, api))
    assert deployment.reason.endswith("The previous version was restored.")
    assert stateful_pods(api) == {"api-0": (good.digest, True), "api-1": (good.digest, True)}
    assert deleted_pods() == ["api-1"]
    assert run(scenario.request(scenario.version())).state == "succeeded"


@pytest.mark.usefixtures("short_grace_period")
def test_stateful_set_rollback_reports_the_command_when_deletion_is_denied(scenario, api):
    deploy_good_release(scenario, api, "StatefulSet")
    api.fault("error", status=403, method="DELETE")
    deployment = run(request_crashing_release(scenario, api))
    assert deployment.state == "failed"
    assert "api could not be rolled back" in deployment.reason
    assert "kubectl delete pod api-1 --namespace payments" in deployment.reason
    assert not Event.objects.filter(type="deployments.put_back").exists()
    assert get_deployed_state(scenario.staging.pk).doubts


@pytest.mark.usefixtures("short_grace_period")
def test_rollback_request_replaces_stateful_set_pods_that_crashed_after_deployment(scenario, api):
    good = deploy_good_release(scenario, api, "StatefulSet")
    good_release = good.releases.get()
    bad = scenario.version()
    assert run(scenario.request(bad)).state == "succeeded"
    api.fault("crash_loop", digest=bad.digest)
    call("DELETE", f"{api.url}/api/v1/namespaces/{NAMESPACE}/pods/api-0").raise_for_status()
    wait_for(lambda: api.port.rollout(STATEFUL_SET).problems)
    deployment = run(scenario.request(release=good_release, kind=ChangeKind.ROLLBACK))
    assert deployment.state == "succeeded", deployment.reason
    assert stateful_pods(api) == {"api-0": (good.digest, True), "api-1": (good.digest, True)}
    assert deleted_pods() == ["api-0"]


@pytest.mark.usefixtures("short_grace_period")
def test_previous_version_that_no_longer_starts_is_not_rolled_back(scenario, api, monkeypatch):
    monkeypatch.setattr(timeouts, "MAX_ROLLBACK_SECONDS", 6)
    good = deploy_good_release(scenario, api, "DaemonSet")
    change_request = request_crashing_release(scenario, api)
    # The node no longer has the previous image, and the registry has lost it.
    api.fault("image_pull", digest=good.digest, message="manifest unknown")
    deployment = run(change_request)
    assert "api could not be rolled back" in deployment.reason
    assert "manifest unknown" in deployment.reason
    assert get_deployed_state(scenario.staging.pk).doubts


@pytest.mark.parametrize(
    "kind", ["Deployment", "StatefulSet", "DaemonSet", "Rollout", "InferenceService"]
)
@pytest.mark.usefixtures("short_grace_period")
def test_rollback_that_times_out_is_not_reported_as_done(scenario, api, monkeypatch, kind):
    deploy_good_release(scenario, api, kind)
    version = scenario.model() if kind == "InferenceService" else scenario.version()
    api.fault("never_ready", digest=version.digest)
    api.fault("model_load", address=version.uri)
    change_request = scenario.request(version)
    run_deployment(change_request.number, worker="celery@one")
    workload = Workload(
        NAMESPACE, scenario.staging.target.bindings.get().workload, WorkloadKind(kind)
    )
    if kind == "InferenceService":
        wait_for(lambda: version.uri in str(api.port.get_backends(workload)))
    else:
        wait_for(lambda: version.digest in str(api.port.running_digests(workload)))
    api.pause(paused=True)
    monkeypatch.setattr(timeouts, "MAX_ROLLBACK_SECONDS", 1)
    change_request.deployments.update(give_up_at=timezone.now(), try_again_at=None)
    deployment = run(change_request)
    assert deployment.state == "failed"
    assert "did not complete within 1 seconds" in deployment.reason
    assert "was restored" not in deployment.reason
    assert "was rolled back" not in deployment.reason
    assert deployment.steps.get(verb="put_back").state == "failed"
    assert get_deployed_state(scenario.staging.pk).doubts
