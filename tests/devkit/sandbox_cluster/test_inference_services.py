"""What only the sandbox's KServe has: faults by name and on request, and its misleading status."""

import jsonschema
import pytest

from devkit.sandbox_cluster import crds, resources
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.resources import INFERENCE_SERVICE


def service(address="s3://models/fraud/1", **spec):
    model = {"modelFormat": {"name": "sklearn"}, "storageUri": address}
    return {
        "apiVersion": "serving.kserve.io/v1beta1",
        "kind": "InferenceService",
        "metadata": {"name": "fraud", "namespace": "default"},
        "spec": {"predictor": {"model": model}, **spec},
    }


def canary(name, percent=10, address="s3://models/fraud/2", **more):
    model = {"name": "", "modelFormat": {"name": "sklearn"}, "storageUri": address}
    return {"trafficPercent": percent, "predictor": {"name": name, "model": model, **more}}


def put(bench, body, seconds=2.0):
    bench.apply(body, resource=INFERENCE_SERVICE)
    bench.settle(seconds)
    (seen,) = bench.of(INFERENCE_SERVICE)
    return seen["status"]


def condition(status, kind="Ready"):
    return next(each for each in status["conditions"] if each["type"] == kind)["status"]


def test_a_model_is_loaded_and_all_is_well(bench):
    status = put(bench, service())
    assert status["modelStatus"]["transitionStatus"] == "UpToDate"
    assert status["deploymentMode"] == "Standard"
    assert (condition(status), condition(status, "Stopped")) == ("True", "False")


@pytest.mark.parametrize("address", ["s3://models/broken-fraud/1", "mlflow-artifacts:/1/model"])
def test_a_model_that_cannot_be_loaded_is_known_by_its_address(bench, address):
    status = put(bench, service(address))
    assert status["modelStatus"]["transitionStatus"] == "BlockedByFailedLoad"
    assert status["modelStatus"]["lastFailureInfo"]["exitCode"] == 1
    assert address in status["modelStatus"]["lastFailureInfo"]["message"]


def test_a_service_stays_ready_while_its_update_fails(bench):
    put(bench, service())
    bench.cluster.faults.add({"kind": "model_load", "address": "fraud/2", "message": "gone"})
    status = put(bench, service("s3://models/fraud/2"))
    assert condition(status) == "True"
    assert status["modelStatus"]["states"]["activeModelState"] == "Loaded"
    assert status["modelStatus"]["lastFailureInfo"]["message"] == "gone"


def test_a_model_heals_when_the_fault_is_lifted(bench):
    bench.cluster.faults.add({"kind": "model_load", "address": "fraud"})
    assert condition(put(bench, service())) == "False"
    bench.cluster.faults.remove_all()
    bench.settle(12)
    (seen,) = bench.of(INFERENCE_SERVICE)
    assert condition(seen["status"]) == "True"


def test_what_a_service_made_goes_with_it(bench):
    put(bench, service())
    assert len(bench.of(resources.DEPLOYMENT)) == 1
    bench.cluster.store.remove(INFERENCE_SERVICE, "default", "fraud")
    bench.settle(2)
    assert bench.of(resources.DEPLOYMENT) == []


@pytest.mark.parametrize(
    ("canaries", "why"),
    [
        ([canary("")], "canary[0] predictor.name is required"),
        ([canary("b", 60), canary("c", 60)], "canary trafficPercent values (120) must be <= 100"),
        ([canary("b", maxReplicas=2)], 'canary "b" must not set maxReplicas'),
        ([canary("b"), canary("b")], 'canary predictor.name "b" is duplicated'),
        ([canary("b", minReplicas=2)], "must not exceed stable predictor minReplicas (1)"),
    ],
)
def test_a_canary_that_makes_no_sense_is_refused(bench, canaries, why):
    with pytest.raises(StatusError) as refusal:
        put(bench, service(canary=canaries))
    assert refusal.value.code == 403
    assert why in refusal.value.message


