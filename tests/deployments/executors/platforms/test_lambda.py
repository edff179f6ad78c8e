"""Lambda aliases, on moto."""

import pytest
from botocore.stub import Stubber  # noqa: TID251 -- moto ignores revision IDs

from deployments.executors.aws_lambda.functions import Lambda, Routing
from deployments.executors.port import TransientError
from deployments.findings.remediation import adopt_live_state, revert_drift
from tests import factories
from tests.deployments.executors.gitops.scenario import drill, freeze, pass_deadline, turn
from tests.deployments.executors.platforms.platforms import ACCOUNT

EXECUTOR = "lambda"


def remedy(team, action):
    [finding] = team.poll()
    request = action(finding, reason="Checked.", by=factories.person("priya"))
    assert team.finish(team.scenario.complete_dry_run(request.number)).state == "succeeded"
    assert team.poll() == []


def test_code_that_is_not_published_is_blocked(team):
    request = team.scenario.submit(team.version("1", digest=factories.digest("other")))
    assert "has no published version that matches" in request.blocking[0]


def test_version_that_is_published_after_approval_is_not_deployed(team):
    request = team.scenario.request(team.version("1", uri="s3://builds/1.zip"))
    team.platform.describe("1")
    assert team.finish(request).state == "succeeded"
    assert team.platform.alias["FunctionVersion"] == "2"


@drill
def test_same_code_in_another_version_is_drift(team):
    version = team.deploy("1")
    team.platform.switch(team.platform.describe("1")["uri"])
    remedy(team, revert_drift)
    assert team.platform.serving == version.uri


@drill
def test_unregistered_version_can_be_adopted(team):
    team.deploy("1")
    team.platform.switch(team.platform.describe("hotfix")["uri"])
    remedy(team, adopt_live_state)
    assert team.platform.moves == 1


@drill
def test_split_traffic_and_a_deleted_alias_can_be_restored(team):
    platform, version = team.platform, team.deploy("1")
    platform.switch(version.uri, **{"1": 0.1})
    assert "10% of the traffic on version 1" in team.poll()[0].sentence
    remedy(team, revert_drift)
    platform.client.delete_alias(FunctionName="fraud", Name="live")
    remedy(team, revert_drift)
    assert platform.serving == version.uri


def test_rollback_restores_the_weights(team):
    team.platform.switch(team.version("1").uri, **{"1": 0.25})
    request = team.scenario.request(team.version("2"))
    team.move_and_die(request)
    freeze(team.scenario, under_way="put_back")
    team.finish(request)
    assert team.platform.alias["RoutingConfig"] == {"AdditionalVersionWeights": {"1": 0.25}}


def test_inactive_version_is_not_deployed_or_reported_as_running(team):
    live, idle = team.deploy("1"), team.version("2")
    request = team.scenario.request(idle)
    team.platform.set_state(idle.uri, "Inactive")
    deployment = team.finish(request)
    assert (deployment.state, team.platform.serving) == ("failed", live.uri)
    assert "is Inactive. Invoke it once" in deployment.reason
    team.platform.set_state(live.uri, "Inactive")
    assert "not_running" in [finding.kind for finding in team.poll()]


@pytest.mark.parametrize("has_died", [False, True])
def test_deployment_waits_for_provisioned_concurrency(team, has_died):
    team.platform.has_provisioned_concurrency = True
    version = team.version("1")
    request = team.scenario.request(version)
    (team.move_and_die if has_died else turn)(request)
    assert not turn(request).is_finished
    assert team.finish(request).state == "succeeded"
    assert (team.platform.serving, team.platform.moves) == (version.uri, 1)


def test_alias_whose_weights_never_clear_is_rolled_back(team):
    team.platform.has_provisioned_concurrency = True
    before, request = team.platform.serving, team.scenario.request(team.version("1"))
    turn(request)
    pass_deadline(request)
    assert not turn(request).is_finished
    deployment = team.finish(request)
    assert (deployment.state, team.platform.serving) == ("failed", before)
    assert deployment.steps.last().state == "done"


def test_stale_revision_and_image_digest(aws):
    client, digest = aws.client("lambda"), factories.digest("image")
    expected = {
        "FunctionName": "fraud",
        "Name": "live",
        "FunctionVersion": "2",
        "RevisionId": "old",
    }
    expected["RoutingConfig"] = {"AdditionalVersionWeights": {}}
    arn = f"arn:aws:lambda:eu-central-1:{ACCOUNT}:function:fraud:2"
    image = {
        "Configuration": {"Version": "2", "FunctionArn": arn},
        "Code": {"ResolvedImageUri": f"registry.example.com/fraud@{digest}"},
    }
    with Stubber(client) as stubber:
        stubber.add_response("get_function", image)
        stubber.add_client_error(
            "update_alias", "PreconditionFailedException", "", 412, None, expected
        )
        assert Lambda(client, ACCOUNT).get_version("fraud", "2").digest == digest
        with pytest.raises(TransientError, match="PreconditionFailed"):
            Lambda(client, ACCOUNT).set_alias("fraud", "live", Routing("2"), revision="old")
