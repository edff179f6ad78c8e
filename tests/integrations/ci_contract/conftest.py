"""Fixtures for the contract suite."""

import pytest

from tests.integrations.ci_gates.conftest import fake_api, secrets
from tests.integrations.github_app.conftest import github
from tests.support.oidc_issuer import AUDIENCE, Issuer

__all__ = ["fake_api", "github", "secrets"]


@pytest.fixture
def world(cached_world, settings):
    from deployments.actions.set_target import TargetSpec, set_target  # noqa: PLC0415 -- needs Django

    settings.PUBLIC_URL = AUDIENCE
    set_target(cached_world.staging, TargetSpec(executor="pipeline"), by=cached_world.oskar)
    return cached_world


@pytest.fixture(scope="module")
def issuer():
    server = Issuer()
    yield server
    server.close()


@pytest.fixture
def gatehouse(world):
    from tests.integrations.ci_contract.server import Gatehouse  # noqa: PLC0415 -- needs Django

    server = Gatehouse()
    yield server
    server.stop()
