"""Importing models, versions, metadata and file digests from MLflow."""

import hashlib

import pytest
from django.core.cache import cache
from django.urls import reverse

from audit.models import Event
from catalog.actions.add_identity import add_identity
from catalog.models import ArtifactKind
from common.canonical import canonical_event_bytes
from models_registry.models import DigestBasis, Intake, ModelVersion
from models_registry.sync.queue import READ_FILES_TASK
from models_registry.sync.snapshot import compute_snapshot_digest
from models_registry.workers import registry_sync
from releases.contents.author_credits import get_credits
from releases.contents.authorship import match_authors
from tests import factories
from tests.models_registry.scenario import register_trained_version
from tests.support.broker import capture_tasks

GIT = {
    "mlflow.source.git.commit": "4f1c" * 10,
    "mlflow.source.git.branch": "main",
    "mlflow.source.git.dirty": "true",
    "mlflow.source.git.repoURL": "https://git.example.com/credit",
}
DATASET = {
    "tags": [{"key": "mlflow.data.context", "value": "training"}],
    "dataset": {
        "name": "loans",
        "digest": "c4cf349b",
        "source_type": "s3",
        "source": '{"uri": "s3://lake/loans.parquet"}',
        "schema": '{"mlflow_colspec": [{"type": "double", "name": "income", "required": true}]}',
    },
}


def test_registered_model_is_imported_as_artifact(model_project, anna):
    anna.model("credit-risk")
    register_trained_version(anna)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.intake == Intake.COMPLETE
    assert version.artifact_version.artifact.kind == ArtifactKind.MODEL
    assert version.artifact_version.artifact.name == "credit-risk"
    assert version.artifact_version.version == "1"
    assert model_project.events() == [
        "models_registry.registry_created",
        "models_registry.model_taken_in",
        "models_registry.version_taken_in",
        "models_registry.version_completed",
    ]


def test_import_stores_run_metadata(model_project, anna):
    anna.model("credit-risk")
    register_trained_version(
        anna,
        tags=GIT,
        params={"C": 0.5, "solver": "lbfgs"},
        metrics=[("auc", 0.7, 0), ("auc", 0.9, 2), ("loss", "NaN", 0), ("peak", "Infinity", 1)],
        datasets=[DATASET],
        run_name="first",
    )
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.parameters == {"C": "0.5", "solver": "lbfgs"}
    auc, loss, peak = version.metrics
    assert (auc["key"], auc["value"], auc["step"]) == ("auc", 0.9, 2)
    assert (loss["value"], loss["said"]) == (None, "NaN")
    assert (peak["value"], peak["said"]) == (None, "Infinity")
    assert (version.git_commit, version.git_branch) == ("4f1c" * 10, "main")
    assert version.git_dirty is True
    assert version.git_repository == "https://git.example.com/credit"
    assert (version.trained_by, version.run_name, version.run_status) == (
        "anna",
        "first",
        "FINISHED",
    )
    assert version.datasets == [
        {
            "name": "loans",
            "digest": "c4cf349b",
            "strength": "weak",
            "source_type": "s3",
            "source": '{"uri": "s3://lake/loans.parquet"}',
            "context": "training",
            "columns": [["income", "double"]],
        }
    ]
    assert version.flavours["sklearn"]["sklearn_version"] == "1.9.1"
    assert version.signature["inputs"] == [{"name": "income", "type": "double"}]


def register_evaluated_model(anna):
    """Register a model with metrics from its training run and from a second run on two datasets."""
    anna.model("credit-risk")
    run_id = anna.run(finished=False)
    model_id = anna.logged_model(run_id)
    anna.measure(run_id, model_id, ("auc", 0.9, 2), dataset=("train", "11111111"))
    other = anna.run(finished=False)
    anna.measure(other, model_id, ("auc", 0.7, 0), ("gap", 0, 0), dataset=("holdout", "22222222"))
    anna.measure(other, model_id, ("auc", 0.8, 1), dataset=("holdout", "22222222"))
    anna.measure(other, model_id, ("auc", 0.6, 1), dataset=("abroad", "33333333"))
    anna.end(run_id)
    anna.version("credit-risk", source=f"models:/{model_id}", run_id=run_id)
    return other


