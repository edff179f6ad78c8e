"""Bindings to variables in the API and in configuration files, and the references that they get."""

import pytest

from catalog.actions.update_environment import update_environment
from deployments.delivery.mentions import find_mentions
from deployments.delivery.references import build_reference
from deployments.delivery.settings import Location
from deployments.executors.model_values import MODEL_VALUES_FIELD, format_key, parse_key
from deployments.executors.port import PermanentError
from deployments.models import WorkloadBinding
from integrations.cli.src.deployment_job import build_artifact_variables
from tests import factories
from tests.support.api_clients import assert_problem, create_api_client

TARGET = "/api/v1/projects/payments/environments/staging/target/"
BINDING = {"artifact": "churn", "workload": "api", "container": "app", "env_var": "MODEL_URI"}


@pytest.fixture
def admin(service):
    service.scenario.on_cluster("http://127.0.0.1:9")
    service.scenario.bind()
    return create_api_client(service.scenario.oskar)


def test_binding_is_added_listed_and_removed(admin):
    created = admin.post(f"{TARGET}bindings/", BINDING).json()
    assert created.items() >= {**BINDING, "reference": "registry"}.items()
    image, model = admin.get(TARGET).json()["bindings"]
    assert (model, model.keys()) == (created, image.keys())
    assert WorkloadBinding.objects.get().pk == image["id"] != model["id"]
    assert_problem(admin.post(f"{TARGET}bindings/", BINDING), 409)

    developer = create_api_client(factories.person("tom"))
    assert_problem(developer.post(f"{TARGET}bindings/", BINDING | {"env_var": "OTHER"}), 403)
    assert_problem(developer.delete(f"{TARGET}bindings/{model['id']}/"), 403)
    assert admin.delete(f"{TARGET}bindings/{model['id']}/").status_code == 204
    assert admin.get(TARGET).json()["bindings"] == [image]


def test_protected_binding_waits_for_a_second_person(admin, service):
    update_environment(service.scenario.staging, protected=True, by=factories.admin())
    reviewer = create_api_client(factories.admin())

    def review(response, count):
        assert (response.status_code, len(admin.get(TARGET).json()["bindings"])) == (202, count)
        path = f"/api/v1/config-changes/{response.json()['config_change']}/approve/"
        assert (admin.post(path).status_code, reviewer.post(path).status_code) == (403, 200)
        return admin.get(TARGET).json()["bindings"]

    _, added = review(admin.post(f"{TARGET}bindings/", BINDING), 1)
    assert len(review(admin.delete(f"{TARGET}bindings/{added['id']}/"), 2)) == 1


@pytest.mark.parametrize(
    "setting",
    [
        {"model_values": {"churn": "uri"}},
        {"built_into_image": "churn"},
        {"loaded_by_alias": "churn"},
    ],
)
def test_protected_setting_waits_for_a_second_person(admin, service, setting):
    helm = {"executor": "helm", "cluster": "sandbox", "namespace": "payments", "helm_release": "a"}
    before = admin.put(TARGET, helm).json()
    update_environment(service.scenario.staging, protected=True, by=factories.admin())
    assert admin.put(TARGET, helm | setting).status_code == 202
    assert admin.get(TARGET).json() == before


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"env_var": ""}, "Enter the variable"),
        ({"env_var": "A=B"}, "such as MODEL_URI"),
        ({"container": ""}, "container"),
        ({"workload": "../api"}, "valid Kubernetes name"),
        ({"artifact": "payments-api"}, "a variable names a model or a prompt"),
        ({"workload_kind": "InferenceService"}, "has no container variables"),
        ({"workload_kind": "CronJob"}, "another kind"),
        ({"reference": "alias"}, "reference"),
    ],
)
def test_invalid_binding_is_rejected(admin, fields, message):
    assert message in str(
        assert_problem(admin.post(f"{TARGET}bindings/", BINDING | fields), 400, 422)
    )


@pytest.mark.parametrize(
    "uri",
    [
        "",
        "models:/a@champion",
        "models:/a/latest",
        "models:/a/Production",
        "prompts:/a@b",
        "s3://a/$(B)",
    ],
)
def test_reference_is_never_movable(service, uri):
    with pytest.raises(PermanentError, match="Cannot write a reference"):
        build_reference(service.scenario.model(uri=uri))


@pytest.mark.parametrize(
    ("text", "versions"),
    [
        ('["serve","--model-uri=models:/churn/2"]', ["2"]),
        ("model:\n  uri: models:/churn/12  # new", ["12"]),
        ("models:/churn/2/", ["2"]),
        ("models:/churn@2", [""]),
        ("models:/churn-v2/1 models:/old-churn/1 prompts:/churn/1", []),
        ("2", []),
    ],
)
def test_references_are_found_in_text(service, text, versions):
    mentions = find_mentions(
        {Location("ConfigMap", "a", "data.b"): text}, [service.model(1).artifact]
    )
    assert [row.version for row in mentions["churn"]] == versions


def test_values_key_has_the_syntax_of_helm():
    text, key = r"app\.v2.env[1].value", ("app.v2", "env", 1, "value")
    assert (parse_key(text), format_key(key)) == (key, text)
    assert not MODEL_VALUES_FIELD.validate({"a": text})
    for entry in ("", "a..b", 1, ["a"], {"key": "a", "reference": "alias"}, {"path": "a"}):
        assert MODEL_VALUES_FIELD.validate({"a": entry})
    assert MODEL_VALUES_FIELD.validate({"a": "uri", "b": "uri"})


def test_only_model_of_a_release_gets_the_short_variable():
    def build(*names):
        base = {"digest": "sha256:0", "uri": ""}
        models = [{**base, "artifact": name, "kind": "model", "reference": name} for name in names]
        variables = build_artifact_variables(
            [{**base, "artifact": "api", "kind": "image"}, *models]
        )
        return {name: value for name, value in variables.items() if "MODEL" in name}

    assert build("a") == {"GATEHOUSE_MODEL_URI": "a", "GATEHOUSE_MODEL_URI_A": "a"}
    assert build("a", "b") == {"GATEHOUSE_MODEL_URI_A": "a", "GATEHOUSE_MODEL_URI_B": "b"}
