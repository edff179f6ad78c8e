"""Permanent failures report the cluster's reason and leave the previous version running."""

from datetime import timedelta

import pytest
from django.db.models import F

from audit.models import Event
from deployments.actions.remove_binding import remove_binding
from deployments.runner.deploy import run_deployment
from tests.deployments.scenario import expire_lease, get_step_states, run


def deploy_good_version(scenario):
    version = scenario.version()
    change_request = scenario.request(version)
    run(change_request)
    assert change_request.state == "deployed"
    return version


@pytest.mark.usefixtures("short_grace_period")
def test_image_pull_failure_reports_cluster_reason(deployed, api, before):
    bad = deployed.version()
    api.fault("image_pull", digest=bad.digest, message="manifest unknown")
    change_request = deployed.request(bad)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert "ImagePull" in deployment.reason
    assert "manifest unknown" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert api.digests() == {before.digest}


@pytest.mark.usefixtures("short_grace_period")
def test_old_pods_keep_running_during_failed_rollout(deployed, api):
    old = {container.pod for container in api.running().containers}
    bad = deployed.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    change_request = deployed.request(bad)
    run(change_request)
    assert change_request.state == "failed"
    assert {
        container.pod for container in api.running().containers if not container.terminating
    } == old


@pytest.mark.usefixtures("short_grace_period")
def test_steps_show_failure_and_rollback(deployed, api):
    bad = deployed.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    deployment = run(deployed.request(bad))
    assert get_step_states(deployment) == [
        ("plan", "done"),
        ("apply", "done"),
        ("roll_out", "failed"),
        ("verify", "skipped"),
        ("put_back", "done"),
    ]
    assert "exit code 3" in deployment.steps.get(verb="roll_out").sentence


@pytest.mark.usefixtures("short_grace_period")
def test_crash_during_stability_period_fails_deployment(payments, api, settings):
    settings.CARRY_OUT_STEADY_SECONDS = 3
    before = deploy_good_version(payments)  # sets minReadySeconds
    short_lived = payments.version()
    api.fault("short_lived", digest=short_lived.digest, delay=1)
    change_request = payments.request(short_lived)
    run(change_request)
    assert change_request.state == "failed"
    assert api.digests() == {before.digest}


def test_created_deployment_sets_min_ready_seconds(payments, api, settings):
    settings.CARRY_OUT_STEADY_SECONDS = 1
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.spec()["minReadySeconds"] == 1


def test_pod_security_violation_blocks_request_before_approval(scenario, api):
    api.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"})
    scenario.on_cluster(api.url)
    scenario.bind()
    change_request = scenario.submit()
    assert change_request.state == "blocked"
    assert "Pod Security standard restricted:latest" in change_request.blocking[0]


def test_new_pod_security_violation_fails_before_apply(payments, api):
    change_request = payments.request()
    api.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"})
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "Pod Security standard restricted:latest" in deployment.reason
    assert "must set securityContext.runAsNonRoot=true" in deployment.reason
    assert not api.workload().exists


RESTRICTED = {
    "runAsNonRoot": True,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}


def test_binding_security_context_satisfies_pod_security(scenario, api):
    api.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"})
    scenario.on_cluster(api.url)
    scenario.bind(security_context=RESTRICTED)
    change_request = scenario.request()
    assert (
        change_request.statement.document["target"]["bindings"][0]["security_context"] == RESTRICTED
    )
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    (container,) = api.spec()["template"]["spec"]["containers"]
    assert container["securityContext"] == RESTRICTED


def test_pod_rejection_without_warning_fails_rollout_immediately(deployed, api, settings, before):
    settings.CARRY_OUT_PATIENCE_SECONDS = 600
    standard = "pod-security.kubernetes.io"
    api.namespace(labels={f"{standard}/enforce": "restricted", f"{standard}/warn": "privileged"})
    change_request = deployed.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "violates PodSecurity" in deployment.reason
    assert api.digests() == {before.digest}


@pytest.mark.usefixtures("short_grace_period")
def test_exceeded_quota_fails_rollout(deployed, api, before):
    api.quota(pods=1)
    change_request = deployed.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "exceeded quota: small, requested: pods=1" in deployment.reason
    assert api.digests() == {before.digest}


def test_pod_with_unapproved_digest_fails_verification(deployed, api, before):
    version = deployed.version()
    api.fault("wrong_digest", digest=version.digest)
    change_request = deployed.request(version)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert f"{version.digest} was approved" in deployment.reason
    assert dict(get_step_states(deployment))["verify"] == "failed"
    assert api.digests() == {before.digest}


