"""A registry explains why it imports nothing, or less than expected."""

import json

import pytest

from models_registry.clients.registries.mlflow.limits import describe_managed_service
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
        (UNITY_CATALOG, None, "does not support Unity Catalog"),
        (UNITY_CATALOG, (404, "Not found"), "does not support Unity Catalog"),
        (
            {},
            (403, "The legacy workspace model registry is disabled for this workspace."),
            "does not support Unity Catalog",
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
    ("url", "service"),
    [
        ("databricks", "Databricks"),
        ("databricks-uc://profile", "Databricks"),
        ("https://dbc-1.cloud.databricks.com/?o=1", "Databricks"),
        ("https://adb-1.2.AzureDatabricks.net:443", "Databricks"),
        ("azureml://eastus.api.azureml.ms/mlflow/v1.0", "Azure ML"),
        ("https://eastus.api.azureml.ms/mlflow/v1.0", "Azure ML"),
        ("arn:aws:sagemaker:eu-west-1:1:mlflow-tracking-server/a", "SageMaker"),
        ("https://t-1.eu-west-1.experiments.sagemaker.aws", "SageMaker"),
        ("https://mlflow.sagemaker.eu-west-1.app.aws", "SageMaker"),
        ("https://databricks.com.example/azureml.ms", ""),
        ("https://sagemaker.example", ""),
        ("https://git.example/api/v4/projects/7/ml/mlflow", "GitLab"),
        ("https://example.com/gitlab/api/v4/projects/ml%2Fchurn/ml/mlflow/", "GitLab"),
        ("https://gitlab.example/ml/mlflow", ""),
    ],
)
def test_managed_service_is_recognized_by_its_uri(url, service):
    assert describe_managed_service(url).partition(" on ")[2].partition(".")[0] == service


@pytest.mark.parametrize("uri", ["databricks", "arn:aws:sagemaker:eu-west-1:1:mlflow-app/a"])
def test_managed_service_is_named_in_the_settings(model_project, uri):
    message = "does not support MLflow on"
    assert message in str(
        RegistryForm(
            {"tracking_url": uri},
            project=model_project.project,
            product=model_project.registry.product,
        ).errors
    )
    with pytest.raises(InvalidRegistry, match=message):
        model_project.change(tracking_url=uri)


def test_failed_sync_names_gitlab(model_project, fake_mlflow):
    model_project.change(tracking_url=f"{fake_mlflow.url}/api/v4/projects/7/ml/mlflow")
    assert "does not support MLflow on GitLab" in model_project.sync().sentence
