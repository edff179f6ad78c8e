"""Every test is in a lane, and `make test-all` and the GitHub workflow run every lane."""

import os
import re
import subprocess
import sys
from functools import cache

import pytest
import yaml

from devkit.launcher.layout import ROOT
from tests.support.lanes import LANES, get_make_target
from tests.tooling.sample_session import run_session

pytestmark = pytest.mark.integration

PRINT_LANES = """
import sys, pytest

class Plugin:
    def pytest_collection_finish(self, session):
        from tests.support.lanes import get_lane
        for item in session.items:
            print("LANE", get_lane(item), item.nodeid, *("@" + m.name for m in item.iter_markers("smoke")))

sys.exit(pytest.main(["--collect-only", "-qqq"], [Plugin()]))
"""


def run(*command):
    """Run a command as from a developer's shell, without the variables of this session and its make."""
    environment = {name: os.environ[name] for name in ("PATH", "HOME") if name in os.environ}
    result = subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@cache
def collect():
    """Return the lane and the ID of every test."""
    return re.findall(r"^LANE (\S+) (.*)", run(sys.executable, "-c", PRINT_LANES), re.MULTILINE)


def test_every_test_file_is_collected():
    files = {str(path.relative_to(ROOT)) for path in (ROOT / "tests").rglob("test_*.py")}
    assert {name.partition("::")[0] for _, name in collect()} == files


def test_test_all_runs_every_test():
    selections = [
        (re.findall(r"--lane (\w+)", options), tuple(re.findall(r"tests/\w+", options)) or "tests")
        for options in re.findall(r"-m pytest (.*)", run("make", "--dry-run", "test-all"))
    ]
    assert {lane for lane, _ in collect()} == set(LANES)
    assert [
        name
        for lane, name in collect()
        if not any(lanes in ([], [lane]) and name.startswith(paths) for lanes, paths in selections)
    ] == []


def test_merge_check_has_one_smoke_test_for_each_real_system():
    lanes = [lane for lane, name in collect() if name.endswith(" @smoke")]
    assert sorted(lanes) == ["cluster", "journeys", "mlflow"]


def test_workflow_runs_every_lane():
    jobs = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]
    assert jobs["test"]["strategy"]["matrix"]["target"] == ["lint", *map(get_make_target, LANES)]
    assert jobs["nightly"]["strategy"]["matrix"]["target"] == ["drills", "coverage", "audit"]


def test_core_lane_reports_what_it_left_out(tmp_path):
    source = """
def test_without_database(): pass
@pytest.mark.core
def test_marked(django_db_setup): pass
def test_new(django_db_setup): assert 0
@pytest.mark.core
def test_marked_page(browser): assert 0
@pytest.mark.requires(1)
def test_with_helm(): assert 0
"""
    result = run_session(tmp_path, {"test_a.py": source}, "--lane", "core", "-n", "1")
    assert result.returncode == 0 and "2 passed" in result.stdout, result.stdout
    assert re.findall(r" 1  make test-(\w+)", result.stdout) == [
        "integration",
        "programs",
        "browser",
    ]


def test_journeys_use_no_code_of_gatehouse():
    allowed = (
        "tests.journeys",
        "tests.support.manual_reader",
        "tests.support.wait",
        "tests.support.gitea",
        "tests.support.programs",
        "tests.support.suites",
    )
    for path in (ROOT / "tests/journeys").rglob("*.py"):
        for module in re.findall(r"^\s*(?:from|import) ([\w.]+)", path.read_text(), re.MULTILINE):
            package = module.partition(".")[0]
            is_internal = package == "django" or (ROOT / package).is_dir()
            assert not is_internal or module.startswith(allowed), f"{path.name} imports {module}"