def test_metrics_from_other_runs_are_stored_with_run_and_dataset(model_project, anna):
    other = register_evaluated_model(anna)
    model_project.sync()
    version = model_project.version("credit-risk")
    values = {
        (metric["key"], metric.get("run"), metric.get("dataset"), metric.get("dataset_digest")): (
            metric["value"] if metric["value"] is not None else metric["said"]
        )
        for metric in version.metrics
    }
    assert values == {
        ("auc", None, "train", "11111111"): 0.9,
        ("auc", other, "holdout", "22222222"): 0.8,
        ("auc", other, "abroad", "33333333"): 0.6,
        ("gap", other, "holdout", "22222222"): 0,
    }
    assert version.snapshot_digest == compute_snapshot_digest(version)
    completed = Event.objects.get(type="models_registry.version_completed")
    assert completed.facts["data"]["snapshot"] == version.snapshot_digest


def test_version_page_shows_run_and_dataset_of_each_metric(model_project, anna, client):
    other = register_evaluated_model(anna)
    model_project.sync()
    client.force_login(factories.person("vera"))
    page = client.get(
        reverse("models_registry:version", args=[model_project.version("credit-risk").pk])
    )
    assert f"run <code>{other[:8]}</code>" in " ".join(page.content.decode().split())
    assert "<code>22222222</code>" in page.content.decode()


def test_forbidden_logged_model_does_not_block_import(model_project, anna, fake_mlflow):
    register_evaluated_model(anna)
    fake_mlflow.faults.append(
        lambda call, params: (
            (403, b"{}", "application/json") if call.startswith("logged-models/") else None
        )
    )
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.intake == Intake.COMPLETE
    assert version.metrics == []
    assert "account cannot read it" in version.metric_remarks[0]


