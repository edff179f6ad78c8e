import pytest

from tests.support.aws import aws  # noqa: F401 -- a fixture


@pytest.fixture
def team(request, ground):
    """The scenario on the platform that the parameter or the module's EXECUTOR names."""
    from tests.deployments.executors.platforms import scenario  # noqa: PLC0415 -- needs Django

    executor = getattr(request, "param", None) or request.module.EXECUTOR
    team = scenario.Team(ground, scenario.start_platform(executor, request))
    team.set_target()
    return team
