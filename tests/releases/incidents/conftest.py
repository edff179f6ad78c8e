import pytest


@pytest.fixture
def make_team(db):
    from tests.releases.incidents.team import OnCallTeam  # noqa: PLC0415 -- needs Django

    return OnCallTeam


@pytest.fixture
def team(make_team):
    """The Small team preset, with one deployed release."""
    return make_team()
