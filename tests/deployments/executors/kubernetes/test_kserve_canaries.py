"""KServe canaries on clusters with and without traffic splitting."""

import pytest

from audit.models import Event
from deployments.clients import inference
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.clients.serving import Predictor, ServingMode, ServingSpec
from deployments.models import WorkloadBinding
from devkit.sandbox_cluster import crds
from tests.deployments.executors.kubernetes.test_kserve import deploy_with_canary
from tests.deployments.scenario import run

FRAUD = Workload("payments", "fraud", WorkloadKind.INFERENCE_SERVICE)
STABLE = Predictor("s3://models/fraud/1", "sklearn", annotations={"gatehouse.dev/release": "1"})
NEW = Predictor("s3://models/fraud/2", "mlflow", replicas=3, name="m1", annotations={"a": "b"})


def build_manifest(*serving, **options):
    return inference.build_manifest(FRAUD, ServingSpec(*serving, **options))


def replica_counts(body):
    predictor, (challenger,) = body["spec"]["predictor"], body["spec"]["canary"]
    return predictor.get("minReplicas"), challenger["predictor"]["minReplicas"]


@pytest.mark.parametrize(
    "body",
    [
        build_manifest(STABLE),
        build_manifest(NEW, ServingMode.KNATIVE),
        build_manifest(STABLE, ServingMode.STANDARD, NEW, 10),
        build_manifest(STABLE, ServingMode.KNATIVE, NEW, 10),
        build_manifest(STABLE, stopped=True),
        build_manifest(Predictor("s3://m", "sklearn", runtime="kserve-mlserver", replicas=0)),
    ],
    ids=["one", "knative", "canary", "knative canary", "stopped", "runtime"],
)
def test_manifests_match_published_crd(body):
    assert crds.find_violations("inferenceservices", body) == []
    assert crds.find_undeclared_field("inferenceservices", body) == ""


@pytest.mark.parametrize(
    ("replicas", "max_replicas", "canary_replicas", "expected"),
    [
        (None, 0, None, (2, 1)),
        (None, 0, 3, (4, 3)),
        (4, 0, 2, (6, 2)),
        (4, 5, 3, (5, 1)),
        (4, 4, 3, (4, 1)),
        (1, 1, 1, (1, 1)),
    ],
)
def test_canary_never_has_more_replicas_than_predictor(
    replicas, max_replicas, canary_replicas, expected
):
    """KServe subtracts the canary's replicas from the predictor's, so the predictor gets the sum."""
    stable = Predictor("s3://m/1", "sklearn", replicas=replicas, most=max_replicas)
    body = build_manifest(
        stable, ServingMode.STANDARD, Predictor("s3://m/2", "sklearn", replicas=canary_replicas), 10
    )
    assert replica_counts(body) == expected


def test_replica_count_set_by_another_manager_is_preserved():
    live = build_manifest(STABLE)
    live["spec"]["predictor"]["minReplicas"] = 4
    fields = {"f:spec": {"f:predictor": {"f:minReplicas": {}}}}
    live["metadata"]["managedFields"] = [{"manager": "kubectl-edit", "fieldsV1": fields}]
    stable = inference.parse_serving_state(FRAUD, live).predictor
    assert replica_counts(build_manifest(stable, ServingMode.STANDARD, NEW, 10)) == (4, 1)


def test_mlflow_model_uses_runtime_chosen_by_kserve(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind_model(model_format="mlflow")
    deployment = run(scenario.request(scenario.model()))
    assert deployment.state == "succeeded", deployment.reason


@pytest.mark.usefixtures("short_grace_period")
def test_canary_that_receives_no_traffic_fails(scenario, api):
    """KServe 0.20.0 reports the canary as ready with its percentage but routes no traffic to it."""
    first = deploy_with_canary(scenario, api, "Standard", 10)
    api.fault("unsplit_routes")
    deployment = run(scenario.request(scenario.model()))
    assert deployment.state == "failed"
    assert "receives 0% of the traffic instead of 10%" in deployment.reason
    assert "The previous version was restored." in deployment.reason
    assert not Event.objects.filter(type="deployments.shifted").exists()
    assert api.serves() == {first.uri}


def test_cluster_without_traffic_splitting_blocks_request(scenario, api):
    api.fault("no_routes")
    first = deploy_with_canary(scenario, api, "Standard", 10)
    generation = api.service()["metadata"]["generation"]
    change_request = scenario.submit(scenario.model())
    assert change_request.state == "blocked"
    assert "the service has no HTTPRoute" in change_request.blocking[0]
    assert api.service()["metadata"]["generation"] == generation
    assert api.serves() == {first.uri}


@pytest.mark.usefixtures("short_grace_period")
def test_canary_creation_failure_reports_controller_message(scenario, api):
    """The service's status does not report a canary that cannot be created."""
    first = deploy_with_canary(scenario, api, "Standard", 10)
    WorkloadBinding.objects.update(model_format="xgboost")
    deployment = run(scenario.request(scenario.model()))
    assert deployment.state == "failed"
    assert "runtime kserve-sklearnserver does not support" in deployment.reason
    assert api.serves() == {first.uri}


def test_new_model_at_same_uri_is_deployed_in_place(scenario, api):
    """KServe renames a predictor only when its storage URI also changes."""
    first = deploy_with_canary(scenario, api, "Standard", 10)
    deployment = run(scenario.request(scenario.model(uri=first.uri)))
    assert deployment.state == "succeeded", deployment.reason
    assert "canary" not in api.service()["spec"]
