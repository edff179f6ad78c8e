"""Importing from a real MLflow server with authentication and an S3 artifact store."""

import uuid

import boto3
import httpx
import pytest
from moto.core.base_backend import BackendDict
from moto.server import ThreadedMotoServer

from models_registry.models import DigestBasis
from tests.mlflow.conftest import PYTHON, serve_mlflow
from tests.models_registry.scenario import MLMODEL, RegistryScenario
from tests.support.mlflow_writer import MlflowWriter

# pytest-django runs tests without a database last, which would start the server a second time.
pytestmark = [pytest.mark.slow, pytest.mark.django_db]

ADMIN = ("admin", "a-long-password-1")
KEYS = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}
AUTH = """
[mlflow]
default_permission = NO_PERMISSIONS
database_uri = sqlite:///{home}/auth.db
admin_username = {0}
admin_password = {1}
authorization_function = mlflow.server.auth:authenticate_request_basic_auth
auth_cache_ttl_seconds = 600
"""


@pytest.fixture(scope="module")
def bucket():
    """Start an S3 server on loopback with the bucket ``models``."""
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    host, port = server.get_host_and_port()
    s3 = boto3.client(
        "s3",
        endpoint_url=f"http://{host}:{port}",
        aws_access_key_id=KEYS["AWS_ACCESS_KEY_ID"],
        aws_secret_access_key=KEYS["AWS_SECRET_ACCESS_KEY"],
        region_name="us-east-1",
    )
    s3.create_bucket(Bucket="models")
    yield s3
    server.stop()
    BackendDict.reset()  # moto keeps its data in the process


@pytest.fixture(scope="module")
def guarded(bucket, tmp_path_factory):
    """Start an MLflow server with authentication and return its URL."""
    if not PYTHON:
        pytest.skip("Needs a real MLflow server:  make test-mlflow")
    home = tmp_path_factory.mktemp("guarded")
    (home / "auth.ini").write_text(AUTH.format(*ADMIN, home=home))
    extra_env = {
        **KEYS,
        "AWS_DEFAULT_REGION": "us-east-1",
        "MLFLOW_S3_ENDPOINT_URL": bucket.meta.endpoint_url,
        "MLFLOW_AUTH_CONFIG_PATH": str(home / "auth.ini"),
        "MLFLOW_FLASK_SERVER_SECRET_KEY": uuid.uuid4().hex,
    }
    options = ["--app-name", "basic-auth", "--default-artifact-root", "s3://models/root"]
    with serve_mlflow(home, *options, **extra_env) as server:
        yield server.url


@pytest.fixture
def anna(guarded):
    writer = MlflowWriter(guarded)
    writer.http.auth = ADMIN
    yield writer
    writer.close()


@pytest.fixture
def granted(anna):
    """Return a function that creates an account with READ on given resources and returns its secret."""

    def grant(**resources):
        name = f"gatehouse-{uuid.uuid4().hex[:8]}"
        anna.call("POST", "users/create", username=name, password="a-long-password-2")
        for kind, resource in resources.items():
            response = anna.http.post(
                "/api/3.0/mlflow/users/permissions/grant",
                json={
                    "username": name,
                    "resource_type": kind,
                    "resource_id": resource,
                    "permission": "READ",
                },
            )
            response.raise_for_status()
        return f"{name}:a-long-password-2"

    return grant


@pytest.fixture
def trained(anna, bucket):
    """Register a model whose run stored its files in the bucket."""
    name = f"credit-{uuid.uuid4().hex[:8]}"
    anna.model(name)
    run_id = anna.run()
    folder = f"root/0/{run_id}/artifacts/model"
    bucket.put_object(Bucket="models", Key=f"{folder}/MLmodel", Body=MLMODEL.encode())
    bucket.put_object(Bucket="models", Key=f"{folder}/data/model.skops", Body=b"weights")
    anna.version(name, source=f"s3://models/{folder}", run_id=run_id)
    return name


@pytest.fixture
def make_model_project(db, guarded, settings, tmp_path):
    """Return a function that creates a registry for one model, using the given secret."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    settings.MLFLOW_CREDENTIALS_DIR = str(tmp_path)

    def make(name, secret):
        (tmp_path / "credit.mlflow").write_text(secret)
        return RegistryScenario.make(guarded, name_pattern=f"{name}*", credentials="credit.mlflow")

    return make


def test_s3_model_gets_file_digest(make_model_project, trained, granted):
    model_project = make_model_project(trained, granted(registered_model=trained, experiment="0"))
    assert model_project.sync().sentence == "Sync complete: 1 new versions."
    version = model_project.version(trained)
    assert version.digest_basis == DigestBasis.FILES
    assert [file["path"] for file in version.files] == ["MLmodel", "data/model.skops"]
    assert version.trained_by == "anna"


def test_model_only_account_can_import_version(make_model_project, trained, granted):
    model_project = make_model_project(trained, granted(registered_model=trained))
    assert model_project.sync().sentence == "Sync complete: 1 new versions."
    version = model_project.version(trained)
    assert version.digest_basis == DigestBasis.RECORD
    assert "HTTP 403: Permission denied" in version.digest_sentence
    assert "sklearn" in version.flavours
    assert version.remarks[0].startswith(f"Run {version.run_id} was deleted in MLflow, or")


def test_model_only_account_does_not_report_deletion(make_model_project, trained, granted, anna):
    model_project = make_model_project(trained, granted(registered_model=trained))
    model_project.sync()
    anna.delete_model(trained)
    state = model_project.sync()
    assert state.result == "succeeded"
    assert f"can no longer see {trained}" in state.sentence
    assert model_project.findings == []


def test_wrong_password_fails_sync_with_mlflow_message(make_model_project, trained):
    state = make_model_project(trained, "nobody:wrong").sync()
    assert state.result == "refused"
    assert "HTTP 401: You are not authenticated." in state.sentence


def test_forbidden_and_missing_models_both_return_403(trained, granted, guarded):
    name, password = granted().split(":")
    with httpx.Client(base_url=guarded, auth=(name, password), trust_env=False) as http:
        statuses = {
            http.get(
                "/api/2.0/mlflow/registered-models/get", params={"name": model_name}
            ).status_code
            for model_name in (trained, "nothing")
        }
    assert statuses == {403}
