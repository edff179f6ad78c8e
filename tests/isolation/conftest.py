"""Two projects, a loopback server, and one directory for all secrets, as in the default settings."""

import pytest


@pytest.fixture
def lending(world):
    """Another project, which ``lena`` administers."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    project = factories.project("lending")
    factories.member("lena", project, "project-admin")
    return project


@pytest.fixture
def lena(lending):
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.person("lena")


@pytest.fixture
def server():
    from tests.support.fake_rest_api import FakeRestApi  # noqa: PLC0415 -- only some tests need it

    server = FakeRestApi()
    yield server
    server.stop()


@pytest.fixture
def secrets(tmp_path, settings):
    from catalog.secrets.models import SecretSource  # noqa: PLC0415 -- needs Django

    for setting in SecretSource.labels:
        setattr(settings, setting, str(tmp_path))
    for name in ("token", "payments.token"):
        (tmp_path / name).write_text("s3cret-value\n")
    return tmp_path
