"""A release with an image and a model deploys both or neither."""

import pytest
from django.urls import reverse
from django.utils import timezone

from assurance.point_in_time.history import EventHistory
from assurance.point_in_time.past_deployments import get_past_deployment
from audit.models import Event
from deployments.actions.remove_binding import remove_binding
from deployments.actions.retire_artifact import retire_artifact
from deployments.clients.cluster import ClusterRejected, ClusterUnavailable
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.saved_scenarios import (
    deploy_bundle,
    save_deployed_bundle,
    save_failed_rollback,
)
from tests.deployments.scenario import expire_lease, run
from tests.support.cached_fixtures import cached_fixture
from tests.support.state_history import forget_history


@pytest.fixture
def empty(scenario, api):
    """Staging with bindings for an API image and the model that it calls."""
    scenario.on_cluster(api.url)
    scenario.bind()
    scenario.bind_model()
    return scenario


@cached_fixture
def cached_deployed_bundle(cached_scenario):
    return save_deployed_bundle(cached_scenario)


@pytest.fixture
def bundle(cached_deployed_bundle, api):
    """Staging after an image and a model were deployed together."""
    return cached_deployed_bundle.resume(api.url)


@pytest.fixture
def first(cached_deployed_bundle):
    """The image and the model that run in the ``bundle`` scenario."""
    return cached_deployed_bundle.result


def test_bundle_deploys_image_and_model_together(empty, api):
    image, model = deploy_bundle(empty)
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    state = get_deployed_state(empty.staging.pk)
    assert {item.artifact: item.verified for item in state.runs} == {
        "payments-api": True,
        "fraud-model": True,
    }
    assert Event.objects.filter(type="releases.deployed").count() == 1


def test_point_in_time_view_includes_model_after_image_only_deployment(bundle):
    run(bundle.request(bundle.version()))
    past = get_past_deployment(bundle.staging, EventHistory("payments", timezone.now()))
    assert {item.version.artifact.name for item in past.runs} == {"payments-api", "fraud-model"}


def test_unbound_artifact_stays_deployed_until_it_is_retired(bundle):
    run(bundle.request(bundle.version()))
    assert "fraud-model" in get_deployed_state(bundle.staging.pk).by_artifact
    remove_binding(
        bundle.staging, bundle.staging.target.bindings.get(workload="fraud").pk, by=bundle.oskar
    )
    run(bundle.request(bundle.version()))
    assert "fraud-model" in get_deployed_state(bundle.staging.pk).by_artifact
    retire_artifact(bundle.staging, artifact="fraud-model", reason="Stopped.", by=bundle.oskar)
    assert set(get_deployed_state(bundle.staging.pk).by_artifact) == {"payments-api"}


def test_image_only_release_keeps_deployed_model(bundle, api, first):
    _, model = first
    image = bundle.version()
    run(bundle.request(image))
    assert api.serves() == {model.uri}
    assert {item.digest for item in get_deployed_state(bundle.staging.pk).runs} == {
        image.digest,
        model.digest,
    }


@pytest.mark.usefixtures("short_grace_period")
def test_model_failure_rolls_back_image(bundle, api, first):
    image, model = first
    bad = bundle.model()
    api.fault("model_load", address=bad.uri)
    change_request = bundle.request(bundle.version(), bad)
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "KServe cannot serve the model" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    rollback_events = Event.objects.filter(type="deployments.put_back")
    assert {event.facts["data"]["workload"] for event in rollback_events} == {
        "Deployment payments/api",
        "InferenceService payments/fraud",
    }


@pytest.mark.usefixtures("short_grace_period")
def test_image_failure_rolls_back_model(bundle, api, first):
    image, model = first
    bad = bundle.version()
    api.fault("crash_loop", digest=bad.digest)
    change_request = bundle.request(bad, bundle.model())
    run(change_request)
    assert change_request.state == "failed"
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}


def test_unloadable_model_uri_blocks_whole_bundle(bundle, api, first):
    image, model = first
    change_request = bundle.submit(bundle.version(), bundle.model(uri="models:/fraud/3"))
    assert change_request.state == "blocked"
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    assert Event.objects.filter(type="deployments.applied").count() == 2, (
        "only the first bundle was applied"
    )


