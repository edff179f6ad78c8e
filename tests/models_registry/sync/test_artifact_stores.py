"""Model files in an external artifact store are read through the tracking server where possible."""

import pytest

from models_registry.models import DigestBasis, Intake, ModelVersion
from tests.models_registry.scenario import MLMODEL

SERVER_ERROR = (500, b"<!doctype html><title>500 Internal Server Error</title>", "text/html")


@pytest.fixture
def bucket(fake_mlflow):
    """Store the files of runs and logged models in a bucket that MLflow can access."""
    fake_mlflow.root = "s3://models"
    return fake_mlflow


def upload_model(fake_mlflow, folder):
    fake_mlflow.files[f"{folder}/MLmodel"] = MLMODEL.encode()
    fake_mlflow.files[f"{folder}/data/model.skops"] = b"weights"


def test_logged_model_in_bucket_gets_file_digest(model_project, anna, bucket):
    run_id = anna.run()
    model_id = anna.logged_model(run_id)
    upload_model(bucket, f"s3://models/0/models/{model_id}/artifacts")
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"models:/{model_id}", run_id=run_id)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.download_uri == f"s3://models/0/models/{model_id}/artifacts"
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]
    assert "sklearn" in version.flavours


def test_run_artifact_in_bucket_gets_file_digest(model_project, anna, bucket):
    run_id = anna.run()
    source = f"s3://models/0/{run_id}/artifacts/model"
    upload_model(bucket, source)
    upload_model(bucket, f"s3://models/0/{run_id}/artifacts/another")
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]


def test_same_files_have_same_digest_in_every_store(model_project, anna, fake_mlflow):
    anna.model("credit-risk")
    for root in ("mlflow-artifacts:", "s3://models"):
        fake_mlflow.root = root
        run_id = anna.run()
        source = f"{root}/0/{run_id}/artifacts/model"
        upload_model(fake_mlflow, source.removeprefix("mlflow-artifacts:/"))
        anna.version("credit-risk", source=source, run_id=run_id)
    model_project.sync()
    first, second = model_project.version("credit-risk", 1), model_project.version("credit-risk", 2)
    assert first.digest_basis == second.digest_basis == DigestBasis.FILES
    assert first.digest == second.digest


def test_files_outside_runs_and_logged_models_are_reported_unreadable(model_project, anna, bucket):
    upload_model(bucket, "s3://elsewhere/credit")
    anna.model("credit-risk")
    anna.version("credit-risk", source="s3://elsewhere/credit", run_id=anna.run())
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "can only list the files of a run or a logged model" in version.digest_sentence
    assert "sklearn" in version.flavours


def test_inaccessible_store_falls_back_to_metadata_digest(model_project, anna, bucket):
    run_id = anna.run()
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    bucket.faults.append(
        lambda call, params: SERVER_ERROR if call in {"artifacts/list", "file"} else None
    )
    model_project.sync()
    version = model_project.version("credit-risk")
    assert version.intake == Intake.WAITING
    assert version.digest_sentence.startswith(
        "MLflow cannot read the files itself: The MLflow request"
    )
    for _ in range(3):
        model_project.make_due()
        model_project.sync()
    version = model_project.version("credit-risk")
    assert (version.intake, version.digest_basis) == (Intake.COMPLETE, DigestBasis.RECORD)
    assert "artifacts/list returned HTTP 500" in version.digest_sentence


def test_files_hosted_by_mlflow_are_retried_until_readable(model_project, anna, fake_mlflow):
    run_id = anna.run()
    source = f"mlflow-artifacts:/0/{run_id}/artifacts/model"
    upload_model(fake_mlflow, source.removeprefix("mlflow-artifacts:/"))
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    fake_mlflow.faults.append(
        lambda call, params: (
            SERVER_ERROR if call in {"artifacts", "artifacts/list", "file"} else None
        )
    )
    for _ in range(6):
        model_project.sync()
        model_project.make_due()
    assert model_project.version("credit-risk").intake == Intake.WAITING
    fake_mlflow.faults.clear()
    model_project.sync()
    assert model_project.version("credit-risk").digest_basis == DigestBasis.FILES


def test_waiting_for_run_does_not_count_as_attempt(model_project, anna, bucket):
    run_id = anna.run(finished=False)
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    for _ in range(5):
        model_project.sync()
        model_project.make_due()
    assert ModelVersion.objects.get().intake_tries == 0
