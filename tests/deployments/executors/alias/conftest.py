from dataclasses import replace

import pytest

from tests.models_registry.conftest import anna, fake_mlflow  # noqa: F401 -- fixtures
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def cached_team(cached_scenario):
    from tests.deployments.executors.alias.scenario import AliasScenario  # noqa: PLC0415 -- needs Django
    from tests.models_registry.scenario import temporary_mlflow  # noqa: PLC0415 -- needs Django

    with temporary_mlflow() as (server, writer):
        team = AliasScenario.make(cached_scenario, server.url, writer)
        return replace(team, model_project=team.model_project.save(server), anna=None)


@pytest.fixture
def team(cached_team, fake_mlflow, anna):  # noqa: F811 -- fixtures
    return replace(
        cached_team, model_project=cached_team.model_project.resume(fake_mlflow), anna=anna
    )
