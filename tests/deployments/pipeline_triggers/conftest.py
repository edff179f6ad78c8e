import pytest

from tests.support.fake_training_tools import Azure, GitHub, GitLab, Jenkins, Receiver


@pytest.fixture
def kind():
    return "github"


@pytest.fixture
def tool(kind):
    tools = {"github": GitHub, "azure": Azure, "jenkins": Jenkins, "webhook": Receiver}
    tool = tools.get(kind, GitLab)()
    yield tool.for_deployments()
    tool.stop()


@pytest.fixture
def world(cached_world, tool, kind):
    from tests.deployments.pipeline_triggers.scenario import add_trigger  # noqa: PLC0415 -- needs Django

    add_trigger(cached_world.staging, tool, kind)
    return cached_world
