"""A registry explains why it imports nothing, or less than expected."""

import json

import pytest

from models_registry.clients.registries.mlflow.limits import CI_RECIPE, describe_unsupported_address
from models_registry.errors import InvalidRegistry
from models_registry.registry_forms import RegistryForm
from tests.models_registry.scenario import register_trained_version

WORKSPACES = {"/api/3.0/mlflow/server-info": {"workspaces_enabled": True}}
UNITY_CATALOG = {"/api/2.1/unity-catalog/models": {"registered_models": [{"name": "risk"}]}}


@pytest.mark.parametrize(
    ("apis", "failure", "limit"),
    [
        (WORKSPACES, None, "only the default workspace"),
        ({}, (400, "Active workspace is required. Configure one."), "only the default workspace"),
        (UNITY_CATALOG, None, "keeps its models in Unity Catalog"),
        (UNITY_CATALOG, (404, "Not found"), "keeps its models in Unity Catalog"),
        (
            {},
            (403, "The legacy workspace model registry is disabled for this workspace."),
            "keeps its models in Unity Catalog",
        ),
    ],
)
def test_limit_is_named(model_project, fake_mlflow, apis, failure, limit):
    fake_mlflow.other_apis = apis
    if failure:
        fake_mlflow.faults.append(
            lambda *_: (failure[0], json.dumps({"message": failure[1]}).encode())
        )
    state = model_project.sync()
    assert state.result == "refused"
    assert limit in state.sentence


def test_models_in_the_default_workspace_are_imported(model_project, fake_mlflow, anna):
    fake_mlflow.other_apis = WORKSPACES
    anna.model("credit-risk")
    register_trained_version(anna)
    assert model_project.sync().result == "succeeded"
    assert "only the default workspace" in model_project.state.sentence


def test_workspace_is_rejected_by_a_server_that_would_ignore_it(model_project, anna):
    anna.model("credit-risk")
    model_project.change(workspace="risk")
    model_project.hint("credit-risk")
    assert "Cannot use the workspace risk" in model_project.sync().sentence
    assert model_project.names == []


@pytest.mark.parametrize("patterns", ["Credit-*", "credit-*, Credit-*"])
def test_pattern_without_a_match_is_named(model_project, anna, patterns):
    anna.model("credit-risk")
    model_project.change(name_pattern=patterns)
    assert "No model matches 'Credit-*'. Check" in model_project.sync().sentence


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("databricks", "address of the Databricks workspace"),
        ("databricks-uc://profile", "address of the Databricks workspace"),
        ("https://accounts.cloud.databricks.com", "address of the Databricks workspace"),
        ("azureml://eastus.api.azureml.ms/mlflow/v1.0", f"on Azure ML. {CI_RECIPE}"),
        ("https://eastus.api.azureml.ms/mlflow/v1.0", f"on Azure ML. {CI_RECIPE}"),
        ("arn:aws:sagemaker:eu-west-1:1:mlflow-tracking-server/a", "Enter the ARN"),
        ("arn:aws:sagemaker:eu-west-1:123456789012:model-package-group/a", "Enter the ARN"),
        ('"arn:aws:sagemaker:eu-west-1:123456789012:mlflow-app/a"', "without quotes"),
        ("https://t-1.eu-west-1.experiments.sagemaker.aws", "Enter the ARN"),
        ("https://mlflow.sagemaker.eu-west-1.app.aws", "Enter the ARN"),
        ("uc:http://localhost:8080", f"open source Unity Catalog. {CI_RECIPE}"),
        ("https://git.example/api/v4/projects/7/ml/mlflow", f"on GitLab. {CI_RECIPE}"),
        ("https://example.com/gitlab/api/v4/projects/ml%2Fchurn/ml/mlflow/", "on GitLab"),
    ],
)
def test_unsupported_address_is_explained(url, message):
    assert message in describe_unsupported_address(url)


@pytest.mark.parametrize(
    "url",
    [
        "https://databricks.com.example/azureml.ms",
        "https://sagemaker.example",
        "https://gitlab.example/ml/mlflow",
        "https://dbc-1.cloud.databricks.com/?o=1",
    ],
)
def test_other_addresses_are_supported(url):
    assert describe_unsupported_address(url) == ""


@pytest.mark.parametrize(
    ("uri", "message"),
    [("databricks", "address of the Databricks"), ("azureml://eastus", "gatehouse register")],
)
def test_unsupported_uri_is_explained_in_the_settings(model_project, uri, message):
    assert message in get_form_errors(model_project, uri)
    with pytest.raises(InvalidRegistry, match=message):
        model_project.change(tracking_url=uri)


@pytest.mark.parametrize("quoted", ['"{}"', "'{}'", "\u201c{}\u201d"])
@pytest.mark.parametrize(
    "url", ["https://dbc-1.cloud.databricks.com", "https://mlflow.example.com"]
)
def test_quotes_around_a_url_are_named_as_the_cause(model_project, quoted, url):
    with pytest.raises(InvalidRegistry, match="without quotes"):
        model_project.change(tracking_url=quoted.format(url))


def test_form_refuses_the_url_of_an_unsupported_service(model_project):
    assert "gatehouse register" in get_form_errors(model_project, "https://eastus.api.azureml.ms")


def get_form_errors(team, url):
    form = RegistryForm({"tracking_url": url}, project=team.project, product=team.registry.product)
    return str(form.errors)


def test_failed_sync_names_gitlab(model_project, fake_mlflow):
    model_project.change(tracking_url=f"{fake_mlflow.url}/api/v4/projects/7/ml/mlflow")
    assert "does not support MLflow on GitLab" in model_project.sync().sentence
