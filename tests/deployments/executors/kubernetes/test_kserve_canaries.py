"""A new model beside the one that serves, on clusters that split requests and on those that do not."""

import pytest

from audit.models import Event
from deployments.clients import inference
from deployments.clients.cluster import Workload, WorkloadKind
from deployments.clients.serving import Predictor, ServingMode, ServingSpec
from deployments.models import WorkloadBinding
from devkit.sandbox_cluster import crds
from tests.deployments.executors.kubernetes.test_kserve import canary
from tests.deployments.scenario import run

FRAUD = Workload("payments", "fraud", WorkloadKind.INFERENCE_SERVICE)
STABLE = Predictor("s3://models/fraud/1", "sklearn", annotations={"gatehouse.dev/release": "1"})
NEW = Predictor("s3://models/fraud/2", "mlflow", replicas=3, name="m1", annotations={"a": "b"})


def sent(*serving, **more):
    return inference.build_manifest(FRAUD, ServingSpec(*serving, **more))


def pods_of(body):
    predictor, (beside,) = body["spec"]["predictor"], body["spec"]["canary"]
    return predictor.get("minReplicas"), beside["predictor"]["minReplicas"]


@pytest.mark.parametrize(
    "body",
    [
        sent(STABLE),
        sent(NEW, ServingMode.KNATIVE),
        sent(STABLE, ServingMode.STANDARD, NEW, 10),
        sent(STABLE, ServingMode.KNATIVE, NEW, 10),
        sent(STABLE, stopped=True),
        sent(Predictor("s3://m", "sklearn", runtime="kserve-mlserver", replicas=0)),
    ],
    ids=["one", "knative", "canary", "knative canary", "stopped", "runtime"],
)
def test_whatever_is_sent_fits_kserves_published_definition(body):
    assert crds.find_violations("inferenceservices", body) == []
    assert crds.find_undeclared_field("inferenceservices", body) == ""


@pytest.mark.parametrize(
    ("has", "may_have", "wants", "expected"),
    [
        (None, 0, None, (2, 1)),
        (None, 0, 3, (4, 3)),
        (4, 0, 2, (6, 2)),
        (4, 5, 3, (5, 1)),
        (4, 4, 3, (4, 1)),
        (1, 1, 1, (1, 1)),
    ],
)
def test_a_canary_never_has_more_replicas_than_the_predictor(has, may_have, wants, expected):
    """KServe takes them away from it: with the sum, both have what they have alone."""
    stable = Predictor("s3://m/1", "sklearn", replicas=has, most=may_have)
    body = sent(stable, ServingMode.STANDARD, Predictor("s3://m/2", "sklearn", replicas=wants), 10)
    assert pods_of(body) == expected


def test_a_number_of_replicas_that_somebody_else_set_stays():
    live = sent(STABLE)
    live["spec"]["predictor"]["minReplicas"] = 4
    theirs = {"f:spec": {"f:predictor": {"f:minReplicas": {}}}}
    live["metadata"]["managedFields"] = [{"manager": "kubectl-edit", "fieldsV1": theirs}]
    stable = inference.parse_serving_state(FRAUD, live).predictor
    assert pods_of(sent(stable, ServingMode.STANDARD, NEW, 10)) == (4, 1)


def test_a_model_that_mlflow_saved_is_served_by_a_runtime_that_kserve_chooses(ground, api):
    ground.on_cluster(api.url)
    ground.bind_model(model_format="mlflow")
    deployment = run(ground.request(ground.model()))
    assert deployment.state == "succeeded", deployment.reason


def test_no_part_of_the_requests_is_claimed_that_nobody_got(ground, api):
    """KServe 0.20.0 makes the canary, calls it ready, repeats its percentage, and sends it nothing."""
    first = canary(ground, api, "Standard", 10)
    api.fault("unsplit_routes")
    deployment = run(ground.request(ground.model()))
    assert deployment.state == "failed"
    assert "gets 0 % of the requests, not 10 %" in deployment.reason
    assert "What ran before was put back." in deployment.reason
    assert not Event.objects.filter(type="deployments.shifted").exists()
    assert api.serves() == {first.uri}


def test_a_cluster_that_cannot_split_requests_is_known_before_anything_is_applied(ground, api):
    api.fault("no_routes")
    first = canary(ground, api, "Standard", 10)
    generation = api.service()["metadata"]["generation"]
    change_request = ground.asked(ground.model())
    assert change_request.state == "blocked"
    assert "it has made no HTTPRoute for the service" in change_request.blocking[0]
    assert api.service()["metadata"]["generation"] == generation
    assert api.serves() == {first.uri}


def test_what_kserve_cannot_make_fails_with_the_controllers_own_words(ground, api):
    """Of a canary that cannot be made the service's status says nothing."""
    first = canary(ground, api, "Standard", 10)
    WorkloadBinding.objects.update(model_format="xgboost")
    deployment = run(ground.request(ground.model()))
    assert deployment.state == "failed"
    assert "runtime kserve-sklearnserver does not support" in deployment.reason
    assert api.serves() == {first.uri}


def test_another_model_at_the_same_address_takes_its_place(ground, api):
    """KServe renames a predictor only together with its address."""
    first = canary(ground, api, "Standard", 10)
    deployment = run(ground.request(ground.model(uri=first.uri)))
    assert deployment.state == "succeeded", deployment.reason
    assert "canary" not in api.service()["spec"]
