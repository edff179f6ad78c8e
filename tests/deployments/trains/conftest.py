import pytest


@pytest.fixture
def fleet(cached_fleet):
    return cached_fleet
