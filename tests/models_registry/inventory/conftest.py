import pytest


@pytest.fixture
def project(kept_ground):
    """The staffed project "payments", with the risk tier high and a policy without approvals."""
    return kept_ground.project


@pytest.fixture
def scenario(kept_ground):
    return kept_ground
