import pytest

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def scene(cached_scene):
    return cached_scene


@pytest.fixture
def shared_scene(transactional_db, cached_scene):
    """The scenario with committed data, for tests of races and commit-time triggers."""
    return cached_scene


@cached_fixture
def cards(cached_cards):
    return cached_cards
