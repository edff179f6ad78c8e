import pytest


@pytest.fixture
def make_team(db, anna, settings):
    from tests.models_registry.subscriptions.scenario import SubscribedTeam  # noqa: PLC0415 -- needs Django

    settings.MODELS_SYNC_SECONDS = 0
    return lambda **options: SubscribedTeam(anna, **options)


@pytest.fixture
def team(make_team):
    return make_team()
