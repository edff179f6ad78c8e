"""A definite no: the cluster's own reason on the page, and what ran before runs on."""

import pytest

from audit.models import Event
from deployments.actions.remove_binding import remove_binding
from tests.deployments.scenario import abandon, run, steps_of


def running_before(ground):
    version = ground.version()
    change_request = ground.request(version)
    run(change_request)
    assert change_request.state == "deployed"
    return version


def test_an_image_that_cannot_be_pulled_fails_with_the_clusters_own_reason(payments, api):
    before = running_before(payments)
    bad = payments.version()
    api.fault("image_pull", digest=bad.digest, message="manifest unknown")
    change_request = payments.request(bad)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert "ImagePull" in deployment.reason
    assert "manifest unknown" in deployment.reason
    assert "What ran before was put back." in deployment.reason
    assert api.digests() == {before.digest}


def test_after_a_failure_the_old_pods_never_stopped(payments, api):
    running_before(payments)
    old = {each.pod for each in api.running().containers}
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    change_request = payments.request(bad)
    run(change_request)
    assert change_request.state == "failed"
    assert {each.pod for each in api.running().containers if not each.terminating} == old


def test_the_steps_show_what_failed_and_what_was_put_back(payments, api):
    running_before(payments)
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest, exit_code=3)
    deployment = run(payments.request(bad))
    assert steps_of(deployment) == [
        ("plan", "done"),
        ("apply", "done"),
        ("roll_out", "failed"),
        ("verify", "skipped"),
        ("put_back", "done"),
    ]
    assert "exit code 3" in deployment.steps.get(verb="roll_out").sentence


def test_an_image_that_crashes_soon_after_it_was_ready_is_not_deployed(payments, api, settings):
    settings.CARRY_OUT_STEADY_SECONDS = 3
    before = running_before(payments)
    soon = payments.version()
    api.fault("short_lived", digest=soon.digest, delay=1)
    change_request = payments.request(soon)
    run(change_request)
    assert change_request.state == "failed"
    assert api.digests() == {before.digest}


def test_a_deployment_that_the_portal_makes_counts_only_pods_that_stay_ready(
    payments, api, settings
):
    settings.CARRY_OUT_STEADY_SECONDS = 1
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.spec()["minReadySeconds"] == 1


def test_pods_that_the_namespace_does_not_admit_are_refused_before_anybody_signs(ground, api):
    api.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"})
    ground.on_cluster(api.url)
    ground.bind()
    change_request = ground.asked()
    assert change_request.state == "blocked"
    assert "Pod Security standard restricted:latest" in change_request.blocking[0]


def test_pods_that_it_no_longer_admits_are_refused_before_anything_is_applied(payments, api):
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


def test_a_binding_carries_the_security_context_that_the_namespace_asks_for(ground, api):
    api.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"})
    ground.on_cluster(api.url)
    ground.bind(security_context=RESTRICTED)
    change_request = ground.request()
    assert (
        change_request.statement.document["target"]["bindings"][0]["security_context"] == RESTRICTED
    )
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    (container,) = api.spec()["template"]["spec"]["containers"]
    assert container["securityContext"] == RESTRICTED


def test_pods_that_are_refused_without_a_warning_end_the_rollout_at_once(payments, api, settings):
    settings.CARRY_OUT_PATIENCE_SECONDS = 600
    before = running_before(payments)
    standard = "pod-security.kubernetes.io"
    api.namespace(labels={f"{standard}/enforce": "restricted", f"{standard}/warn": "privileged"})
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "violates PodSecurity" in deployment.reason
    assert api.digests() == {before.digest}


def test_a_quota_that_takes_no_new_pods_ends_the_rollout_soon(payments, api):
    before = running_before(payments)
    api.quota(pods=1)
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "exceeded quota: small, requested: pods=1" in deployment.reason
    assert api.digests() == {before.digest}


def test_a_pod_that_runs_another_digest_than_the_approved_one_fails(payments, api):
    before = running_before(payments)
    version = payments.version()
    api.fault("wrong_digest", digest=version.digest)
    change_request = payments.request(version)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert f"{version.digest} was approved" in deployment.reason
    assert dict(steps_of(deployment))["verify"] == "failed"
    assert api.digests() == {before.digest}


