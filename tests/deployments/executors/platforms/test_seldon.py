"""Seldon Core 2 models, on a simulation."""

import pytest

from catalog.errors import InvalidInput
from deployments.admission.location import find_obstacle
from deployments.findings.remediation import revert_drift
from tests import factories
from tests.deployments.executors.gitops.scenario import drill, freeze, pass_deadline, turn
from tests.support.fake_seldon import build_model_status

pytestmark = pytest.mark.core

EXECUTOR = "seldon"


@drill
def test_previous_model_stays_loaded_and_older_ones_are_unloaded(team):
    team.platform.switch("s3://models/not-ours")
    uris = [team.deploy(label).uri for label in "123"]
    loaded = [model["spec"]["storageUri"] for model in team.platform.server.models.values()]
    assert loaded == ["s3://models/not-ours", *uris[1:]]
    assert team.platform.model["spec"] == {"storageUri": uris[2], "requirements": ["sklearn"]}


@pytest.mark.parametrize("state", ["ModelFailed", "ScheduleFailed"])
def test_model_that_does_not_load_gets_no_traffic(team, state):
    first, request = team.deploy("1"), team.scenario.request(team.version("2"))
    turn(request)
    team.platform.settle(state)
    if state == "ScheduleFailed":
        assert not turn(request).is_finished
        pass_deadline(request)
    assert f"is {state}. Details from the scheduler" in turn(request).reason
    assert (team.platform.serving, len(team.platform.server.models)) == (first.uri, 1)


def test_experiment_that_is_moved_while_the_model_loads_is_left_alone(team):
    request = team.scenario.request(team.version("1"))
    turn(request)
    team.platform.switch("s3://models/hotfix")
    assert "changed outside Gatehouse" in team.finish(request).reason
    assert team.platform.serving == "s3://models/hotfix"


@pytest.mark.parametrize(
    ("change", "kind"),
    [
        ({"spec": {"storageUri": "s3://models/other"}}, "changed_by_hand"),
        ({"status": build_model_status("ModelScaledDown")}, "not_running"),
    ],
    ids=["edited", "stopped"],
)
@drill
def test_changed_model_is_restored_as_a_new_one(team, change, kind):
    version = team.deploy("1")
    changed = team.platform.model
    changed.update(change)
    [finding] = team.poll()
    assert finding.kind == kind
    request = revert_drift(finding, reason="Back.", by=factories.person("priya"))
    assert team.finish(team.scenario.complete_dry_run(request.number)).state == "succeeded"
    assert team.platform.model is not changed
    assert (team.platform.serving, team.poll()) == (version.uri, [])


def test_failed_scale_up_is_an_outage_only_without_replicas(team):
    team.deploy("1")
    team.platform.model["status"] = build_model_status("ScheduleFailed", replicas=2)
    assert team.poll() == []
    team.platform.model["status"] = build_model_status("ScheduleFailed")
    assert [finding.kind for finding in team.poll()] == ["not_running"]


def test_mirror_is_drift_and_comes_back_in_a_rollback(team):
    team.deploy("1")
    experiment = team.platform.server.experiments["fraud"]
    experiment["spec"]["mirror"] = {"name": "shadow", "percent": 100}
    before = dict(experiment["spec"])
    assert "custom routing" in team.poll()[0].sentence
    request = team.scenario.request(team.version("2"))
    team.move_and_die(request)
    assert "mirror" not in experiment["spec"]
    freeze(team.scenario, under_way="put_back")
    team.finish(request)
    assert experiment["spec"] == before


@pytest.mark.reasons("target_unsuitable")
def test_invalid_settings_and_uris_are_rejected(team):
    for setting in [{"storageUri": "s3://other"}, {"replicas": True}, {"requirements": [1]}]:
        with pytest.raises(InvalidInput, match=next(iter(setting))):
            team.set_target(experiments={"fraud-model": {"name": "fraud", **setting}})
    request = team.scenario.submit(team.version("1", uri="mlflow-artifacts:/1/model"))
    assert "Seldon cannot load" in request.blocking[0]
    assert "does not support" in find_obstacle(team.scenario.staging, team.target, "warn")
