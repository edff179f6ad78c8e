"""Successful deployments to a cluster, verified pod by pod."""

import pytest

from audit.models import Event
from deployments.models import Deployment
from tests.deployments.scenario import expire_lease, get_step_states, run

ALL_STEPS_DONE = [("plan", "done"), ("apply", "done"), ("roll_out", "done"), ("verify", "done")]


def test_approved_release_is_deployed_by_digest(payments, api):
    version = payments.version()
    change_request = payments.request(version)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert deployment.state == "succeeded"
    assert get_step_states(deployment) == ALL_STEPS_DONE
    assert api.digests() == {version.digest}


def test_each_step_records_its_event_in_order(payments):
    change_request = payments.request()
    run(change_request)
    stream = Event.objects.filter(stream=change_request.audit_stream).order_by("stream_seq")
    types = [
        event.type for event in stream if event.type.startswith(("deployments.", "releases.d"))
    ]
    assert types == [
        "releases.deploying",
        "deployments.started",
        "deployments.applied",
        "deployments.rolled_out",
        "deployments.verified",
        "deployments.succeeded",
        "releases.deployed",
    ]


def test_workload_is_annotated_with_change_request(payments, api):
    change_request = payments.request()
    run(change_request)
    annotations = api.workload().annotations
    assert annotations["gatehouse.dev/change-request"] == change_request.label
    assert annotations["gatehouse.dev/release"] == change_request.release.version
    assert annotations["gatehouse.dev/digest"] == change_request.release.content_digest


def test_missing_workload_is_created_with_binding_replicas(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind(replicas=3)
    first = scenario.request()
    run(first)
    assert first.state == "deployed"
    assert api.workload().replicas == 3
    second = scenario.request()
    run(second)
    assert second.state == "deployed"
    assert api.workload().replicas == 3


def test_two_images_are_deployed_to_two_workloads(payments, api):
    payments.bind("payments-web", "web")
    web, backend = payments.version("payments-web"), payments.version("payments-api")
    change_request = payments.request(web, backend)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.digests("web") == {web.digest}
    assert api.digests("api") == {backend.digest}
    assert [s.workload for s in deployment.steps.filter(verb="apply")] == ["api", "web"]


def test_workloads_outside_release_are_unchanged(payments, api):
    payments.bind("payments-web", "web")
    web = payments.version("payments-web")
    run(payments.request(web, payments.version()))
    backend = payments.version()
    run(payments.request(backend))
    assert api.digests("web") == {web.digest}
    assert api.digests("api") == {backend.digest}


def test_only_image_of_adopted_workload_is_changed(scenario, api):
    api.kubectl_apply("api", "registry.example.com/payments-api:old", replicas=2)
    scenario.on_cluster(api.url)
    scenario.bind(adopt=True)
    version = scenario.version()
    change_request = scenario.request(version)
    deployment = run(change_request)
    assert change_request.state == "deployed", deployment.reason
    assert api.workload().replicas == 2
    assert api.digests() == {version.digest}


@pytest.mark.parametrize("step", ["plan", "apply", "roll_out", "verify"])
def test_another_worker_resumes_after_any_step(payments, api, monkeypatch, step):
    from deployments.executors.kubernetes import executor as kubernetes  # noqa: PLC0415 -- patched by this test

    version = payments.version()
    change_request = payments.request(version)
    module, name = {
        "plan": (kubernetes.apply_step, "apply"),
        "apply": (kubernetes.rollout_step, "roll_out"),
        "roll_out": (kubernetes.verify_step, "verify"),
        "verify": (kubernetes.verify_step, "summarize_verification"),
    }[step]

    class KilledError(BaseException):
        pass

    def killed(*args):
        raise KilledError

    with monkeypatch.context() as patched:
        patched.setattr(module, name, killed)
        patched.setattr(
            "deployments.runner.deploy.release_lease", lambda work: None
        )  # a dead worker cannot
        with pytest.raises(KilledError):
            run(change_request, "celery@one")
    deployment = Deployment.objects.get()
    assert (
        run(change_request, "celery@two").state == "running"
    )  # the first worker's lease is still valid
    expire_lease(deployment)
    deployment = run(change_request, "celery@two")
    assert deployment.state == "succeeded"
    assert get_step_states(deployment) == ALL_STEPS_DONE
    assert api.digests() == {version.digest}
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types.count("deployments.taken_over") == 1
    assert types.count("deployments.applied") == 1
    assert types.count("releases.deployed") == 1
