"""Pages and the API claim only what was applied, compared or is being observed."""

import pytest
from django.utils import timezone

from deployments.actions.record_live_state import record_live_state
from deployments.actions.retire_environment import retire_environment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Target
from deployments.observation.cache import NamespaceObservation, ObservationResult
from deployments.observation.objects import ObservedImage
from deployments.runner.watcher import acquire_leadership
from deployments.status.summary import describe_deployment
from models_registry.models import Finding
from tests import factories
from tests.deployments.executors.kubernetes.test_kserve import mark_imported
from tests.deployments.findings.test_findings import SimulatedWatcher, drifted_spec, image
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client

PROJECT = "/projects/payments/"
STAGING = f"{PROJECT}environments/staging/"
DIGEST = f"sha256:{'a' * 64}"


def read(path="", **params):
    response = create_api_client(factories.person("audrey")).get(f"/api/v1{STAGING}{path}", params)
    assert response.status_code == 200, response.json()
    return response.json()


def names(rows):
    return [row["artifact"] for row in rows]


@pytest.fixture
def html(client, scenario):
    client.force_login(factories.person("audrey"))
    return lambda path, **params: client.get(path, params).content.decode()


def deploy(scenario, *versions):
    request = scenario.request(*versions)
    deployment = run(request)
    assert deployment.state == "succeeded", deployment.reason
    return request


def test_chart_and_values_without_a_binding_are_not_shown_as_deployed(payments, html):
    chart, values = payments.version("chart", kind="chart"), payments.version("values", kind="file")
    request = deploy(payments, payments.version(), chart, values)
    environment, now = read(), timezone.now().isoformat()
    assert names(environment["runs"]) == names(read("at/", time=now)["runs"]) == ["payments-api"]
    assert {row["artifact"]: row["status"] for row in environment["verification"]} == {
        "chart": "not_applied",
        "payments-api": "compared",
        "values": "not_applied",
    }
    for page in (html(STAGING), html(f"{STAGING}at/", time=now)):
        assert f"Not applied: {chart}" in page
        assert "digests verified at deployment" not in page
        assert chart.digest not in page
    assert chart.digest not in html(PROJECT)
    assert html(f"/change-requests/{request.number}/").count("Not applied: the target") == 2
    assert describe_deployment(request) == (
        "Not applied: chart, values. Compared by digest: payments-api."
    )


def test_comparison_of_one_artifact_does_not_vouch_for_a_manual_deployment(payments, api, html):
    payments.set_executor("manual")
    manual = payments.request(payments.version("worker"))
    submit_manual_result(
        run(manual).pk, result="succeeded", comment="done", by=factories.person("priya")
    )
    assert describe_deployment(manual) == "Not verified: worker."
    payments.on_cluster(api.url)
    deploy(payments, payments.version())
    assert "digests verified at deployment" not in html(STAGING)


@pytest.mark.parametrize("change", ["manual", "namespace", "retired"])
def test_observation_ends_when_target_is_no_longer_watched(payments, api, html, change):
    version = payments.version()
    deploy(payments, version)
    acquire_leadership("a watcher")
    watcher, old_target = SimulatedWatcher(payments), Target.objects.get()
    assert watcher.see(image(version.digest), specified=drifted_spec())
    payments.on_cluster(api.url, timeout_seconds=300)
    assert read()["observed"]["is_known"]
    if change == "manual":
        payments.set_executor("manual")
    elif change == "namespace":
        payments.on_cluster(api.url, namespace="payments-next")
    else:
        retire_environment(payments.staging, reason="Unused.", by=payments.oskar)
    late = ObservationResult(NamespaceObservation((image(version.digest),), ()))
    assert record_live_state(old_target, late) is None
    assert not read()["observed"]["is_known"]
    assert not read("snapshots/", at=timezone.now().isoformat())["results"][0]["is_known"]
    assert not Finding.objects.unsettled().exists()
    assert "In sync" not in html(PROJECT)


def test_observation_of_a_target_that_was_switched_before_the_upgrade_is_not_current(payments):
    acquire_leadership("a watcher")
    SimulatedWatcher(payments).see(image(DIGEST))
    Target.objects.update(executor="manual", cluster=None, namespace="")
    assert "not watched" in read()["observed"]["why_not"]


@pytest.fixture
def serving(scenario, api):
    """Deploy a model, and let the watcher see it at an address."""
    scenario.on_cluster(api.url)
    scenario.bind_model()
    acquire_leadership("a watcher")

    def serve(model, address=""):
        deploy(scenario, model)
        observed = ObservedImage(
            "InferenceService", "fraud", "", address or model.uri, model.digest
        )
        record_live_state(
            Target.objects.get(), ObservationResult(NamespaceObservation((observed,), ()))
        )

    return serve


@pytest.mark.parametrize(
    ("uri", "status"),
    [
        ("hf://acme/fraud", "digest_unverified"),
        ("hf://acme/fraud:main", "digest_unverified"),
        ("s3://models/fraud/1/", "digest_unverified"),
        (f"oci://registry.example.com/fraud@sha256:{'b' * 64}", "digest_unverified"),
        (f"oci://registry.example.com/fraud@{DIGEST}", "compared"),
        (f"hf://acme/fraud:{'c' * 40}", "address_pinned"),
    ],
)
def test_claimed_model_digest_is_verified_only_by_a_pinned_address(
    scenario, serving, html, uri, status
):
    serving(scenario.model(uri=uri, digest=DIGEST))
    is_verified, environment = status != "digest_unverified", read()
    assert environment["verification"][0]["status"] == status
    assert bool(environment["runs"]) == is_verified
    assert ("In sync" in html(STAGING)) == ("In sync" in html(PROJECT)) == is_verified
    [past] = read("at/", time=timezone.now().isoformat())["runs"]
    assert (past["verified"] is not None) == is_verified


def test_model_whose_files_were_read_is_verified(scenario, serving, html):
    model = scenario.model()
    serving(mark_imported(model, download_uri=model.uri))
    assert read()["verification"][0]["status"] == "compared"
    assert "In sync" in html(STAGING)


def test_approved_digest_annotation_on_another_address_is_not_approved(scenario, serving):
    serving(scenario.model(uri=f"hf://acme/fraud:{'c' * 40}"), address="hf://someone/else")
    assert read()["observed"]["images"][0]["approved_by"] is None
