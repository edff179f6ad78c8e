from pathlib import Path

import pytest

pytest.register_assert_rewrite("tests.guarantees.environment_state.driver")


@pytest.fixture
def driver(db, monkeypatch):
    from deployments import executors  # noqa: PLC0415 -- needs Django
    from deployments.executors.registry import get_executors  # noqa: PLC0415 -- needs Django
    from tests.guarantees.environment_state.driver import Driver  # noqa: PLC0415 -- needs Django

    folder = Path(__file__).with_name("executors")
    monkeypatch.setattr(executors, "__path__", [*executors.__path__, str(folder)])
    get_executors.cache_clear()
    try:
        yield Driver()
    finally:
        get_executors.cache_clear()