@pytest.mark.usefixtures("short_grace_period")
def test_failed_first_bundle_leaves_no_pods(empty, api):
    bad = empty.model()
    api.fault("model_load", address=bad.uri)
    change_request = empty.request(empty.version(), bad)
    deployment = run(change_request)
    assert change_request.state == "failed", deployment.reason
    assert api.workload().replicas == 0
    assert api.service()["metadata"]["annotations"]["serving.kserve.io/stop"] == "true"
    api.clear_faults()
    again = empty.request(empty.version(), good := empty.model())
    deployment = run(again)
    assert again.state == "deployed", deployment.reason
    assert api.serves() == {good.uri}


class KilledError(BaseException):
    """Simulates the death of a worker."""


def test_deployment_resumes_when_worker_dies_between_applies(bundle, api, monkeypatch):
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    image, model = bundle.version(), bundle.model()
    change_request = bundle.request(image, model)
    real_apply = InferenceServiceDeployer.apply

    def killed(self, *args, dry_run=False):
        if not dry_run:
            raise KilledError
        return real_apply(self, *args, dry_run=True)

    with monkeypatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "apply", killed)
        patched.setattr("deployments.runner.deploy.release_lease", lambda work: None)
        with pytest.raises(KilledError):
            run(change_request)
    assert api.workload().images["app"].endswith(image.digest), "the first apply was made"
    deployment = change_request.deployments.first()
    expire_lease(deployment)
    deployment = run(change_request, "celery@two")
    assert (change_request.state, deployment.state) == ("deployed", "succeeded")
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types.count("deployments.taken_over") == 1
    assert types.count("deployments.applied") == 4
    assert types.count("releases.deployed") == 2


def test_deployment_retries_when_cluster_fails_between_applies(bundle, api, monkeypatch):
    image, model = bundle.version(), bundle.model()
    change_request = bundle.request(image, model)
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    real_apply = InferenceServiceDeployer.apply

    def apply_during_outage(self, *args, dry_run=False):
        if not dry_run:
            api.fault("error", status=503, method="PATCH", requests=1)
        return real_apply(self, *args, dry_run=dry_run)

    with monkeypatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "apply", apply_during_outage)
        deployment = run(change_request)
    assert api.workload().images["app"].endswith(image.digest), "the first apply was made"
    assert deployment.state == "running"
    assert deployment.try_again_at is not None
    deployment.try_again_at = None
    deployment.save()
    expire_lease(deployment)
    deployment = run(change_request, "celery@two")
    assert (change_request.state, deployment.state) == ("deployed", "succeeded")
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    assert Event.objects.filter(type="releases.deployed").count() == 2


# Failed rollbacks


@cached_fixture
def cached_failed_rollback(cached_scenario):
    return save_failed_rollback(cached_scenario)


@pytest.fixture
def unknown(cached_failed_rollback, api):
    """Staging after a second bundle failed, and the cluster refused to roll back its image."""
    return cached_failed_rollback.resume(api.url)


@pytest.fixture
def failed(cached_failed_rollback):
    """The change request of that bundle."""
    return ChangeRequest.objects.get(pk=cached_failed_rollback.result[2])


def test_partial_rollback_reports_failed_workload_and_restores_the_rest(
    unknown, api, cached_failed_rollback, failed
):
    image, model, _ = cached_failed_rollback.result
    deployment = failed.deployments.get()
    assert (failed.state, deployment.state) == ("failed", "failed")
    assert "api could not be rolled back: The cluster rejected" in deployment.reason
    assert "The previous version was restored." not in deployment.reason
    assert api.serves() == {model.uri}
    assert api.digests() != {image.digest}


def test_failed_rollback_shows_unknown_state_on_pages_and_api(unknown, client, failed):
    state = get_deployed_state(unknown.staging.pk)
    assert not state.verified
    assert not any(item.verified for item in state.runs)
    [doubt] = state.doubts
    assert doubt.number == failed.number
    assert doubt.artifacts == ("fraud-model", "payments-api")
    client.force_login(unknown.oskar)
    message = f"{failed.label} did not complete and may not have been fully rolled back"
    page = reverse("deployments:environment", args=["payments", "staging"])
    html = client.get(page).content.decode()
    assert message in html
    assert "digests verified at deployment" not in html
    assert message in client.get(reverse("portal:project", args=["payments"])).content.decode()
    data = client.get("/api/v1/projects/payments/environments/staging/").json()
    assert data["runs"] == []
    assert len(data["should_run"]) == 2
    assert data["doubts"][0].startswith(message)


