import pytest
from django.utils import timezone

from deployments.executors.callback import build_callback_token, hash_token
from deployments.models import Deployment, DeploymentState, DeploymentStep
from releases.models import ChangeRequest
from tests import factories
from tests.support.cached_fixtures import cached_fixture

MANUAL = {"executor": "manual"}
BINDING = {"artifact": "payments-api", "workload": "api", "container": "api"}


@cached_fixture
def target(world):
    assert (
        world.as_("oskar").put(world.at("environments/staging/target/"), MANUAL).status_code == 200
    )
    return world.at("environments/staging/target/")


def test_updating_target_increments_revision(world):
    path = world.at("environments/staging/target/")
    assert world.as_("vera").get(path).status_code == 404
    created = world.as_("oskar").put(path, MANUAL)
    assert (created.json()["executor"], created.json()["bindings"]) == ("manual", [])
    updated = world.as_("oskar").put(path, {"executor": "manual", "timeout_seconds": 3600})
    assert updated.json()["revision"] > created.json()["revision"]
    assert world.as_("vera").get(path).json() == updated.json()


def test_a_kubernetes_target_names_a_cluster_and_binds_images(world):
    world.version()
    admin, oskar = world.as_("admin"), world.as_("oskar")
    created = admin.post(
        "/api/v1/clusters/", {"name": "east", "server": "https://east.example.com"}
    )
    assert created.status_code == 201, created.content
    assert world.as_("vera").get("/api/v1/clusters/east/").json() == created.json()
    assert len(world.as_("vera").get("/api/v1/clusters/?name=east").json()["results"]) == 1
    path = world.at("environments/staging/target/")
    payload = {"executor": "kubernetes", "cluster": "east", "namespace": "payments"}
    assert oskar.put(path, payload).json()["cluster"] == "east"
    bound = oskar.post(f"{path}bindings/", BINDING)
    assert bound.status_code == 201, bound.content
    assert world.as_("vera").get(path).json()["bindings"] == [bound.json()]
    assert oskar.post(f"{path}bindings/", BINDING).status_code == 409
    assert oskar.delete(f"{path}bindings/{bound.json()['id']}/").status_code == 204
    assert oskar.delete(f"{path}bindings/{bound.json()['id']}/").status_code == 404


@pytest.mark.parametrize(
    ("body", "error_key"),
    [
        ({}, "executor"),
        ({"executor": "magic"}, "executor"),
        ({"executor": "kubernetes", "cluster": "west", "namespace": "x"}, "cluster"),
        ({"executor": "kubernetes", "namespace": "payments"}, "cluster"),
        ({"executor": "webhook", "webhook_url": "ftp://x"}, "webhook_url"),
        ({"executor": "webhook", "webhook_url": 1}, "webhook_url"),
        ({"executor": "manual", "timeout_seconds": 0}, "timeout_seconds"),
        ({"executor": "manual", "timeout_seconds": 2**31}, "timeout_seconds"),
        ({"executor": "manual", "timeout_seconds": "1"}, "timeout_seconds"),
        ({"executor": "manual", "revision": 1}, "revision"),
    ],
)
def test_invalid_target_field_is_named_in_errors(world, body, error_key):
    response = world.as_("oskar").put(world.at("environments/staging/target/"), body)
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("artifact", "no-such"),
        ("artifact", 1),
        ("workload", "Not A Name"),
        ("container", ""),
        ("workload_kind", "Pod"),
        ("replicas", -1),
        ("replicas", 40_000),
        ("replicas", "2"),
        ("namespace", "x"),
    ],
)
def test_invalid_binding_field_is_named_in_errors(world, target, field, value):
    world.version()
    response = world.as_("oskar").post(f"{target}bindings/", BINDING | {field: value})
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [field]


SERVICE = {"artifact": "fraud-model", "workload": "fraud", "workload_kind": "InferenceService"}


def test_a_model_is_bound_to_a_service_with_its_canary(world, target):
    factories.version(world.project, "fraud-model", kind="model")
    payload = {"canary_percents": [10, 50], "serving_mode": "Knative", "model_format": "sklearn"}
    response = world.as_("oskar").post(f"{target}bindings/", SERVICE | payload)
    assert response.status_code == 201, response.content
    details = response.json()
    assert {name: details[name] for name in payload} == payload
    assert (details["container"], details["canary_hold_seconds"]) == ("", 60)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("workload", "Fraud"),
        ("serving_mode", "ModelMesh"),
        ("canary_percents", [50, 10]),
        ("canary_percents", "10"),
        ("canary_percents", ["10"]),
        ("canary_hold_seconds", -1),
        ("model_format", 7),
    ],
)
def test_invalid_model_binding_field_is_named_in_errors(world, target, field, value):
    factories.version(world.project, "fraud-model", kind="model")
    payload = {"canary_percents": [10], field: value}
    response = world.as_("oskar").post(f"{target}bindings/", SERVICE | payload)
    assert response.status_code == 400, response.content
    assert [error_key.partition("[")[0] for error_key in response.json()["errors"]] == [field]


