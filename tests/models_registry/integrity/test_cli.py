"""``gatehouse verify FOLDER`` compares a local model with the approved version."""

import json
import subprocess
import sys

import pytest

from catalog.models import ArtifactVersion
from models_registry.clients.registries.mlflow.limits import CI_RECIPE
from releases.models import Evidence, Release
from tests import factories
from tests.integrations.cli.test_client import CLIENT
from tests.models_registry.integrity.scenario import deploy, open_environment
from tests.models_registry.scenario import RegistryScenario, register_trained_version

pytestmark = pytest.mark.django_db(transaction=True)


def test_folder_is_compared_with_the_approved_version(fake_mlflow, anna, live_server, tmp_path):
    model_project = RegistryScenario.make(fake_mlflow.url)
    anna.model("credit-risk")
    register_trained_version(anna)
    root = fake_mlflow.versions["credit-risk", 1]["source"].removeprefix("mlflow-artifacts:/")
    anna.file(f"{root}/données/empty", b"")
    model_project.sync()
    deploy(open_environment(model_project.project), model_project.version("credit-risk"))
    for path, content in fake_mlflow.files.items():
        file = tmp_path / path.removeprefix(f"{root}/")
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(content)
    (tmp_path / "registered_model_meta").write_text("model_name: credit-risk\n")
    token = factories.token(factories.person("priya"), ["read"])

    def verify(*options, environment="staging", folder=tmp_path):
        command = ["verify", folder, "--environment", environment, "--output", "json", *options]
        variables = {"GATEHOUSE_URL": live_server.url, "GATEHOUSE_PROJECT": "credit"}
        result = subprocess.run(
            [sys.executable, "-I", CLIENT, *command], env={**variables, "GATEHOUSE_TOKEN": token},
            capture_output=True, text=True, check=False, timeout=100,
        )  # fmt: skip
        return result.returncode, json.loads(result.stdout), result.stderr

    status, result, error = verify()
    assert (status, result["digest"]) == (0, model_project.version("credit-risk").digest), error
    assert "No approved change request for production" in verify(environment="production")[2]
    assert "match no version of fraud" in verify("--name", "fraud")[2]
    status, _, error = verify(folder=tmp_path / "modle")
    assert (status, "modle does not exist" in error, "docker" in error) == (2, True, False)
    (tmp_path / "données/empty").unlink()
    assert verify()[0] == 0
    (tmp_path / "model.skops").write_bytes(b"other weights")
    (tmp_path / "MLmodel").rename(tmp_path / "other")
    status, result, _ = verify()
    assert (status, result["approved"]) == (1, False)
    assert result["differences"] == ["added: other", "missing: MLmodel", "changed: model.skops"]
    (tmp_path / "loop").symlink_to(tmp_path)
    assert verify()[0] == 2


def test_recipe_for_unsupported_services_registers_a_model_with_metrics(live_server, tmp_path):
    RegistryScenario.make_project()
    (tmp_path / "model").mkdir()
    (tmp_path / "model/MLmodel").write_text("flavors: {}")
    (tmp_path / "metrics.json").write_text('{"accuracy": 0.9}')
    values = {"NAME": "churn", "URI": "azureml://models/churn/7"}
    command = [values.get(word, word) for word in CI_RECIPE.partition("gatehouse ")[2].split()]
    token = factories.token(factories.person("priya"), ["read", "artifacts", "releases"])
    variables = {"GATEHOUSE_URL": live_server.url, "GATEHOUSE_PROJECT": "credit"}
    variables["GATEHOUSE_VERSION"] = "1.0.0"
    for arguments in (command, ["release"]):
        result = subprocess.run(
            [sys.executable, "-I", CLIENT, *arguments], env={**variables, "GATEHOUSE_TOKEN": token},
            cwd=tmp_path, capture_output=True, text=True, check=False, timeout=100,
        )  # fmt: skip
        assert result.returncode == 0, result.stderr
    version = ArtifactVersion.objects.get()
    assert (version.artifact.kind, version.uri) == ("model", values["URI"])
    assert Evidence.objects.get().kind == "metrics"
    assert Release.objects.get().artifact_versions.get() == version
