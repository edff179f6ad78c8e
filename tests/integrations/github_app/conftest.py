"""A simulated GitHub, and the App registered for it."""

import pytest


@pytest.fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def github():
    from integrations.github_app.client import _tokens  # noqa: PLC0415 -- needs Django
    from tests.support.fake_github import FakeGitHub  # noqa: PLC0415 -- needs Django

    github = FakeGitHub()
    yield github
    github.stop()
    _tokens.clear()  # a later server may get the same port


@pytest.fixture
def app(world, github):
    from tests.integrations.github_app.helpers import register  # noqa: PLC0415 -- needs Django

    return register(github)


@pytest.fixture
def assignment(world, app):
    from tests.integrations.github_app.helpers import assign  # noqa: PLC0415 -- needs Django

    return assign(world.project)