def test_an_artifact_of_another_project_cannot_be_bound(world, target):
    factories.version(world.other_project, "lending-api")
    response = world.as_("oskar").post(f"{target}bindings/", BINDING | {"artifact": "lending-api"})
    assert "artifact" in response.json()["errors"]


@pytest.fixture
def waiting(world, target):
    """A deployment that is waiting for a manual result."""
    change_request = world.request()
    now = timezone.now()
    ChangeRequest.objects.filter(pk=change_request["number"]).update(deployed_at=None)
    deployment = Deployment.objects.create(
        change_request_id=change_request["number"],
        environment=world.project.environments.get(name="staging"),
        state=DeploymentState.WAITING,
        give_up_at=now,
        lease_until=now,
    )
    DeploymentStep.objects.create(
        deployment=deployment, position=1, verb="attest", title="Wait for the result"
    )
    return deployment


def test_deployment_includes_steps_and_can_be_filtered(world, waiting):
    path = f"/api/v1/deployments/{waiting.pk}/"
    details = world.as_("vera").get(path).json()
    assert details["state"] == "waiting"
    assert [step["verb"] for step in details["steps"]] == ["attest"]
    assert world.as_("olga").get(path).status_code == 404
    number = details["change_request"]
    for query in (
        "state=waiting",
        f"change_request=CR-{number}",
        "project=payments&environment=staging",
    ):
        rows = world.as_("vera").get(f"/api/v1/deployments/?{query}").json()["results"]
        omitted = {"tries", "try_again_at", "give_up_at", "steps"}
        assert rows == [{key: details[key] for key in details.keys() - omitted}]
        assert world.as_("admin").get(f"/api/v1/deployments/?{query}").json()["results"] == rows
        assert world.as_("olga").get(f"/api/v1/deployments/?{query}").json()["results"] == []
    for query in (
        "change_request=x",
        "change_request=999999",
        f"change_request={'9' * 30}",
        "project=lending",
        "environment=production",
        "state=failed&state=errored",
    ):
        assert world.as_("vera").get(f"/api/v1/deployments/?{query}").json()["results"] == []


def test_manual_result_requires_user_and_valid_result(world, waiting):
    path = f"/api/v1/deployments/{waiting.pk}/attest/"
    assert world.ci.post(path, {"result": "succeeded"}).status_code == 403
    for body, error_key in [({"result": "maybe"}, "result"), ({"result": "failed"}, "comment")]:
        response = world.as_("priya").post(path, body)
        assert response.status_code == 400
        assert list(response.json()["errors"]) == [error_key]
    assert world.as_("priya").get(path).status_code == 405


def test_callback_requires_only_deployment_token(waiting, anonymous_client):
    path = f"/api/v1/deployments/{waiting.pk}/report/"
    denied = anonymous_client.post(path, {"token": "guess", "result": "succeeded"})
    assert (denied.status_code, denied.json()["code"]) == (403, "callback_refused")
    unknown = anonymous_client.post(
        "/api/v1/deployments/999999/report/", {"token": "x", "result": "succeeded"}
    )
    assert unknown.json()["detail"] == denied.json()["detail"]
    token = build_callback_token(waiting)
    early = anonymous_client.post(path, {"token": token, "result": "succeeded"})
    assert (early.status_code, early.json()["code"]) == (409, "not_waiting")
    Deployment.objects.filter(pk=waiting.pk).update(callback_digest=hash_token(token))
    invalid = anonymous_client.post(path, {"token": token, "result": "perhaps"})
    assert list(invalid.json()["errors"]) == ["result"]
    assert list(anonymous_client.post(path, {"result": "succeeded"}).json()["errors"]) == ["token"]


@pytest.mark.parametrize(
    ("field", "value"),
    [("name", ""), ("name", 1), ("server", "not a url"), ("credentials", "../etc"), ("ca", "x")],
)
def test_invalid_cluster_field_is_named_in_errors(world, field, value):
    response = world.as_("admin").post("/api/v1/clusters/", {"name": "east"} | {field: value})
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [field]
