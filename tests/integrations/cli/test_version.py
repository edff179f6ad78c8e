"""The package, the API schema and both ``gatehouse`` commands report the same version."""

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from devkit.command import is_client_command

ROOT = Path(__file__).parents[3]
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]


@pytest.mark.parametrize(
    "command",
    [
        ["integrations/cli/gatehouse.py"],
        ["-c", "from devkit.command import main; raise SystemExit(main())"],
    ],
    ids=["downloaded", "installed"],
)
def test_version_flag_prints_the_package_version(command):
    output = subprocess.check_output([sys.executable, *command, "--version"], cwd=ROOT, text=True)
    assert output == f"gatehouse {VERSION}\n"


def test_api_schema_has_the_package_version(settings):
    assert settings.SPECTACULAR_SETTINGS["VERSION"] == VERSION


def test_stop_without_a_request_goes_to_the_launcher():
    assert not is_client_command(["stop"])
    assert is_client_command(["stop", "CR-1", "--reason", "Hung"])
