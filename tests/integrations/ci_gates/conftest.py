"""A project in which things happen, and a CI system that waits for it."""

import pytest


@pytest.fixture
def world(kept_world):
    return kept_world


@pytest.fixture
def forge():
    from tests.support.fake_rest_api import Forge  # noqa: PLC0415 -- only where one is asked

    forge = Forge()
    yield forge
    forge.stop()


@pytest.fixture
def secrets(tmp_path, settings):
    directory = tmp_path / "secrets"
    directory.mkdir()
    settings.NOTIFICATION_SECRETS_DIR = settings.GATE_SECRETS_DIR = str(directory)
    return directory
