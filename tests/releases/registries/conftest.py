import pytest


@pytest.fixture
def registry(scenario):
    """The shared registry, added to the payments project."""
    from tests.support.oci_registry import get_registry  # noqa: PLC0415 -- needs Django

    get_registry().configure(scenario.project)
    return get_registry()


@pytest.fixture
def failing():
    """A server for responses that the real registry cannot be made to give."""
    from tests.support.fake_rest_api import FakeRestApi  # noqa: PLC0415 -- only here

    server = FakeRestApi()
    yield server
    server.stop()
