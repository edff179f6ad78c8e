"""A project in which things happen, and another system that hears of it."""

import pytest

CHANGES = "/api/sn_chg_rest/change"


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
    (directory / "bot").write_text("bot:password\n")
    settings.NOTIFICATION_SECRETS_DIR = str(directory)
    return directory


@pytest.fixture
def servicenow(forge):
    forge.answers["GET /api/now/table/change_request"] = (200, {"result": []})
    made = {"sys_id": {"value": "c0ffee"}, "number": {"value": "CHG0030001"}}
    forge.answers[f"POST {CHANGES}/normal"] = (200, {"result": made})
    forge.answers[f"PATCH {CHANGES}/c0ffee"] = (200, {"result": {}})
    return forge
