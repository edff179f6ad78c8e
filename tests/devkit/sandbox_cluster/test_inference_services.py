"""The sandbox's KServe: injected and name-based faults, and KServe's misleading status."""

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


def canary(name, percent=10, address="s3://models/fraud/2", **fields):
    model = {"name": "", "modelFormat": {"name": "sklearn"}, "storageUri": address}
    return {"trafficPercent": percent, "predictor": {"name": name, "model": model, **fields}}


def put(harness, body, seconds=2.0):
    harness.apply(body, resource=INFERENCE_SERVICE)
    harness.settle(seconds)
    (stored,) = harness.of(INFERENCE_SERVICE)
    return stored["status"]


def condition(status, kind="Ready"):
    return next(item for item in status["conditions"] if item["type"] == kind)["status"]


def test_model_loads_and_service_is_ready(harness):
    status = put(harness, service())
    assert status["modelStatus"]["transitionStatus"] == "UpToDate"
    assert status["deploymentMode"] == "Standard"
    assert (condition(status), condition(status, "Stopped")) == ("True", "False")


@pytest.mark.parametrize("address", ["s3://models/broken-fraud/1", "mlflow-artifacts:/1/model"])
def test_storage_uri_selects_load_failure(harness, address):
    status = put(harness, service(address))
    assert status["modelStatus"]["transitionStatus"] == "BlockedByFailedLoad"
    assert status["modelStatus"]["lastFailureInfo"]["exitCode"] == 1
    assert address in status["modelStatus"]["lastFailureInfo"]["message"]


def test_service_stays_ready_while_update_fails(harness):
    put(harness, service())
    harness.cluster.faults.add({"kind": "model_load", "address": "fraud/2", "message": "gone"})
    status = put(harness, service("s3://models/fraud/2"))
    assert condition(status) == "True"
    assert status["modelStatus"]["states"]["activeModelState"] == "Loaded"
    assert status["modelStatus"]["lastFailureInfo"]["message"] == "gone"


def test_model_loads_when_fault_is_removed(harness):
    harness.cluster.faults.add({"kind": "model_load", "address": "fraud"})
    assert condition(put(harness, service())) == "False"
    harness.cluster.faults.remove_all()
    harness.settle(12)
    (stored,) = harness.of(INFERENCE_SERVICE)
    assert condition(stored["status"]) == "True"


def test_deployment_is_deleted_with_service(harness):
    put(harness, service())
    assert len(harness.of(resources.DEPLOYMENT)) == 1
    harness.cluster.store.remove(INFERENCE_SERVICE, "default", "fraud")
    harness.settle(2)
    assert harness.of(resources.DEPLOYMENT) == []


@pytest.mark.parametrize(
    ("canaries", "message"),
    [
        ([canary("")], "canary[0] predictor.name is required"),
        ([canary("b", 60), canary("c", 60)], "canary trafficPercent values (120) must be <= 100"),
        ([canary("b", maxReplicas=2)], 'canary "b" must not set maxReplicas'),
        ([canary("b"), canary("b")], 'canary predictor.name "b" is duplicated'),
        ([canary("b", minReplicas=2)], "must not exceed stable predictor minReplicas (1)"),
    ],
)
def test_invalid_canary_is_rejected(harness, canaries, message):
    with pytest.raises(StatusError) as error:
        put(harness, service(canary=canaries))
    assert error.value.code == 403
    assert message in error.value.message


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
def test_invalid_service_does_not_affect_others(harness, spec):
    try:
        harness.apply(service(**spec), resource=INFERENCE_SERVICE)
    except StatusError:
        return
    other = service()
    other["metadata"]["name"] = "churn"
    harness.apply(other, resource=INFERENCE_SERVICE)
    harness.settle(2)
    stored = {item["metadata"]["name"]: item for item in harness.of(INFERENCE_SERVICE)}
    assert condition(stored["churn"]["status"]) == "True"


def test_crd_required_fields_are_enforced(harness):
    """KServe's clients send an empty name, because the CRD requires one and the webhook forbids it."""
    nameless = canary("b")
    del nameless["predictor"]["model"]["name"]
    with pytest.raises(StatusError) as error:
        put(harness, service(canary=[nameless]))
    assert error.value.code == 422
    assert error.value.message.endswith("spec.canary[0].predictor.model.name: Required value")
    put(harness, service(canary=[canary("b")]))


def test_apply_with_undeclared_field_is_rejected(harness):
    body = service()
    body["spec"]["predictor"]["model"]["uri"] = "s3://models/fraud/1"
    with pytest.raises(StatusError, match=r"\.spec\.predictor\.model\.uri: field not declared"):
        put(harness, body)


@pytest.mark.parametrize("mode", ["Standard", "Knative"])
def test_every_status_matches_crd_schema(harness, mode):
    schema = crds.load_strict_schema("inferenceservices")["properties"]["status"]
    body = service(canary=[canary("b")] if mode == "Standard" else [])
    body["metadata"]["annotations"] = {"serving.kserve.io/deploymentMode": mode}
    harness.apply(body, resource=INFERENCE_SERVICE)
    for _ in range(20):
        harness.settle(0.1)
        (stored,) = harness.of(INFERENCE_SERVICE)
        jsonschema.validate(stored["status"], schema)


def test_canary_status_repeats_spec_without_model_status(harness):
    status = put(harness, service(canary=[canary("b", 20)]))
    assert status["canaryStatuses"] == [
        {
            "name": "b",
            "ready": True,
            "trafficPercent": 20,
            "modelStatus": {"transitionStatus": ""},
        }
    ]


def weights(harness):
    (route,) = harness.of(resources.HTTP_ROUTE)
    (rule,) = route["spec"]["rules"]
    return {item["name"]: item.get("weight") for item in rule["backendRefs"]}


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("", {"fraud-predictor": 80, "fraud-b-predictor": 20}),
        ("unsplit_routes", {"fraud-predictor": None}),
    ],
    ids=["after 0.20.0", "0.20.0"],
)
def test_canary_gets_traffic_only_if_kserve_splits_routes(harness, fault, expected):
    if fault:
        harness.cluster.faults.add({"kind": fault})
    put(harness, service(canary=[canary("b", 20)]))
    assert weights(harness) == expected


def test_canary_replicas_default_to_traffic_share(harness):
    predictor = service()["spec"]["predictor"] | {"minReplicas": 4}
    put(harness, service(predictor=predictor, canary=[canary("b", 0), canary("c", 50)]))
    replicas = {
        item["metadata"]["name"]: item["spec"]["replicas"]
        for item in harness.of(resources.DEPLOYMENT)
    }
    assert replicas == {"fraud-predictor": 2, "fraud-b-predictor": 0, "fraud-c-predictor": 2}


def test_canary_uses_runtime_of_stable_predictor(harness):
    other = canary("b")
    other["predictor"]["model"]["modelFormat"] = {"name": "xgboost"}
    put(harness, service(canary=[other]))
    (event,) = [item for item in harness.of(resources.EVENT) if item["reason"] == "InternalError"]
    assert (
        "fails to build resources for canary b: specified runtime kserve-sklearnserver"
        in event["message"]
    )


def test_mlflow_model_requires_protocol_v2(harness):
    body = service()
    body["spec"]["predictor"]["model"]["modelFormat"] = {"name": "mlflow"}
    status = put(harness, body)
    assert status["modelStatus"]["lastFailureInfo"]["reason"] == "NoSupportingRuntime"
    body["spec"]["predictor"]["model"]["protocolVersion"] = "v2"
    assert condition(put(harness, body)) == "True"
