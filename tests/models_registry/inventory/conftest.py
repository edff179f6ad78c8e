import pytest


@pytest.fixture
def project(cached_scenario):
    """The staffed project "payments", with the risk tier high and a policy without approvals."""
    return cached_scenario.project
