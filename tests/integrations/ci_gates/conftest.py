"""Fixtures for CI gate tests: a sample project, a fake CI API and a secrets directory."""

import pytest


@pytest.fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def fake_api():
    from tests.support.fake_rest_api import FakeRestApi  # noqa: PLC0415 -- rarely needed

    fake_api = FakeRestApi()
    yield fake_api
    fake_api.stop()


@pytest.fixture
def secrets(tmp_path, settings):
    directory = tmp_path / "secrets"
    directory.mkdir()
    settings.NOTIFICATION_SECRETS_DIR = settings.GATE_SECRETS_DIR = str(directory)
    return directory