@pytest.mark.parametrize(
    "spec",
    [
        {"predictor": None},
        {"predictor": "sklearn"},
        {"predictor": {"model": "sklearn"}},
        {"predictor": {"minReplicas": "many", "model": {"modelFormat": {"name": "sklearn"}}}},
        {"canary": "ten"},
        {"canary": [7]},
    ],
    ids=["none", "text", "model", "replicas", "canary", "number"],
)
def test_nonsense_in_one_service_stops_no_other(bench, spec):
    try:
        bench.apply(service(**spec), resource=INFERENCE_SERVICE)
    except StatusError:
        return
    other = service()
    other["metadata"]["name"] = "churn"
    bench.apply(other, resource=INFERENCE_SERVICE)
    bench.settle(2)
    seen = {each["metadata"]["name"]: each for each in bench.of(INFERENCE_SERVICE)}
    assert condition(seen["churn"]["status"]) == "True"


def test_what_the_definition_asks_for_is_asked_for(bench):
    """KServe's own clients write an empty name: the definition wants one, the webhook wants none."""
    nameless = canary("b")
    del nameless["predictor"]["model"]["name"]
    with pytest.raises(StatusError) as refusal:
        put(bench, service(canary=[nameless]))
    assert refusal.value.code == 422
    assert refusal.value.message.endswith("spec.canary[0].predictor.model.name: Required value")
    put(bench, service(canary=[canary("b")]))


def test_an_apply_with_a_field_that_nobody_declared_is_refused(bench):
    body = service()
    body["spec"]["predictor"]["model"]["uri"] = "s3://models/fraud/1"
    with pytest.raises(StatusError, match=r"\.spec\.predictor\.model\.uri: field not declared"):
        put(bench, body)


@pytest.mark.parametrize("mode", ["Standard", "Knative"])
def test_every_status_is_one_that_the_definition_allows(bench, mode):
    schema = crds.load_strict_schema("inferenceservices")["properties"]["status"]
    body = service(canary=[canary("b")] if mode == "Standard" else [])
    body["metadata"]["annotations"] = {"serving.kserve.io/deploymentMode": mode}
    bench.apply(body, resource=INFERENCE_SERVICE)
    for _ in range(20):
        bench.settle(0.1)
        (seen,) = bench.of(INFERENCE_SERVICE)
        jsonschema.validate(seen["status"], schema)


def test_a_canary_repeats_its_spec_and_says_nothing_of_its_model(bench):
    status = put(bench, service(canary=[canary("b", 20)]))
    assert status["canaryStatuses"] == [
        {
            "name": "b",
            "ready": True,
            "trafficPercent": 20,
            "modelStatus": {"transitionStatus": ""},
        }
    ]


def weights(bench):
    (route,) = bench.of(resources.HTTP_ROUTE)
    (rule,) = route["spec"]["rules"]
    return {each["name"]: each.get("weight") for each in rule["backendRefs"]}


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("", {"fraud-predictor": 80, "fraud-b-predictor": 20}),
        ("unsplit_routes", {"fraud-predictor": None}),
    ],
    ids=["after 0.20.0", "0.20.0"],
)
def test_a_canary_gets_its_part_only_from_a_kserve_that_splits_requests(bench, fault, expected):
    if fault:
        bench.cluster.faults.add({"kind": fault})
    put(bench, service(canary=[canary("b", 20)]))
    assert weights(bench) == expected


def test_a_canary_without_pods_of_its_own_gets_them_by_its_part_of_the_requests(bench):
    predictor = service()["spec"]["predictor"] | {"minReplicas": 4}
    put(bench, service(predictor=predictor, canary=[canary("b", 0), canary("c", 50)]))
    replicas = {
        each["metadata"]["name"]: each["spec"]["replicas"]
        for each in bench.of(resources.DEPLOYMENT)
    }
    assert replicas == {"fraud-predictor": 2, "fraud-b-predictor": 0, "fraud-c-predictor": 2}


def test_a_canary_has_the_runtime_of_the_predictor_beside_it(bench):
    other = canary("b")
    other["predictor"]["model"]["modelFormat"] = {"name": "xgboost"}
    put(bench, service(canary=[other]))
    (event,) = [each for each in bench.of(resources.EVENT) if each["reason"] == "InternalError"]
    assert (
        "fails to build resources for canary b: specified runtime kserve-sklearnserver"
        in event["message"]
    )


def test_a_model_that_mlflow_saved_is_served_by_the_second_protocol_only(bench):
    body = service()
    body["spec"]["predictor"]["model"]["modelFormat"] = {"name": "mlflow"}
    status = put(bench, body)
    assert status["modelStatus"]["lastFailureInfo"]["reason"] == "NoSupportingRuntime"
    body["spec"]["predictor"]["model"]["protocolVersion"] = "v2"
    assert condition(put(bench, body)) == "True"