def test_failed_rollback_offers_redeploying_last_release(unknown, client):
    release = ChangeRequest.objects.get(state="deployed").release
    client.force_login(factories.admin())
    offer = f"Redeploy {release.version}"
    environment = reverse("deployments:environment", args=["payments", "staging"])
    pages = environment, reverse("portal:project", args=["payments"])
    for page in pages:
        html = client.get(page).content.decode()
        assert "Unknown state" in html
        assert offer in html
        assert "Promote" not in html
    again = unknown.submit(release=release)
    for page in pages:
        assert offer not in client.get(page).content.decode()
    run(again)
    html = client.get(environment).content.decode()
    assert "Unknown state" not in html
    assert offer not in html


def test_later_request_warns_about_unknown_state(unknown, client, failed):
    later = unknown.submit(unknown.version())
    client.force_login(unknown.oskar)

    def shows_warning(request):
        url = reverse("portal:change-request", args=[request.number])
        return "Live state unknown" in client.get(url).content.decode()

    assert shows_warning(later)
    assert not shows_warning(failed), "the failed request shows its own error instead"
    run(later)
    assert not shows_warning(later)


def test_deployment_resolves_unknown_state_of_its_own_artifacts(unknown):
    run(unknown.request(unknown.version()))
    state = get_deployed_state(unknown.staging.pk)
    assert [doubt.artifacts for doubt in state.doubts] == [("fraud-model",)]
    assert {item.artifact: item.verified for item in state.runs} == {
        "payments-api": True,
        "fraud-model": False,
    }
    run(unknown.request(unknown.model()))
    assert get_deployed_state(unknown.staging.pk).doubts == ()


def unbind_model(scenario):
    binding = scenario.staging.target.bindings.get(workload_kind="InferenceService")
    remove_binding(scenario.staging, binding.pk, by=scenario.oskar)


def test_unbound_model_stays_in_unknown_state(unknown, failed):
    unbind_model(unknown)
    assert run(unknown.request(unknown.version(), unknown.model())).state == "succeeded"
    state = get_deployed_state(unknown.staging.pk)
    assert [(doubt.number, doubt.artifacts) for doubt in state.doubts] == [
        (failed.number, ("fraud-model",))
    ]


def test_model_that_was_not_applied_is_not_in_unknown_state(unknown, failed):
    deployment = failed.deployments.get()
    assert deployment.steps.filter(workload="fraud", verb="verify").delete()[0] == 1  # not planned
    forget_history()
    assert [doubt.artifacts for doubt in get_deployed_state(unknown.staging.pk).doubts] == [
        ("payments-api",)
    ]


@pytest.mark.parametrize("executor", ["manual", "webhook"])
def test_reported_success_resolves_unknown_state_for_whole_release(unknown, executor):
    change_request = unknown.request(unknown.version(), unknown.model())
    reported = Deployment.objects.create(
        change_request=change_request,
        environment=unknown.staging,
        state=DeploymentState.SUCCEEDED,
        give_up_at=timezone.now(),
        lease_until=timezone.now(),
        finished_at=timezone.now(),
    )
    steps = {"manual": ["attest"], "webhook": ["call", "attest"]}[executor]
    for position, verb in enumerate(steps, start=1):
        reported.steps.create(position=position, verb=verb, title=verb, state=StepState.DONE)
    state = get_deployed_state(unknown.staging.pk)
    assert state.doubts == ()
    assert not state.verified


def test_skipped_rollback_leaves_unknown_state(unknown):
    DeploymentStep.objects.filter(verb="put_back").update(state=StepState.SKIPPED)
    forget_history()
    assert get_deployed_state(unknown.staging.pk).doubts


def test_later_failures_do_not_hide_unknown_state(unknown, failed):
    for _ in range(21):
        later = Deployment.objects.get(change_request=failed)
        later.pk, later.change_request = None, unknown.request(unknown.version())
        later.state = DeploymentState.FAILED
        later.save(force_insert=True)
    assert [doubt.number for doubt in get_deployed_state(unknown.staging.pk).doubts] == [
        failed.number
    ]


@pytest.mark.usefixtures("short_grace_period")
def test_successful_rollback_leaves_no_unknown_state(bundle, api):
    bad = bundle.model()
    api.fault("model_load", address=bad.uri)
    run(bundle.request(bundle.version(), bad))
    state = get_deployed_state(bundle.staging.pk)
    assert state.doubts == ()
    assert all(item.verified for item in state.runs)


