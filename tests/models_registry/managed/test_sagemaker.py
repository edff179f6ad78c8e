"""The ways in which SageMaker's MLflow differs from the open source server."""

import pytest
from django.utils import timezone
from werkzeug.wrappers import Response

from deployments.delivery.references import build_reference
from deployments.executors.alias.executor import EXECUTOR
from deployments.executors.port import PermanentError
from models_registry.clients.connection import connect
from models_registry.clients.registries.mlflow.services import build_client
from models_registry.models import ModelVersion, Registry
from tests.models_registry.managed.scenario import MODEL, connect_project, train
from tests.models_registry.metrics.scenario import get_risks
from tests.support.aws import KEY_ID, REGION, SECRET
from tests.support.fake_sagemaker_mlflow import APP_ARN, SERVER_ARN


@pytest.fixture
def service():
    return "sagemaker"


@pytest.mark.parametrize(
    ("arn", "host"),
    [
        (SERVER_ARN, f"{REGION}.experiments.sagemaker.aws"),
        (APP_ARN, f"mlflow.sagemaker.{REGION}.app.aws"),
    ],
)
def test_arn_gives_the_endpoints(arn, host):
    client = build_client(Registry(tracking_url=arn, service="sagemaker"), SECRET)
    assert client.transport.host == f"https://{host}"
    assert client.s3.meta.endpoint_url == f"https://s3.{REGION}.amazonaws.com"


@pytest.mark.parametrize("service", ["sagemaker app"])
def test_app_is_signed_for_and_has_one_action(team, server):
    team.deploy(1)
    assert team.champion == 1
    server.revoked.add("sagemaker:CallMlflowAppApi")
    with pytest.raises(PermanentError, match=f"CallMlflowAppApi on {APP_ARN} is missing"):
        EXECUTOR.test(team.scenario.production.target)


def test_temporary_key_works_until_it_expires(cached_credit, connection, server):
    server.session_token = "session/token+1=="
    project = connect_project(
        cached_credit, connection._replace(secret=f"{SECRET}:session/token+1==")
    )
    assert project.sync().result == "succeeded"
    server.session_token = "another"
    assert "rejected the access key: The security token" in project.sync().sentence
    assert project.names == [MODEL]


@pytest.mark.parametrize(
    ("secret", "message"),
    [(f"{KEY_ID}:wrong", "signature we calculated"), ("token", "not contain an AWS access key")],
)
def test_wrong_secret_is_named(cached_credit, connection, secret, message):
    assert (
        message
        in connect_project(cached_credit, connection._replace(secret=secret)).sync().sentence
    )


def test_denied_action_is_named_and_hides_no_run(project, server):
    server.revoked.add("sagemaker-mlflow:GetRun")
    assert "sagemaker-mlflow:GetRun" in project.sync().sentence
    server.revoked.clear()
    project.sync()
    assert project.version(MODEL, 1).trained_by == "anna"


def test_denied_bucket_gives_a_metadata_digest_with_the_reason(project, server):
    server.revoked.add("s3:ListBucket")
    project.sync()
    version = project.version(MODEL, 1)
    assert (version.digest_basis, "AccessDenied" in version.digest_sentence) == ("record", True)


@pytest.mark.reasons("unhashed_model")
def test_approvers_learn_that_the_files_were_not_hashed(team, server, anna):
    server.revoked.add("s3:GetObject")
    train(anna)
    team.model_project.sync()
    server.revoked.clear()
    assert "were not hashed" in get_risks(team.scenario.submit(team.version(4)))["unhashed_model"]
    assert "unhashed_model" not in get_risks(team.request(3))


@pytest.mark.parametrize("path", ["model.skops", ""], ids=["download", "listing"])
def test_key_that_expires_at_s3_postpones_the_import(project, server, path):
    def expire(request):
        is_listing = "prefix" in request.args
        if request.path.endswith(path) if path else is_listing:
            return Response("<Error><Code>ExpiredToken</Code></Error>", 400)
        return None

    server.rules.append(expire)
    project.sync()
    assert not ModelVersion.objects.filter(digest_basis="record").exists()
    assert "ExpiredToken" in ModelVersion.objects.exclude(digest_sentence="")[0].digest_sentence
    server.rules.clear()
    ModelVersion.objects.update(intake_due_at=timezone.now())
    project.sync()
    assert set(ModelVersion.objects.values_list("digest_basis", flat=True)) == {"files"}


def test_connection_test_says_which_s3_action_it_could_not_test(team, server):
    server.revoked |= {"s3:ListBucket", "s3:GetObject"}
    remarks = EXECUTOR.test(team.scenario.production.target).sentence
    assert ("s3:ListBucket on" in remarks, "s3:GetObject cannot be" in remarks) == (True, True)


def test_storage_reference_is_the_bucket(team, server):
    assert build_reference(team.version(1), "storage").startswith(
        f"s3://{server.bucket}/0/models/m-"
    )


def test_plots_come_from_the_bucket(project, anna):
    run_id = anna.run()
    for path in ("plots/roc.png", "model/MLmodel", "model/logo.png"):
        anna.file(f"0/{run_id}/artifacts/{path}", b"image")
    client = connect(project.registry)
    [plot] = client.plots(run_id, "", is_run_shared=False).plots
    assert (plot.path, b"".join(client.read_plot(plot))) == ("plots/roc.png", b"image")


def test_connection_test_names_each_action_and_changes_nothing(team, server, fake_mlflow):
    target, before = team.scenario.production.target, repr(fake_mlflow.export())
    server.revoked |= {"s3:GetObject", "sagemaker-mlflow:SetModelVersionTag"}
    remarks = EXECUTOR.test(target).sentence
    assert ("SetModelVersionTag is missing" in remarks, "s3:GetObject on" in remarks) == (
        True,
        True,
    )
    server.revoked |= {"sagemaker-mlflow:GetRun", "sagemaker-mlflow:SetRegisteredModelAlias"}
    with pytest.raises(
        PermanentError, match="GetRun and sagemaker-mlflow:SetRegisteredModelAlias on"
    ):
        EXECUTOR.test(target)
    assert repr(fake_mlflow.export()) == before
