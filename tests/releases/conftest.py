import pytest


@pytest.fixture
def scene(kept_scene):
    return kept_scene


@pytest.fixture
def shared_scene(transactional_db):
    """The scene where several transactions see each other: races, triggers at commit."""
    from tests.releases.scene import make_scene  # noqa: PLC0415 -- needs Django

    return make_scene()


@pytest.fixture
def cards(kept_cards):
    return kept_cards
