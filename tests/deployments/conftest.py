import pytest

from tests.support.cached_fixtures import cached_fixture

SAVED_SCENARIOS = {"cached_deployed_image", "cached_deployed_bundle", "cached_failed_rollback"}


@pytest.fixture
def scenario(cached_scenario):
    return cached_scenario


@pytest.fixture
def shared_scenario(transactional_db, cached_scenario):
    """The scenario with real commits, so that threads and workers see each other's changes."""
    return cached_scenario


@pytest.fixture
def sandbox_cluster(request, tmp_path):
    """A cluster for this test only. If the test uses a saved scenario, it has that scenario's objects."""
    from tests.support.cluster import ForkedSandbox  # noqa: PLC0415 -- rarely needed

    state = None
    for name in SAVED_SCENARIOS.intersection(request.fixturenames):
        state = tmp_path / "sandbox-cluster.json"
        state.write_bytes(request.getfixturevalue(name).cluster_state)
    cluster = ForkedSandbox.start(tmp_path / "sandbox-cluster.log", state)
    yield cluster
    cluster.stop()


@pytest.fixture
def api(sandbox_cluster):
    """Direct access to the sandbox cluster, with the project's namespace created."""
    from tests.deployments.scenario import SandboxApi  # noqa: PLC0415 -- needs Django

    api = SandboxApi(sandbox_cluster.url)
    api.namespace()
    return api


@pytest.fixture
def payments(scenario, api):
    """The scenario with staging on the sandbox cluster and payments-api bound to the workload api."""
    scenario.on_cluster(api.url)
    scenario.bind()
    return scenario


@cached_fixture
def cached_deployed_image(cached_scenario):
    from tests.deployments.saved_scenarios import save_deployed_image  # noqa: PLC0415 -- needs Django

    return save_deployed_image(cached_scenario)


@pytest.fixture
def deployed(cached_deployed_image, api):
    """Like ``payments``, after a first version was deployed."""
    return cached_deployed_image.resume(api.url)


@pytest.fixture
def before(cached_deployed_image):
    """The version that runs in the ``deployed`` scenario."""
    return cached_deployed_image.result
