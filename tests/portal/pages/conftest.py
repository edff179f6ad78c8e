import pytest

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def shared_world(transactional_db, cached_world):
    """The sample project, visible to a live server."""
    return cached_world


@pytest.fixture
def as_(client):
    """Return a function that signs the test client in as the given user."""

    from tests import factories  # noqa: PLC0415 -- needs Django

    def sign_in(username):
        client.force_login(factories.person(username))
        return client

    return sign_in