# Cluster outages during a deployment


def retry_until_finished(change_request):
    """Retry as the periodic sweep does until the deployment ends."""
    for _ in range(20):
        deployment = run(change_request)
        if deployment.is_finished:
            return deployment
    raise AssertionError(deployment)


def test_image_is_rolled_back_when_model_apply_times_out(bundle, api, first):
    image, model = first
    change_request = bundle.request(bundle.version(), bundle.model())
    inject_fault = api.fault  # KServe's admission webhook fails after the plan step
    from deployments.executors.kubernetes import apply_step  # noqa: PLC0415 -- patched by this test

    apply = apply_step.apply

    def apply_during_outage(*args):
        inject_fault("error", status=500, method="PATCH", path="/inferenceservices/", requests=1)
        return apply(*args)

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(apply_step, "apply", apply_during_outage)
        deployment = run(change_request)
    deployment.give_up_at = timezone.now()
    deployment.save(update_fields=["give_up_at"])
    deployment = retry_until_finished(change_request)
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert "could not be updated within the target's timeout of 600 seconds" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    assert get_deployed_state(bundle.staging.pk).doubts == ()


def test_apply_with_lost_response_is_rolled_back(bundle, api, monkeypatch, first):
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    image, model = first
    change_request = bundle.request(bundle.version(), bundle.model())
    real_apply, calls = InferenceServiceDeployer.apply, []

    def lost_then_refused(self, *args, dry_run=False):
        if dry_run:
            return real_apply(self, *args, dry_run=True)
        calls.append(1)
        if len(calls) == 1:
            real_apply(self, *args)
            raise ClusterUnavailable("The answer was lost.")
        raise ClusterRejected("You may not do this any more.")

    with monkeypatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "apply", lost_then_refused)
        run(change_request)
        deployment = run(change_request)
    assert deployment.state == "failed"
    assert "You may not do this any more. The previous version was restored." in deployment.reason
    assert api.digests() == {image.digest}
    assert api.service()["spec"]["predictor"]["model"]["storageUri"] == model.uri
    assert api.serves() == {model.uri}


def test_rejected_apply_is_not_rolled_back(bundle, api, monkeypatch):
    from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer  # noqa: PLC0415 -- patched by this test

    change_request = bundle.request(bundle.version(), bundle.model())
    real_apply = InferenceServiceDeployer.apply

    def refused(self, *args, dry_run=False):
        if not dry_run:
            raise ClusterRejected("You may not do this.")
        return real_apply(self, *args, dry_run=True)

    with monkeypatch.context() as patched:
        patched.setattr(InferenceServiceDeployer, "apply", refused)
        deployment = run(change_request)
    rolled_back = deployment.steps.filter(verb="put_back").values_list("workload", flat=True)
    assert list(rolled_back) == ["api"]
    assert deployment.steps.get(verb="apply", workload="fraud").sentence == "You may not do this."


# Rollback requests


@pytest.mark.parametrize("mode", ["Standard", "Knative"])
def test_bundle_rollback_skips_canary_steps(scenario, api, mode):
    scenario.on_cluster(api.url)
    scenario.bind()
    scenario.bind_model(serving_mode=mode, canary_percents=[10, 50])
    image, model = deploy_bundle(scenario)
    first = ChangeRequest.objects.get().release
    deploy_bundle(scenario)
    rollback = scenario.submit(release=first, kind="rollback")
    deployment = run(rollback)
    assert rollback.state == "deployed", deployment.reason
    assert api.digests() == {image.digest}
    assert api.serves() == {model.uri}
    verbs = list(deployment.steps.values_list("verb", flat=True))
    assert "shift" not in verbs
    assert "promote" in verbs


def test_request_page_shows_image_and_model_bindings(empty, client):
    change_request = empty.submit(empty.version(), empty.model())
    client.force_login(empty.oskar)
    url = reverse("portal:change-request", args=[change_request.number])
    page = client.get(url, {"tab": "changes"}).text
    assert "Deployment api, container app" in page
    assert "InferenceService fraud" in page
    assert (
        "payments-api runs in api/app; fraud-model runs in fraud"
        in client.get(url, {"tab": "evidence"}).text
    )
