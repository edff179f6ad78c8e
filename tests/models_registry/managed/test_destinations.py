"""One model is one destination, however a project reaches it (R3)."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange
from deployments.executors.alias.executor import EXECUTOR
from models_registry.models import Registry
from models_registry.sync.aliases import get_environment_alias
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.deployments.scenario import DeploymentScenario
from tests.models_registry.managed.scenario import MODEL, connect_project, train
from tests.support.fake_mlflow import FakeMlflow
from tests.support.managed_mlflow import simulate
from tests.support.mlflow_writer import MlflowWriter

OTHER_WORKSPACE = "https://adb-2222.22.azuredatabricks.net"


@pytest.fixture
def second():
    scenario = DeploymentScenario.for_project(factories.staffed_project("credit"))
    scenario.policy("other")
    return scenario


@pytest.fixture
def other_way(service, connection, fake_mlflow):
    """The same models, through another workspace or another endpoint."""
    with simulate(service, fake_mlflow.url) as other:
        yield other._replace(tracking_url=OTHER_WORKSPACE) if service == "databricks" else other


@pytest.fixture
def namesake(service):
    """A model with the same name in another metastore, or on another server of the same region."""
    upstream = FakeMlflow()
    writer = MlflowWriter(upstream.url)
    writer.model(MODEL)
    train(writer)
    with simulate(service, upstream.url) as other:
        other.server.metastore_id = "metastore-2"
        other.server.arn = f"{other.tracking_url}-2"
        address = OTHER_WORKSPACE if service == "databricks" else other.server.arn
        yield other._replace(tracking_url=address), writer
    writer.close()
    upstream.stop()


def protect(team):
    update_environment(team.scenario.production, protected=True, by=factories.admin())


@pytest.mark.parametrize("is_synced", [False, True])
def test_protected_alias_needs_a_review(team, second, other_way, is_synced):
    protect(team)
    project = connect_project(second.project, other_way)
    if is_synced:
        project.sync()
    assert get_environment_alias(second.production) == ""
    change = proposed(lambda: second.set_executor("alias", second.production))
    assert "the model alias champion" in str(change.diff)


def test_registry_for_a_protected_alias_is_added_after_a_review(team, second, other_way):
    protect(team)
    second.set_executor("alias", second.production)
    change = proposed(lambda: connect_project(second.project, other_way))
    approve_config_change(ConfigChange.objects.get(pk=change.pk), by=factories.person("priya"))
    assert Registry.objects.filter(project=second.project).exists()


def test_alias_that_another_project_deploys_is_blocked(team, second, other_way):
    team.deploy(1)
    other = AliasScenario(second, connect_project(second.project, other_way), team.anna, MODEL)
    other.model_project.sync()
    second.set_executor("alias", second.production)
    request = second.submit(other.version(2), environment=second.production)
    assert f"Another project deploys {MODEL}" in str(request.blocking)
    team.deploy(3)
    assert (other.poll(), team.champion) == ([], 3)


def test_namesake_elsewhere_is_a_separate_destination(team, second, namesake):
    team.deploy(2)
    protect(team)
    connection, writer = namesake
    other = AliasScenario(second, connect_project(second.project, connection), writer, MODEL)
    other.model_project.sync()
    second.set_executor("alias", second.production)
    other.deploy(1)
    assert (other.champion, team.champion, ConfigChange.objects.exists()) == (1, 2, False)


@pytest.mark.parametrize("service", ["databricks"])
def test_unknown_metastore_counts_as_the_same(team, second, namesake):
    protect(team)
    namesake[0].server.metastore_id = ""
    assert (
        "does not report its metastore"
        in connect_project(second.project, namesake[0]).sync().sentence
    )
    proposed(lambda: second.set_executor("alias", second.production))


def test_new_endpoint_needs_a_review_in_a_protected_project(team, other_way):
    protect(team)
    proposed(lambda: team.model_project.change(endpoint_url=other_way.server.url))
    assert "MLflow responded" in EXECUTOR.test(team.scenario.production.target).sentence


@pytest.mark.parametrize("service", ["databricks"])
def test_new_workspace_forgets_the_metastore(team):
    team.model_project.change(tracking_url=OTHER_WORKSPACE)
    team.model_project.registry.refresh_from_db()
    assert team.model_project.registry.metastore_id == ""


def test_proposal_for_an_open_source_server_has_the_fields_of_0_6_0(
    cached_scenario, fake_mlflow, anna
):
    """A proposal of that release applies only if its fields are the same."""
    team = AliasScenario.make(cached_scenario, fake_mlflow.url, anna)
    protect(team)
    change = proposed(lambda: team.model_project.change(is_active=False))
    assert [row["field"] for row in change.diff] == [
        "tracking_url", "workspace", "name_pattern", "credentials", "webhook_secret", "is_active",
    ]  # fmt: skip
