import pytest


@pytest.fixture
def make_team(db):
    from tests.releases.risks.acceptance.team import RiskTeam  # noqa: PLC0415 -- needs Django

    return RiskTeam


@pytest.fixture
def team(make_team):
    """Three people under the Small team preset."""
    return make_team()


@pytest.fixture
def exempt(make_team):
    """Patches need no approval. It is unprotected, so a failed report alone does not end that."""
    return make_team(standard={"largest_jump": "patch"}, protected=False)
