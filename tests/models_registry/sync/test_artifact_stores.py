"""Model files in a store of their own: the tracking server reads them for us, where it can."""

import pytest

from models_registry.models import DigestBasis, Intake, ModelVersion
from tests.models_registry.scenario import MLMODEL

BROKEN = (500, b"<!doctype html><title>500 Internal Server Error</title>", "text/html")


@pytest.fixture
def bucket(standin):
    """Runs and logged models keep their files in a bucket that MLflow has access to."""
    standin.root = "s3://models"
    return standin


def put(standin, folder):
    standin.files[f"{folder}/MLmodel"] = MLMODEL.encode()
    standin.files[f"{folder}/data/model.skops"] = b"weights"


def test_a_model_from_a_bucket_gets_a_digest_over_its_files(lab, anna, bucket):
    run_id = anna.run()
    model_id = anna.logged_model(run_id)
    put(bucket, f"s3://models/0/models/{model_id}/artifacts")
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"models:/{model_id}", run_id=run_id)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.download_uri == f"s3://models/0/models/{model_id}/artifacts"
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]
    assert "sklearn" in version.flavours


def test_a_model_that_a_run_logged_into_a_bucket_gets_one_too(lab, anna, bucket):
    run_id = anna.run()
    source = f"s3://models/0/{run_id}/artifacts/model"
    put(bucket, source)
    put(bucket, f"s3://models/0/{run_id}/artifacts/another")
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]


def test_the_same_files_have_the_same_digest_in_every_store(lab, anna, standin):
    anna.model("credit-risk")
    for root in ("mlflow-artifacts:", "s3://models"):
        standin.root = root
        run_id = anna.run()
        source = f"{root}/0/{run_id}/artifacts/model"
        put(standin, source.removeprefix("mlflow-artifacts:/"))
        anna.version("credit-risk", source=source, run_id=run_id)
    lab.sync()
    first, second = lab.version("credit-risk", 1), lab.version("credit-risk", 2)
    assert first.digest_basis == second.digest_basis == DigestBasis.FILES
    assert first.digest == second.digest


def test_files_of_neither_a_run_nor_a_logged_model_are_said_to_be_out_of_reach(lab, anna, bucket):
    put(bucket, "s3://elsewhere/credit")
    anna.model("credit-risk")
    anna.version("credit-risk", source="s3://elsewhere/credit", run_id=anna.run())
    lab.sync()
    version = lab.version("credit-risk")
    assert version.digest_basis == DigestBasis.RECORD
    assert "lists the files of a run and of a logged model only" in version.digest_sentence
    assert "sklearn" in version.flavours


def test_a_store_that_mlflow_has_no_access_to_is_given_up_after_a_few_tries(lab, anna, bucket):
    run_id = anna.run()
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    bucket.faults.append(lambda call, asked: BROKEN if call in {"artifacts/list", "file"} else None)
    lab.sync()
    version = lab.version("credit-risk")
    assert version.intake == Intake.WAITING
    assert version.digest_sentence.startswith(
        "MLflow cannot read the files itself: MLflow answered"
    )
    for _ in range(3):
        lab.hurry()
        lab.sync()
    version = lab.version("credit-risk")
    assert (version.intake, version.digest_basis) == (Intake.COMPLETE, DigestBasis.RECORD)
    assert "artifacts/list with 500" in version.digest_sentence


def test_what_mlflow_keeps_itself_is_waited_for(lab, anna, standin):
    run_id = anna.run()
    source = f"mlflow-artifacts:/0/{run_id}/artifacts/model"
    put(standin, source.removeprefix("mlflow-artifacts:/"))
    anna.model("credit-risk")
    anna.version("credit-risk", source=source, run_id=run_id)
    standin.faults.append(
        lambda call, asked: BROKEN if call in {"artifacts", "artifacts/list", "file"} else None
    )
    for _ in range(6):
        lab.sync()
        lab.hurry()
    assert lab.version("credit-risk").intake == Intake.WAITING
    standin.faults.clear()
    lab.sync()
    assert lab.version("credit-risk").digest_basis == DigestBasis.FILES


def test_waiting_for_a_run_is_no_failed_try(lab, anna, bucket):
    run_id = anna.run(finished=False)
    anna.model("credit-risk")
    anna.version("credit-risk", source=f"s3://models/0/{run_id}/artifacts/model", run_id=run_id)
    for _ in range(5):
        lab.sync()
        lab.hurry()
    assert ModelVersion.objects.get().intake_tries == 0
