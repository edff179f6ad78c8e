import pytest


@pytest.fixture
def fleet(kept_fleet):
    return kept_fleet
