"""The tags of a model that two projects deploy, each to its production with its own alias."""

import pytest

from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.executors.alias.test_status_tags import DEPLOYED, is_outdated, reject_tags
from tests.deployments.scenario import DeploymentScenario
from tests.models_registry.scenario import RegistryScenario


@pytest.fixture
def other(team, fake_mlflow):
    scenario = DeploymentScenario.for_project(factories.staffed_project("credit"))
    scenario.policy("other")
    model_project = RegistryScenario.make(fake_mlflow.url, scenario.project)
    model_project.sync()
    scenario.set_executor("alias", scenario.production, alias="shadow")
    return AliasScenario(scenario, model_project, team.anna, team.name)


def test_version_stays_approved_while_a_project_runs_it(team, other):
    first = team.deploy(1).change_request
    other.deploy(1)
    third = other.deploy(3).change_request
    assert team.get_decisions() == ["approved", None, "approved"]
    assert team.get_decisions("change_request") == [first.label, None, third.label]
    second = team.deploy(2).change_request
    assert team.get_decisions() == [f"replaced by {second.label}", "approved", "approved"]


def test_missed_decision_does_not_overwrite_that_of_another_project(team, other, fake_mlflow):
    reject_tags(fake_mlflow)
    team.deploy(1)
    team.deploy(2)
    fake_mlflow.faults.clear()
    later = other.deploy(1).change_request
    team.write_statuses()
    assert team.get_decisions() == ["approved", "approved", None]
    assert team.get_decisions("change_request")[0] == later.label


def test_status_returns_to_the_project_that_still_runs_the_version(team, other):
    for project, number in ((team, 1), (other, 1), (other, 3)):
        project.deploy(number)
        project.write_statuses()
    assert team.write_statuses() == [DEPLOYED, None, DEPLOYED]
    team.model_project.sync()
    other.model_project.sync()
    assert other.write_statuses() == team.write_statuses() == [DEPLOYED, None, DEPLOYED]
    assert not is_outdated()
