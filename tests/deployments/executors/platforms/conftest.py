import pytest

from tests.support.aws import aws  # noqa: F401 -- a fixture


@pytest.fixture
def team(request, scenario):
    """The scenario on the platform that the parameter or the module's EXECUTOR names."""
    from tests.deployments.executors.platforms.scenario import PlatformScenario, start_platform  # noqa: PLC0415 -- needs Django

    executor = getattr(request, "param", None) or request.module.EXECUTOR
    team = PlatformScenario(scenario, start_platform(executor, request))
    team.set_target()
    return team
