"""SageMaker endpoints, on moto with simulated updates."""

from datetime import UTC, datetime

import pytest
from botocore.stub import Stubber  # noqa: TID251 -- moto has no UpdateEndpoint

from catalog.errors import InvalidInput
from deployments.executors.aws_account import get_api_url
from deployments.executors.sagemaker.endpoints import SageMaker
from deployments.models import Target
from tests.deployments.executors.gitops.scenario import drill, pass_deadline, turn
from tests.deployments.executors.platforms.platforms import ACCOUNT, IMAGE

EXECUTOR = "sagemaker"
ALARM = "One or more configured alarm for automatic rollback deployment is in ALARM state."


def test_folder_is_deployed_with_the_live_settings(team):
    team.deploy("1", uri="s3://models/model")
    source = {"S3Uri": "s3://models/model/", "S3DataType": "S3Prefix", "CompressionType": "None"}
    assert team.platform.container == {
        "Image": IMAGE,
        "Environment": {"A": "1"},
        "ModelDataSource": {"S3DataSource": source},
    }
    assert team.poll() == []


def test_deployment_waits_until_the_new_configuration_is_readable(team):
    version = team.version("1")
    request = team.scenario.request(version)
    team.platform.hides_new_configs = True
    for _ in range(2):
        assert not turn(request).is_finished
    team.platform.hides_new_configs = False
    assert (team.finish(request).state, team.platform.serving) == ("succeeded", version.uri)


@drill
def test_new_version_at_the_same_uri_is_loaded_again(team):
    team.deploy("2", uri=team.deploy("1").uri)
    assert (team.platform.moves, team.poll()) == (2, [])


@drill
def test_endpoint_that_was_created_from_a_model_package(team):
    platform = team.platform
    container = {"Image": IMAGE, "ModelDataUrl": "s3://models/0/model.tar.gz"}
    platform.client.create_model_package_group(ModelPackageGroupName="fraud")
    package = platform.client.create_model_package(
        ModelPackageGroupName="fraud", InferenceSpecification={"Containers": [container]}
    )
    platform.create_config("package", container={"ModelPackageName": package["ModelPackageArn"]})
    platform.set("package")
    assert team.deploy("1").uri == platform.serving
    assert platform.container["Image"] == IMAGE


@pytest.mark.parametrize("has_died", [False, True])
def test_endpoint_that_rolls_itself_back_fails_and_is_not_updated_again(team, has_died):
    request = team.scenario.request(team.version("1"))
    (team.move_and_die if has_died else turn)(request)
    team.platform.settle(failure=ALARM)
    deployment = turn(request)
    assert (deployment.state, team.platform.moves) == ("failed", 1)
    assert f"Endpoint fraud rolled back to first in SageMaker. {ALARM}" in deployment.reason
    assert deployment.steps.last().state == "done"
    assert team.deploy("2").uri == team.platform.serving


@pytest.mark.parametrize("status", ["UpdateRollbackFailed", "Updating"])
def test_endpoint_that_does_not_recover_is_not_reported_as_rolled_back(team, status):
    request = team.scenario.request(team.version("1"))
    turn(request)
    if status == "Updating":
        for _ in range(2):
            pass_deadline(request)
            deployment = turn(request)
    else:
        team.platform.settle(failure=ALARM, status=status)
        deployment = turn(request)
    assert (deployment.is_finished, deployment.steps.last().state) == (True, "failed")
    assert status in deployment.steps.last().sentence


@drill
def test_unsupported_requests_are_blocked_before_approval(team):
    def get_blocker(label, **changes):
        return " ".join(team.scenario.submit(team.version(label, **changes)).blocking)

    assert "SageMaker cannot load" in get_blocker("1", uri="gs://models/1")
    team.platform.create_config("split", "s3://models/0/model.tar.gz", variants=("a", "b"))
    team.platform.set("split")
    assert "exactly one production variant" in get_blocker("2")
    team.set_target(endpoints={"fraud-model": "other"})
    assert "Endpoint other does not exist" in get_blocker("3")
    team.set_target(aws_account="999999999999")
    assert f"belongs to AWS account {ACCOUNT}" in get_blocker("4")


def test_account_is_validated(team):
    for field, value in [
        ("aws_account", "1234-5678"),
        ("aws_region", "example.com/"),
        ("aws_secret", "other-project"),
        ("aws_url", "https://localhost"),  # the secret is not bound to it
    ]:
        with pytest.raises(InvalidInput):
            team.set_target(**{field: value})
    team.set_target(team.scenario.production, aws_account="999999999999")
    target = Target(executor="sagemaker", options={"aws_region": "eu-west-1"})
    assert get_api_url(target) == "https://api.sagemaker.eu-west-1.amazonaws.com"


def test_update_keeps_the_instance_count_and_the_rollback_alarms(aws):
    client, now = aws.client("sagemaker"), datetime.now(UTC)
    described = {
        "EndpointName": "fraud",
        "EndpointArn": f"arn:aws:sagemaker:eu-central-1:{ACCOUNT}:endpoint/fraud",
        "EndpointConfigName": "old",
        "EndpointStatus": "InService",
        "CreationTime": now,
        "LastModifiedTime": now,
        "ProductionVariants": [{"VariantName": "main", "CurrentInstanceCount": 9}],
        "LastDeploymentConfig": {"AutoRollbackConfiguration": {"Alarms": [{"AlarmName": "5xx"}]}},
    }
    expected = {"EndpointName": "fraud", "EndpointConfigName": "new"}
    expected |= {"RetainAllVariantProperties": True, "RetainDeploymentConfig": True}
    updating = {
        "EndpointStatus": "Updating",
        "PendingDeploymentSummary": {"EndpointConfigName": "new"},
    }
    with Stubber(client) as stubber:
        stubber.add_response("describe_endpoint", described)
        stubber.add_response("update_endpoint", {"EndpointArn": described["EndpointArn"]}, expected)
        stubber.add_response("describe_endpoint", described | updating)
        SageMaker(client, ACCOUNT).update_endpoint("fraud", "new")
        endpoint = SageMaker(client, ACCOUNT).get_endpoint("fraud")
    assert (endpoint.config, endpoint.is_changing) == ("new", True)
