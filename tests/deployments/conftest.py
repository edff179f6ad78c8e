import pytest


@pytest.fixture
def ground(kept_ground):
    return kept_ground


@pytest.fixture
def shared_ground(transactional_db, kept_ground):
    """The scenario with real commits, so that threads and workers see each other's changes."""
    return kept_ground


@pytest.fixture
def api(sandbox_cluster):
    """Direct access to the sandbox cluster, with the project's namespace created."""
    from tests.deployments.scenario import SandboxApi  # noqa: PLC0415 -- needs Django

    api = SandboxApi(sandbox_cluster.url)
    api.namespace()
    return api


@pytest.fixture
def payments(ground, api):
    """The scenario with staging on the sandbox cluster and payments-api bound to the workload api."""
    ground.on_cluster(api.url)
    ground.bind()
    return ground
