"""Object validation and the API server's validation messages."""

import pytest

from tests.contract.support import (
    BEFORE,
    deployment,
    eventually,
    expect_rejection,
    get_field_errors,
    with_spec,
)


@pytest.fixture
def existing(contract, namespace):
    return contract.deployments.create(body=deployment("api", replicas=0), namespace=namespace)


@pytest.mark.parametrize("name", ["API", "-api", "api_1", "a" * 254])
def test_name_must_follow_rfc_1123(contract, namespace, name):
    status = expect_rejection(
        contract.deployments.create, body=deployment(name), namespace=namespace
    )
    assert (status["code"], status["reason"]) == (422, "Invalid")
    assert "metadata.name" in get_field_errors(status)


def test_container_needs_image_and_unique_name(contract, namespace):
    body = deployment("api")
    body["spec"]["template"]["spec"]["containers"] = [
        {"name": "main", "image": ""},
        {"name": "main", "image": BEFORE},
    ]
    status = expect_rejection(contract.deployments.create, body=body, namespace=namespace)
    assert status["code"] == 422
    assert status["message"].startswith('Deployment.apps "api" is invalid: [')
    errors = get_field_errors(status)
    assert errors["spec.template.spec.containers[0].image"] == "Required value"
    assert errors["spec.template.spec.containers[1].name"] == 'Duplicate value: "main"'


def test_selector_must_match_template(contract, namespace):
    body = with_spec(deployment("api"), selector={"matchLabels": {"app": "other"}})
    status = expect_rejection(contract.deployments.create, body=body, namespace=namespace)
    assert status["code"] == 422
    assert "`selector` does not match template `labels`" in status["message"]


def test_selector_is_immutable(contract, namespace, existing):
    body = existing.to_dict()
    body["spec"]["selector"] = {"matchLabels": {"app": "other"}}
    body["spec"]["template"]["metadata"]["labels"] = {"app": "other"}
    del body["metadata"]["resourceVersion"]
    status = expect_rejection(contract.deployments.replace, body=body, namespace=namespace)
    assert status["code"] == 422
    assert "field is immutable" in get_field_errors(status)["spec.selector"]


def test_string_is_rejected_for_integer_field(contract, namespace):
    body = with_spec(deployment("api"), replicas="two")
    status = expect_rejection(contract.deployments.create, body=body, namespace=namespace)
    assert (status["code"], status["reason"]) == (400, "BadRequest")
    assert "cannot unmarshal string into Go struct field" in status["message"]


def test_negative_replicas_are_rejected(contract, namespace):
    status = expect_rejection(
        contract.deployments.create, body=deployment("api", replicas=-1), namespace=namespace
    )
    assert status["code"] == 422
    assert "must be greater than or equal to 0" in get_field_errors(status)["spec.replicas"]


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"strategy": {"type": "Sometimes"}}, "spec.strategy"),
        (
            {"strategy": {"type": "Recreate", "rollingUpdate": {"maxSurge": 1}}},
            "spec.strategy.rollingUpdate",
        ),
        (
            {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 0}}},
            "spec.strategy.rollingUpdate.maxUnavailable",
        ),
        (
            {"strategy": {"rollingUpdate": {"maxSurge": "lots"}}},
            "spec.strategy.rollingUpdate.maxSurge",
        ),
    ],
)
def test_invalid_strategy_is_rejected(contract, namespace, spec, field):
    body = with_spec(deployment("api"), **spec)
    status = expect_rejection(contract.deployments.create, body=body, namespace=namespace)
    assert status["code"] == 422
    assert field in get_field_errors(status)


def test_invalid_labels_and_annotations_are_rejected(contract, namespace):
    body = deployment("api")
    body["metadata"]["labels"] = {"app": "has space", "bad key": "x"}
    body["metadata"]["annotations"] = {"not/a/key": "x", "big": "x" * 262_145}
    status = expect_rejection(contract.deployments.create, body=body, namespace=namespace)
    assert status["code"] == 422
    assert {"metadata.labels", "metadata.annotations"} <= set(get_field_errors(status))


def test_running_pod_spec_is_immutable(contract, namespace):
    pods = contract.kind("Pod")
    pod = {
        "metadata": {"name": "alone"},
        "spec": {
            "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "main", "image": BEFORE}],
        },
    }
    pods.create(body=pod, namespace=namespace)
    eventually(
        lambda: pods.get(name="alone", namespace=namespace).status.phase == "Running", seconds=90
    )
    status = expect_rejection(
        pods.patch,
        name="alone",
        namespace=namespace,
        body={"spec": {"containers": [{"name": "main", "args": ["x"]}]}},
        content_type="application/strategic-merge-patch+json",
    )
    assert status["code"] == 422
    assert "pod updates may not change fields other than" in status["message"]
