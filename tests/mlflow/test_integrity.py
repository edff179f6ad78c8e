"""The integrity check against real artifact stores, and S3 URIs against KServe's real downloader."""

import os
import subprocess
import uuid
from pathlib import Path

import pytest

from deployments.executors.kubernetes.storage_uris import add_folder_slash
from models_registry.integrity import check_files
from tests.mlflow.conftest import PYTHON, serve_mlflow
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.support.aws import KEY_ID, REGION, SECRET_KEY, aws
from tests.support.mlflow_writer import MlflowWriter

__all__ = ["aws"]

TOOLS = os.environ.get("MODEL_TOOLS_BIN", "")


@pytest.fixture
def s3(aws):
    client = aws.client("s3")
    client.create_bucket(Bucket="models", CreateBucketConfiguration={"LocationConstraint": REGION})
    return client


def aws_variables(aws):
    return {
        "AWS_ENDPOINT_URL": aws.url,
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
        "AWS_DEFAULT_REGION": REGION,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def check_until_overwritten(model_project, name, overwrite):
    """Check an unchanged version twice, and again after its weights were overwritten."""
    model_project.sync()
    version = model_project.version(name)
    assert check_files(version.artifact_version).message.endswith("and read 3.")
    assert check_files(version.artifact_version).message.endswith("and read 0.")
    overwrite(version, b"x" * version.files[-1]["size"])
    result = check_files(version.artifact_version)
    assert result.is_different
    assert result.message.endswith("Changed: model.skops.")
    return version


def check_hosted_version(url, project):
    name, anna = f"checked-{uuid.uuid4().hex[:8]}", MlflowWriter(url)
    anna.model(name)
    register_trained_version(anna, name)
    model_project = RegistryScenario.make(url, project, name_pattern="checked-*")
    version = check_until_overwritten(
        model_project,
        name,
        lambda row, content: anna.file(f"0/{row.run_id}/artifacts/model/model.skops", content),
    )
    anna.call("POST", "runs/delete", run_id=version.run_id)
    check_files(version.artifact_version)
    assert model_project.findings == ["files_changed", "run_deleted"]
    anna.close()
    return model_project


def test_files_on_the_servers_disk(real_mlflow, cached_credit, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    check_hosted_version(real_mlflow.url, cached_credit)


@pytest.mark.drill
@pytest.mark.timeout(600)
@pytest.mark.skipif(
    not PYTHON or not os.environ.get("GATEHOUSE_TORTURE"), reason="A drill:  make drills"
)
def test_files_in_s3(aws, s3, cached_credit, tmp_path):
    options = ["--artifacts-destination", "s3://models/proxied"]
    with serve_mlflow(tmp_path, *options, **aws_variables(aws)) as server:
        model_project, anna = (
            check_hosted_version(server.url, cached_credit),
            MlflowWriter(server.url),
        )
        experiment = anna.call(
            "POST", "experiments/create", name="direct", artifact_location="s3://models/direct"
        )
        run_id = anna.run(experiment_id=experiment["experiment_id"])
        folder = f"direct/{run_id}/artifacts/model"

        def put(name, content):
            s3.put_object(Bucket="models", Key=f"{folder}/{name}", Body=content)

        for name in ("MLmodel", "conda.yaml", "model.skops"):
            put(name, b"flavors: {}")
        anna.model("checked-direct")
        anna.version("checked-direct", source=f"s3://models/{folder}", run_id=run_id)
        anna.close()
        check_until_overwritten(
            model_project, "checked-direct", lambda _, content: put("model.skops", content)
        )


@pytest.mark.skipif(not TOOLS, reason="Needs kserve-storage:  make test-mlflow")
def test_kserve_downloads_only_the_approved_folder(aws, s3, tmp_path):
    names = [f"part-{number}" for number in range(6)]
    for key in (f"{folder}/{name}" for folder in ("model", "model_v2") for name in names):
        s3.put_object(Bucket="models", Key=key, Body=b"weights")
    uris = {
        "prefix": "s3://models/model",
        "folder": add_folder_slash("s3://models/model", names),
        "file": add_folder_slash("s3://models/model/part-0", ["part-0"]),
    }
    script = "from kserve_storage import Storage\n" + "".join(
        f"Storage.download({uri!r}, {str(tmp_path / name)!r})\n" for name, uri in uris.items()
    )
    result = subprocess.run(
        [Path(TOOLS) / "python", "-I", "-c", script], env={**aws_variables(aws), "HOME": str(tmp_path)},
        capture_output=True, text=True, check=False, timeout=120,
    )  # fmt: skip
    assert result.returncode == 0, result.stderr
    counts = {name: len(list((tmp_path / name).rglob("part-*"))) for name in uris}
    assert counts == {"prefix": 12, "folder": 6, "file": 1}
