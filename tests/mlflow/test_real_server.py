"""Import, aliases, deletions and webhooks against a real MLflow server."""

import os
import subprocess
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from django.urls import reverse

from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec
from models_registry.models import DigestBasis, Hint, ModelVersion, WebhookDelivery
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from releases.actions.create_release import create_release
from tests import factories
from tests.models_registry.scenario import RegistryScenario
from tests.support.mlflow_writer import MlflowWriter

TRAIN = Path(__file__).with_name("train.py")
VERSION_COUNT = 1000 if "GATEHOUSE_TORTURE" in os.environ else 100
WEBHOOKS = [
    ("REGISTERED_MODEL", "CREATED"),
    ("MODEL_VERSION", "CREATED"),
    ("MODEL_VERSION_TAG", "SET"),
    ("MODEL_VERSION_ALIAS", "CREATED"),
]

pytestmark = pytest.mark.slow


@pytest.fixture(scope="session")
def trained(real_mlflow):
    """Train a real model and return its name."""
    name = "credit risk é"
    subprocess.run(
        [str(real_mlflow.python), str(TRAIN), name],
        env=real_mlflow.build_client_environment(os.environ),
        check=True,
        timeout=240,
        cwd=real_mlflow.home,
    )
    return name


@pytest.fixture
def model_project(db, real_mlflow, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
    return RegistryScenario.make(real_mlflow.url, name_pattern="credit risk é")


@pytest.fixture
def anna(real_mlflow):
    writer = MlflowWriter(real_mlflow.url)
    yield writer
    writer.close()


@pytest.mark.smoke
def test_real_model_is_imported_with_all_metadata(model_project, trained):
    assert model_project.sync().sentence == "Sync complete: 1 new versions."
    version = model_project.version(trained)
    assert version.digest_basis == DigestBasis.FILES
    assert version.artifact_version.digest.startswith("sha256:")
    assert {"MLmodel", "conda.yaml", "requirements.txt"} <= {file["path"] for file in version.files}
    assert version.download_uri.startswith("mlflow-artifacts:/")
    assert version.source.startswith("models:/m-")
    assert version.mlflow_model_id.startswith("m-")
    assert version.parameters == {"C": "0.5", "solver": "lbfgs"}
    own, evaluated = version.metrics
    assert (own["key"], own["value"], own["step"], own.get("run")) == ("auc", 0.91, 3, None)
    assert (evaluated["key"], evaluated["value"]) == ("auc_holdout", 0.88)
    assert evaluated["dataset"] == "loans"
    assert evaluated["dataset_digest"] == version.datasets[0]["digest"]
    assert evaluated["run"] not in {"", version.run_id}
    assert version.git_dirty is False
    assert (version.git_commit, version.trained_by) == ("4f1c" * 10, "anna")
    assert version.flavours.keys() == {"python_function", "sklearn"}
    assert version.signature["inputs"][0] == {"name": "income", "type": "double"}
    (dataset,) = version.datasets
    assert (dataset["name"], dataset["strength"]) == ("loans", "weak")
    assert len(dataset["digest"]) == 8
    assert model_project.sync().sentence == "Sync complete: nothing new."


def test_alias_is_set_after_verified_deployment(model_project, trained, anna):
    model_project.sync()
    version = model_project.version(trained).artifact_version
    release = create_release(
        model_project.project,
        version="1",
        artifact_versions=[version.pk],
        by=factories.person("priya"),
    )
    production = model_project.project.environments.get(name="production")
    queue_alias_updates(production, release.pk, change_request=1)
    assert registry_sync.apply_pending_alias_updates(model_project.registry.pk) == 1
    model = anna.call("GET", "registered-models/get", name=trained)["registered_model"]
    assert model["aliases"] == [{"alias": "champion", "version": "1"}]
    model_project.sync()
    assert model_project.findings == []
    anna.remove_alias(trained, "champion")
    model_project.sync()
    assert model_project.findings == ["alias_removed"]


def test_deleted_version_keeps_imported_data(model_project, anna):
    name = f"credit-{uuid.uuid4().hex[:8]}"
    model_project.change(name_pattern=f"{name}*")
    anna.model(name)
    run_id = anna.run(user="anna")
    anna.version(name, run_id=run_id, source="s3://models/1")
    model_project.sync()
    anna.delete_version(name, 1)
    model_project.sync()
    version = model_project.version(name)
    assert version.gone_at is not None
    assert (version.source, version.run_id, version.trained_by) == ("s3://models/1", run_id, "anna")
    assert model_project.findings == ["version_deleted"]


def test_signed_webhook_triggers_import(
    transactional_db, live_server, real_mlflow, settings, tmp_path
):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1", "localhost"]
    settings.MLFLOW_CREDENTIALS_DIR = str(tmp_path)
    (tmp_path / "credit.webhook").write_text("portal-test-secret")
    name = f"hooked-{uuid.uuid4().hex[:8]}"
    model_project = RegistryScenario.make(
        real_mlflow.url, name_pattern=name, webhook_secret="credit.webhook"
    )
    anna = MlflowWriter(real_mlflow.url)
    path = reverse("mlflow-webhook", args=[model_project.registry.webhook_key])
    hook = anna.call(
        "POST",
        "webhooks",
        name=name,
        url=f"{live_server.url}{path}",
        secret="portal-test-secret",
        events=[{"entity": entity, "action": action} for entity, action in WEBHOOKS],
    )["webhook"]["webhook_id"]
    time.sleep(1.5)  # MLflow caches its webhooks for one second.

    anna.call("POST", f"webhooks/{hook}/test")
    assert wait_for(WebhookDelivery.objects.filter(registry=model_project.registry))
    assert not Hint.objects.exists()  # The test delivery is accepted and ignored.

    anna.model(name)
    anna.version(name, run_id=anna.run())
    hints = Hint.objects.filter(registry=model_project.registry, model_name=name)
    assert wait_for(hints)
    model_project.process_hints()
    if not ModelVersion.objects.filter(model__name=name).exists():
        assert wait_for(hints)  # The first delivery was about the model, before it had a version.
        model_project.process_hints()
    assert model_project.version(name).trained_by == "anna"

    anna.alias(name, "champion", 1)
    assert wait_for(hints)
    model_project.process_hints()
    assert model_project.findings == ["alias_set"]
    anna.call("DELETE", f"webhooks/{hook}")
    anna.close()


@pytest.mark.drill
def test_many_versions_are_imported(model_project, anna, real_mlflow, settings):
    settings.MODEL_RUN_PATIENCE_SECONDS = 0
    names = [f"many-{number:03d}" for number in range(VERSION_COUNT // 20)]
    for name in names:
        anna.model(name)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: [anna.version(name) for _ in range(20)], names))
    registry = change_registry(
        model_project.registry,
        RegistrySpec(tracking_url=real_mlflow.url, name_pattern="many-*"),
        by=factories.person("oskar"),
    )
    assert registry_sync.sync(registry.pk)
    assert ModelVersion.objects.filter(model__name__startswith="many-").count() == VERSION_COUNT
    assert model_project.state.sentence == f"Sync complete: {VERSION_COUNT} new versions."
    assert registry_sync.sync(registry.pk)
    assert model_project.state.sentence == "Sync complete: nothing new."


def wait_for(rows, seconds=15):
    deadline = time.monotonic() + seconds
    while not rows.exists():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True
