import pytest


@pytest.fixture
def project(cached_world):
    from tests.releases.risks.project import Project  # noqa: PLC0415 -- needs Django

    return Project(cached_world)
