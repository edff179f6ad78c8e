"""Fixtures for ticket tests: a sample project and a fake ticket system."""

import pytest

CHANGES = "/api/sn_chg_rest/change"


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
    (directory / "bot").write_text("bot:password\n")
    settings.NOTIFICATION_SECRETS_DIR = str(directory)
    return directory


@pytest.fixture
def servicenow(fake_api):
    fake_api.answers["GET /api/now/table/change_request"] = (200, {"result": []})
    change = {"sys_id": {"value": "c0ffee"}, "number": {"value": "CHG0030001"}}
    change["state"] = {"value": -5.0, "display_value": "New"}
    fake_api.answers[f"POST {CHANGES}/normal"] = (200, {"result": change})
    return fake_api
