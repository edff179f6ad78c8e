import pytest

from tests.support.managed_mlflow import SERVICES, simulate


@pytest.fixture(params=SERVICES)
def service(request):
    """Replace this fixture in a module to test one service."""
    return request.param


@pytest.fixture
def connection(service, fake_mlflow, anna):
    """Simulate the service, with a model that has three versions."""
    from tests.models_registry.managed.scenario import MODEL, train  # noqa: PLC0415 -- needs Django

    anna.model(MODEL)
    for _ in range(3):
        train(anna)
    with simulate(service, fake_mlflow.url) as connection:
        yield connection


@pytest.fixture
def server(connection):
    return connection.server


@pytest.fixture
def project(cached_credit, connection):
    """A project with a registry that has not been synced."""
    from tests.models_registry.managed.scenario import connect_project  # noqa: PLC0415 -- needs Django

    return connect_project(cached_credit, connection)


@pytest.fixture
def team(cached_scenario, connection, anna):
    from tests.models_registry.managed.scenario import make_alias_team  # noqa: PLC0415 -- needs Django

    return make_alias_team(cached_scenario, connection, anna)