def test_rollout_that_never_becomes_ready_times_out(deployed, api, before):
    deployed.on_cluster(api.url, timeout_seconds=10)
    slow = deployed.version()
    api.fault("never_ready", digest=slow.digest)
    change_request = deployed.request(slow)
    assert run_deployment(change_request.number, worker="celery@one")
    change_request.deployments.update(
        give_up_at=F("give_up_at") - timedelta(seconds=10), try_again_at=None
    )
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "did not complete within the target's timeout of 10 seconds" in deployment.reason
    assert before.digest in api.digests()


@pytest.mark.usefixtures("short_grace_period")
def test_workload_created_by_failed_deployment_is_scaled_to_zero(payments, api):
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = payments.request(bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert deployment.reason.endswith("The change was rolled back.")
    assert "zero replicas" in deployment.steps.get(verb="put_back").sentence
    assert api.workload().replicas == 0
    good = payments.version()
    after = payments.request(good)
    run(after)
    assert after.state == "deployed"
    assert api.digests() == {good.digest}


@pytest.mark.usefixtures("short_grace_period")
def test_tagged_image_from_before_adoption_is_restored_by_tag(scenario, api):
    api.kubectl_apply("api", "registry.example.com/payments-api:old")
    scenario.on_cluster(api.url)
    scenario.bind(adopt=True)
    bad = scenario.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = scenario.request(bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert api.workload().images["app"] == "registry.example.com/payments-api:old"
    assert "payments-api:old" in deployment.steps.get(verb="put_back").sentence


def test_field_of_another_manager_is_not_taken_without_adopt(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind()
    change_request = scenario.request()
    api.kubectl_apply("api", "registry.example.com/payments-api:old", manager="helm")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "helm" in deployment.reason
    assert get_step_states(deployment)[0] == ("plan", "failed")
    assert api.workload().images["app"] == "registry.example.com/payments-api:old"


def test_no_workload_is_applied_when_one_is_rejected(payments, api):
    payments.bind("payments-web", "web")
    change_request = payments.request(payments.version(), payments.version("payments-web"))
    api.kubectl_apply("web", "registry.example.com/payments-web:old", manager="helm")
    run(change_request)
    assert change_request.state == "failed"
    assert not api.workload("api").exists
    assert not Event.objects.filter(type="deployments.applied").exists()


@pytest.mark.usefixtures("short_grace_period")
def test_all_workloads_are_rolled_back_when_one_fails(payments, api):
    payments.bind("payments-web", "web")
    web, backend = payments.version("payments-web"), payments.version()
    run(payments.request(web, backend))
    bad = payments.version("payments-web")
    api.fault("crash_loop", digest=bad.digest)
    change_request = payments.request(bad, payments.version())
    run(change_request)
    assert change_request.state == "failed"
    assert api.digests("web") == {web.digest}
    assert api.digests("api") == {backend.digest}


def test_removed_binding_blocks_request_before_start(payments, api):
    change_request = payments.request()
    binding = payments.staging.target.bindings.get()
    remove_binding(payments.staging, binding.pk, by=payments.oskar)
    assert run(change_request) is None
    assert change_request.state == "blocked"
    assert "no binding for payments-api" in change_request.blocking[0]
    assert not api.workload().exists


def test_image_without_uri_blocks_request(payments):
    change_request = payments.submit(payments.version(uri=""))
    assert change_request.state == "blocked"
    assert "without an image URI" in change_request.blocking[0]


def test_unknown_container_is_named_in_error(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind(container="sidecar", adopt=True)
    change_request = scenario.request()
    api.kubectl_apply("api", "registry.example.com/payments-api:old")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert (
        "has no container sidecar. Bind the artifact to one of its containers: app"
        in deployment.reason
    )


def test_environment_without_target_fails_with_instructions(scenario):
    change_request = scenario.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "has no deployment target. Configure one" in deployment.reason


def test_deleted_namespace_fails_deployment(scenario, api):
    scenario.on_cluster(api.url, namespace="nowhere")
    scenario.bind()
    api.namespace("nowhere")
    change_request = scenario.request()
    api.delete_namespace("nowhere")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "Namespace nowhere does not exist" in deployment.reason


@pytest.mark.usefixtures("short_grace_period")
def test_rollback_resumes_when_worker_dies(deployed, api, monkeypatch, before):
    from deployments.executors.kubernetes import images  # noqa: PLC0415 -- patched by this test

    bad = deployed.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = deployed.request(bad)

    class KilledError(BaseException):
        pass

    def killed(*args):
        raise KilledError

    with monkeypatch.context() as patched:
        patched.setattr(images, "require_rollback_complete", killed)
        patched.setattr("deployments.runner.deploy.release_lease", lambda work: None)
        with pytest.raises(KilledError):
            run(change_request)
    deployment = change_request.deployments.get()
    assert deployment.state == "running"
    assert "crash" in deployment.reason.lower()
    expire_lease(deployment)
    deployment = run(change_request, "celery@two")
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert api.digests() == {before.digest}
    assert Event.objects.filter(type="deployments.put_back").count() == 1
