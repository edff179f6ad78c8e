import pytest


@pytest.fixture
def scene(kept_scene):
    return kept_scene


@pytest.fixture
def shared_scene(transactional_db, kept_scene):
    """The scene where several transactions see each other: races, triggers at commit."""
    return kept_scene


@pytest.fixture
def cards(kept_cards):
    return kept_cards
