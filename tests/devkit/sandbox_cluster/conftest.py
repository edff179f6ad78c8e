import pytest

from tests.devkit.sandbox_cluster.support import ControllerHarness, Sandbox


@pytest.fixture
def sandbox():
    sandbox = Sandbox()
    yield sandbox
    sandbox.stop()


@pytest.fixture
def harness():
    return ControllerHarness()
