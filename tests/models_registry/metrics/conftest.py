import pytest


@pytest.fixture
def make_team(db, anna, settings):
    from tests.models_registry.metrics.scenario import ModelTeam  # noqa: PLC0415 -- needs Django

    settings.MODELS_SYNC_SECONDS = 0
    return lambda *gates: ModelTeam(anna, *gates)
