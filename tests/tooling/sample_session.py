"""Run pytest with the lane and rerun plugins on a few sample tests, without Django or servers."""

import os
import subprocess
import sys
from pathlib import Path

from devkit.launcher.layout import ROOT

CONFIGURATION = """\
[pytest]
addopts = -p xdist -p tests.support.durations -p tests.support.lanes -p tests.support.reruns
    --import-mode=importlib -W ignore
"""
FIXTURES = ("browser", "django_db_setup", "live_worker", "sandbox_cluster")


def run_session(root: Path, files: dict[str, str], *options: str) -> subprocess.CompletedProcess:
    """Write the files below `tests/`, and run them. The durations go to `durations/`."""
    (root / "pytest.ini").write_text(CONFIGURATION)
    fixtures = "".join(f"@pytest.fixture\ndef {name}(): pass\n" for name in FIXTURES)
    (root / "conftest.py").write_text(f"import pytest\n{fixtures}")
    for name, source in files.items():
        path = root / "tests" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"import os, pytest\n{source}\n")
    environment = {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "TEST_DURATIONS": str(root / "durations"),
    }
    command = [sys.executable, "-m", "pytest", *options]
    return subprocess.run(
        command, cwd=root, env=environment, capture_output=True, text=True, check=False
    )
