from dataclasses import replace

import pytest

from tests.models_registry.conftest import anna, fake_mlflow  # noqa: F401 -- fixtures
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def kept_team(kept_ground):
    from tests.deployments.executors.alias.scenario import AliasScenario  # noqa: PLC0415 -- needs Django
    from tests.models_registry.scenario import temporary_mlflow  # noqa: PLC0415 -- needs Django

    with temporary_mlflow() as (server, writer):
        team = AliasScenario.make(kept_ground, server.url, writer)
        return replace(team, model_project=team.model_project.save(server), anna=None)


@pytest.fixture
def team(kept_team, fake_mlflow, anna):  # noqa: F811 -- fixtures
    return replace(kept_team, model_project=kept_team.model_project.resume(fake_mlflow), anna=anna)
