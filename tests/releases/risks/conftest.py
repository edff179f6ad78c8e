import pytest


@pytest.fixture
def project(cached_world):
    from tests.releases.risks.project import RiskScenario  # noqa: PLC0415 -- needs Django

    return RiskScenario(cached_world)
