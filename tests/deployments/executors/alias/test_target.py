"""The target's alias is the environment's alias, and belongs to one environment."""

import pytest

from catalog.actions.create_environment import create_environment
from catalog.errors import DomainError, InvalidState
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.alias.executor import EXECUTOR
from deployments.executors.port import PermanentError
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import AliasOrder, Registry
from models_registry.sync.alias_targets import find_version_obstacles
from models_registry.sync.aliases import get_environment_alias, queue_alias_updates
from models_registry.workers.registry_sync import apply_pending_alias_updates
from tests import factories
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.scenario import DeploymentScenario
from tests.models_registry.scenario import RegistryScenario
from tests.support.api_clients import create_api_client


def test_api_sets_the_target_and_the_environment_alias(scenario):
    client = create_api_client(scenario.oskar)
    url = "/api/v1/projects/payments/environments/production"
    for body, alias in [({}, "champion"), ({"alias": "live"}, "live")]:
        response = client.put(f"{url}/target/", {"executor": "alias", **body}, format="json")
        assert response.json()["alias"] == alias
        assert client.get(f"{url}/model-alias/").json()["alias"] == alias
    with pytest.raises(InvalidState, match="in its deployment target"):
        set_environment_alias(scenario.production, "other", by=scenario.oskar)


@pytest.mark.parametrize("alias", ["champion", "latest", "a b"])
def test_alias_in_use_or_invalid_is_rejected(scenario, alias):
    with pytest.raises(DomainError, match=r"production uses the alias|Use letters"):
        scenario.set_executor("alias", alias=alias)
    scenario.set_executor("alias", scenario.production)
    with pytest.raises(DomainError, match=r"production uses the alias|Use letters"):
        set_environment_alias(scenario.staging, alias, by=scenario.oskar)


def test_mirrored_alias_can_be_shared(scenario):
    set_environment_alias(scenario.staging, "champion", by=scenario.oskar)
    assert get_environment_alias(scenario.staging) == get_environment_alias(scenario.production)


def test_default_alias_yields_to_an_alias_target(db):
    project = factories.project(environments=[("staging", "staging")])
    spec = TargetSpec(executor="alias", alias="champion")
    set_target(project.environments.get(), spec, by=factories.admin())
    live = create_environment(project, name="live", tier="production", by=factories.admin())
    assert get_environment_alias(live) == "live"


def test_switch_to_alias_target_takes_over_findings_and_updates(team):
    scenario = team.scenario
    scenario.set_executor("manual", scenario.production)
    team.move(2)
    [mirrored] = team.poll()
    assert (mirrored.kind, mirrored.severity) == ("alias_set", "critical")
    queue_alias_updates(
        scenario.production, scenario.create_release(team.version(1)).pk, change_request=99
    )
    scenario.set_executor("alias", scenario.production)
    assert apply_pending_alias_updates(team.model_project.registry.pk) == 0
    assert (AliasOrder.objects.get().state, team.champion) == ("overtaken", 2)
    assert [finding.kind for finding in team.poll()] == ["not_approved"]


def test_second_project_cannot_deploy_the_same_alias(team, fake_mlflow):
    team.deploy(1)
    project = factories.staffed_project("credit")
    scenario = DeploymentScenario.for_project(project)
    scenario.policy("other")
    other = AliasScenario(
        scenario, RegistryScenario.make(fake_mlflow.url, project), team.anna, team.name
    )
    other.model_project.sync()
    scenario.set_executor("alias", scenario.production)
    request = scenario.submit(other.version(2), environment=scenario.production)
    assert request.state == "blocked"
    assert "Another project deploys credit-risk" in str(request.blocking)
    assert "payments" not in str(request.blocking)


def test_connection_test_and_sync_name_a_managed_service(team):
    # As an earlier release stored it. Without a host and a secret, nothing can be contacted.
    Registry.objects.update(tracking_url="azureml://risk", credentials="payments.missing")
    with pytest.raises(PermanentError, match="does not support MLflow on Azure ML"):
        EXECUTOR.test(team.scenario.production.target)
    assert "does not support MLflow on Azure ML" in team.model_project.sync().sentence


@pytest.mark.parametrize(("workspace", "is_taken"), [("default", True), ("lending", False)])
def test_alias_of_another_project_is_taken_only_in_its_workspace(
    team, fake_mlflow, workspace, is_taken
):
    fake_mlflow.other_apis = {"/api/3.0/mlflow/server-info": {"workspaces_enabled": True}}
    team.deploy(1)
    other = RegistryScenario.make(fake_mlflow.url, workspace=workspace)
    other.sync()
    production = other.project.environments.get(name="production")
    versions = [other.version(team.name).artifact_version]
    assert bool(find_version_obstacles(production, "champion", versions)) is is_taken
