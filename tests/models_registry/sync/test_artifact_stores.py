"""Model files in an external artifact store are read through the tracking server where possible."""

import pytest

from models_registry.models import DigestBasis, Intake, ModelVersion
from tests.models_registry.scenario import MLMODEL

SERVER_ERROR = (500, b"<!doctype html><title>500 Internal Server Error</title>", "text/html")


@pytest.fixture
def bucket(standin):
    """Store the files of runs and logged models in a bucket that MLflow can access."""
    standin.root = "s3://models"
    return standin


def upload_model(standin, folder):
    standin.files[f"{folder}/MLmodel"] = MLMODEL.encode()
    standin.files[f"{folder}/data/model.skops"] = b"weights"


def test_logged_model_in_bucket_gets_file_digest(lab, anna, bucket):
    run_id = anna.run()
    model_id = anna.logged_model(run_id)
    upload_model(bucket, f"s3://models/0/models/{model_id}/artifacts")
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"models:/{model_id}", run_id=run_id)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.download_uri == f"s3://models/0/models/{model_id}/artifacts"
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]
    assert "sklearn" in version.flavours


def test_run_artifact_in_bucket_gets_file_digest(lab, anna, bucket):
    run_id = anna.run()
    source = f"s3://models/0/{run_id}/artifacts/model"
    upload_model(bucket, source)
    upload_model(bucket, f"s3://models/0/{run_id}/artifacts/another")
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]


def test_same_files_have_same_digest_in_every_store(lab, anna, standin):
    anna.model("credit-risk")
    for root in ("mlflow-artifacts:", "s3://models"):
        standin.root = root
        run_id = anna.run()
        source = f"{root}/0/{run_id}/artifacts/model"
        upload_model(standin, source.removeprefix("mlflow-artifacts:/"))
        anna.version("credit-risk", source=source, run_id=run_id)
    lab.sync()
    first, second = lab.version("credit-risk", 1), lab.version("credit-risk", 2)
    assert first.digest_basis == second.digest_basis == DigestBasis.FILES
    assert first.digest == second.digest


def test_files_outside_runs_and_logged_models_are_reported_unreadable(lab, anna, bucket):
    upload_model(bucket, "s3://elsewhere/credit")
    anna.model("credit-risk")
    anna.version("credit-risk", source="s3://elsewhere/credit", run_id=anna.run())
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "can only list the files of a run or a logged model" in version.digest_sentence
    assert "sklearn" in version.flavours


def test_inaccessible_store_falls_back_to_metadata_digest(lab, anna, bucket):
    run_id = anna.run()
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    bucket.faults.append(
        lambda call, params: SERVER_ERROR if call in {"artifacts/list", "file"} else None
    )
    lab.sync()
    version = lab.version("credit-risk")
    assert version.intake == Intake.WAITING
    assert version.digest_sentence.startswith(
        "MLflow cannot read the files itself: The MLflow request"
    )
    for _ in range(3):
        lab.make_due()
        lab.sync()
    version = lab.version("credit-risk")
    assert (version.intake, version.digest_basis) == (Intake.COMPLETE, DigestBasis.RECORD)
    assert "artifacts/list returned HTTP 500" in version.digest_sentence


def test_files_hosted_by_mlflow_are_retried_until_readable(lab, anna, standin):
    run_id = anna.run()
    source = f"mlflow-artifacts:/0/{run_id}/artifacts/model"
    upload_model(standin, source.removeprefix("mlflow-artifacts:/"))
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    standin.faults.append(
        lambda call, params: (
            SERVER_ERROR if call in {"artifacts", "artifacts/list", "file"} else None
        )
    )
    for _ in range(6):
        lab.sync()
        lab.make_due()
    assert lab.version("credit-risk").intake == Intake.WAITING
    standin.faults.clear()
    lab.sync()
    assert lab.version("credit-risk").digest_basis == DigestBasis.FILES


def test_waiting_for_run_does_not_count_as_attempt(lab, anna, bucket):
    run_id = anna.run(finished=False)
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    for _ in range(5):
        lab.sync()
        lab.make_due()
    assert ModelVersion.objects.get().intake_tries == 0
