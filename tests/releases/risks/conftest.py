import pytest


@pytest.fixture
def project(kept_world):
    from tests.releases.risks.project import Project  # noqa: PLC0415 -- needs Django

    return Project(kept_world)
