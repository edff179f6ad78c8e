import pytest

from tests.integrations.git_providers.conftest import BASE
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def team():
    from tests.integrations.git_providers.reviews.scenario import DeliveryTeam  # noqa: PLC0415 -- needs Django

    team = DeliveryTeam()
    team.first = team.ship(team.request(team.register(BASE)))
    return team


@pytest.fixture
def git(request, team, fake_api):
    history = FakeHistory(getattr(request, "param", "github"), fake_api)
    team.connect(history.address, history.kind)
    return history