def test_file_digest_is_reproducible(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    register_trained_version(anna)
    model_project.sync()
    version = model_project.version("credit-risk")
    prefix = version.download_uri.removeprefix("mlflow-artifacts:/") + "/"
    files = [
        {"path": path.removeprefix(prefix), "size": len(content), "sha256": sha256(content)}
        for path, content in sorted(fake_mlflow.files.items())
    ]
    manifest = {"model": "gatehouse.model-files/v1", "files": files}
    assert version.files == files
    assert version.artifact_version.digest == f"sha256:{sha256(canonical_event_bytes(manifest))}"
    assert version.digest_basis == DigestBasis.FILES


def test_unreadable_files_fall_back_to_metadata_digest(model_project, anna):
    anna.model("credit-risk")
    anna.version("credit-risk", source="s3://models/credit/1")
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "can only list the files of a run or a logged model" in version.digest_sentence
    assert "does not detect changes to the files" in version.digest_sentence
    assert version.artifact_version.uri == "s3://models/credit/1"


def test_files_over_size_limit_are_not_read(model_project, anna, settings, fake_mlflow):
    settings.MODEL_FILES_MAX_BYTES = 20
    anna.model("credit-risk")
    register_trained_version(anna)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "exceed the limit of 20 bytes" in version.digest_sentence
    assert not [
        call for call, path in fake_mlflow.calls if call == "artifacts" and "MLmodel" in path
    ][3:]


def test_size_limit_applies_when_listed_size_is_wrong(model_project, anna, settings, fake_mlflow):
    settings.MODEL_FILES_MAX_BYTES = 20
    anna.model("credit-risk")
    register_trained_version(anna)
    listing = b'{"files": [{"path": "MLmodel", "is_dir": false, "file_size": 1}]}'
    fake_mlflow.faults.append(
        lambda call, params: (
            (200, listing, "application/json")
            if call == "artifacts" and not params["path"]
            else None
        )
    )
    model_project.sync()
    version = model_project.version("credit-risk")
    assert (version.digest_basis, version.files) == (DigestBasis.RECORD, [])
    assert "exceed the limit of 20 bytes" in version.digest_sentence


def test_version_without_run_is_imported_with_warning(model_project, anna):
    anna.model("credit-risk")
    anna.version("credit-risk")
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.remarks[0].startswith("This version was registered without a run")
    assert version.artifact_version.authors == []


def test_import_waits_for_run_to_finish(model_project, anna):
    anna.model("credit-risk")
    run_id = anna.run(metrics=[("auc", 0.7, 0)], finished=False)
    anna.version("credit-risk", run_id=run_id)
    model_project.sync()
    waiting = model_project.version("credit-risk")
    assert (waiting.intake, waiting.artifact_version) == (Intake.WAITING, None)
    assert f"Waiting for run {run_id} to finish" in waiting.digest_sentence
    anna.call(
        "POST",
        "runs/log-batch",
        run_id=run_id,
        metrics=[{"key": "auc", "value": 0.8, "timestamp": 1, "step": 1}],
    )
    anna.end(run_id)
    model_project.make_due()
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.intake == Intake.COMPLETE
    assert version.metrics[0]["value"] == 0.8


@pytest.mark.parametrize(
    "name", ["credit risk", "modèle é", "模型", "...", "a" * 256, 'it\'s "one"']
)
def test_any_valid_mlflow_name_is_imported(model_project, anna, name):
    anna.model(name)
    register_trained_version(anna, name)
    model_project.sync()
    assert model_project.version(name).artifact_version.artifact.name
    assert model_project.state.sentence == "Sync complete: 1 new versions."


def test_similar_names_become_separate_artifacts(model_project, anna):
    for name in ("credit risk", "credit-risk", "credit  risk"):
        anna.model(name)
    model_project.sync()
    names = {
        model_project.model(name).artifact.name
        for name in ("credit risk", "credit-risk", "credit  risk")
    }
    assert len(names) == 3


def test_name_used_by_another_artifact_kind_gets_suffix(model_project, anna):
    factories.version(model_project.project, "credit-risk")
    anna.model("credit-risk")
    model_project.sync()
    assert model_project.model("credit-risk").artifact.name.startswith("credit-risk-")


def test_only_models_matching_pattern_are_imported(model_project, anna):
    model_project.change(name_pattern="credit-*, fraud")
    for name in ("credit-risk", "fraud", "fraud-2", "weather"):
        anna.model(name)
        anna.version(name)
    model_project.sync()
    assert model_project.names == ["credit-risk", "fraud"]


def test_file_reading_runs_in_time_limited_batches(model_project, anna, monkeypatch):
    anna.model("credit-risk")
    register_trained_version(anna)
    register_trained_version(anna)
    registry_sync.sync(model_project.registry.pk)
    waiting = ModelVersion.objects.filter(intake=Intake.WAITING)
    with capture_tasks() as enqueued, monkeypatch.context() as patched:
        patched.setattr("models_registry.workers.registry_sync.BATCH_TIME_LIMIT_SECONDS", 0)
        registry_sync.read_file_batch(model_project.registry.pk)
    assert enqueued == [(READ_FILES_TASK, model_project.registry.pk)]
    assert waiting.count() == 2
    cache.add(f"models_registry.reading_files.{model_project.registry.pk}", 1)
    registry_sync.read_file_batch(model_project.registry.pk)
    assert waiting.count() == 2, "another process holds the lock"
    cache.clear()
    with capture_tasks() as enqueued:
        registry_sync.read_file_batch(model_project.registry.pk)
    assert waiting.count() == 0
    assert [task for task, _ in enqueued] == ["deployments.import_model_plots"] * 2


def test_trainer_is_an_author_of_the_version(model_project, anna):
    anna.model("credit-risk")
    register_trained_version(anna, user="anna.k")
    register_trained_version(anna, user="tom@example.com")
    model_project.sync()
    versions = [model_project.version("credit-risk", number).artifact_version for number in (1, 2)]
    assert versions[0].authors == [{"mlflow": "anna.k"}]
    tom, sofia = factories.person("tom"), factories.person("sofia")
    authors = match_authors(get_credits(versions))
    assert list(authors.known) == [tom.pk]
    assert authors.unknown == (
        "credit-risk 1 was created by the registry user anna.k, who is not linked to a Gatehouse account",
    )
    add_identity(sofia, kind="mlflow", value="Anna.K", by=factories.admin())
    assert set(match_authors(get_credits(versions)).known) == {tom.pk, sofia.pk}
    assert (
        match_authors(get_credits(versions)).known[sofia.pk]
        == "trained or registered credit-risk 1"
    )


def test_personal_names_are_not_stored_in_log_entries(model_project, anna):
    from audit.models import Event  # noqa: PLC0415 -- needs Django

    anna.model("credit-risk")
    register_trained_version(anna, user="anna.k")
    model_project.sync()
    assert not [event for event in Event.objects.all() if b"anna.k" in bytes(event.entry)]


def sha256(content):
    return hashlib.sha256(content).hexdigest()