def test_an_image_that_never_becomes_ready_fails_when_the_targets_time_is_over(ground, api):
    ground.on_cluster(api.url, timeout_seconds=10)
    ground.bind()
    before = running_before(ground)
    slow = ground.version()
    api.fault("never_ready", digest=slow.digest)
    change_request = ground.request(slow)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "not rolled out within 10 seconds" in deployment.reason
    assert before.digest in api.digests()


def test_a_workload_created_for_a_failed_deployment_is_left_without_pods_until_the_next(
    payments, api
):
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = payments.request(bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "no pods, as before" in deployment.steps.get(verb="put_back").sentence
    assert api.workload().replicas == 0
    good = payments.version()
    after = payments.request(good)
    run(after)
    assert after.state == "deployed"
    assert api.digests() == {good.digest}


def test_an_image_by_tag_that_ran_before_us_is_put_back_by_its_tag(ground, api):
    api.by_kubectl("api", "registry.example.com/payments-api:old")
    ground.on_cluster(api.url)
    ground.bind(adopt=True)
    bad = ground.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = ground.request(bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert api.workload().images["app"] == "registry.example.com/payments-api:old"
    assert "payments-api:old" in deployment.steps.get(verb="put_back").sentence


def test_a_field_of_another_manager_is_not_taken_without_leave(ground, api):
    ground.on_cluster(api.url)
    ground.bind()
    change_request = ground.request()
    api.by_kubectl("api", "registry.example.com/payments-api:old", manager="helm")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "helm" in deployment.reason
    assert steps_of(deployment)[0] == ("plan", "failed")
    assert api.workload().images["app"] == "registry.example.com/payments-api:old"


def test_if_one_of_two_is_refused_neither_is_applied(payments, api):
    payments.bind("payments-web", "web")
    change_request = payments.request(payments.version(), payments.version("payments-web"))
    api.by_kubectl("web", "registry.example.com/payments-web:old", manager="helm")
    run(change_request)
    assert change_request.state == "failed"
    assert not api.workload("api").exists
    assert not Event.objects.filter(type="deployments.applied").exists()


def test_if_one_of_two_cannot_start_both_are_put_back(payments, api):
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


def test_an_image_that_is_no_longer_bound_is_found_out_before_anything_begins(payments, api):
    change_request = payments.request()
    binding = payments.staging.target.bindings.get()
    remove_binding(payments.staging, binding.pk, by=payments.oskar)
    assert run(change_request) is None
    assert change_request.state == "blocked"
    assert "bound to payments-api" in change_request.blocking[0]
    assert not api.workload().exists


def test_an_image_without_an_address_blocks_and_says_so(payments):
    change_request = payments.asked(payments.version(uri=""))
    assert change_request.state == "blocked"
    assert "without the address" in change_request.blocking[0]


def test_a_container_that_the_workload_does_not_have_is_named(ground, api):
    ground.on_cluster(api.url)
    ground.bind(container="sidecar", adopt=True)
    change_request = ground.request()
    api.by_kubectl("api", "registry.example.com/payments-api:old")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "has no container sidecar; it has app" in deployment.reason


def test_an_environment_without_a_target_fails_with_what_to_do(ground):
    change_request = ground.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "Set how it is reached" in deployment.reason


def test_a_namespace_that_is_not_there_is_the_clusters_word(ground, api):
    ground.on_cluster(api.url, namespace="nowhere")
    ground.bind()
    api.namespace("nowhere")
    change_request = ground.request()
    api.without_namespace("nowhere")
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "The cluster has no namespace nowhere." in deployment.reason


def test_a_worker_killed_while_putting_back_is_followed_by_one_that_goes_on(
    payments, api, monkeypatch
):
    from deployments.executors.kubernetes import images  # noqa: PLC0415 -- the seam of this test

    before = running_before(payments)
    bad = payments.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = payments.request(bad)

    class KilledError(BaseException):
        pass

    def killed(*args):
        raise KilledError

    with monkeypatch.context() as patched:
        patched.setattr(images, "require_restored", killed)
        patched.setattr("deployments.runner.deploy.release_lease", lambda work: None)
        with pytest.raises(KilledError):
            run(change_request)
    deployment = change_request.deployments.get()
    assert deployment.state == "running"
    assert "crash" in deployment.reason.lower()
    abandon(deployment)
    deployment = run(change_request, "celery@two")
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert api.digests() == {before.digest}
    assert Event.objects.filter(type="deployments.put_back").count() == 1
