import os
from pathlib import Path

import pytest

from tests.support.programs import find_program
from tests.support.suites import require


@pytest.fixture
def _renderers(monkeypatch):
    """Put Helm and Kustomize on PATH."""
    for name in ("helm", "kustomize"):
        program = find_program(name)
        require(program, reason=f"{name} is not installed")
        monkeypatch.setenv("PATH", f"{os.environ['PATH']}{os.pathsep}{Path(program).parent}")


@pytest.fixture
def shop(scenario, _renderers, monkeypatch, tmp_path):
    """Staging with an executor that renders a chart. Each change needs one approval."""
    from deployments import executors  # noqa: PLC0415 -- needs Django
    from deployments.executors.registry import get_executors  # noqa: PLC0415 -- needs Django
    from tests.deployments.rendering.shop import Shop  # noqa: PLC0415 -- needs Django

    folder = Path(__file__).with_name("chart_executor")
    monkeypatch.setattr(executors, "__path__", [*executors.__path__, str(folder)])
    monkeypatch.setenv("CHARTED_DIRECTORY", str(tmp_path))
    get_executors.cache_clear()
    yield Shop(scenario, tmp_path)
    get_executors.cache_clear()
