"""Only browser and outside-server tests get a second run, and the summary names those that needed it."""

import pytest

from tests.support.durations import summarize
from tests.tooling.sample_session import run_session

pytestmark = pytest.mark.integration

FAILS_ONCE = ': os.path.exists("failed") or os.mkdir("failed") or pytest.fail()'


@pytest.mark.parametrize(
    ("definition", "workers"),
    [
        ("def test_it(browser)", "1"),
        ("@pytest.mark.requires(1, is_server=True)\ndef test_it()", "0"),
    ],
)
def test_failure_that_passes_alone_is_named_as_flaky(tmp_path, definition, workers):
    files = {"test_a.py": definition + FAILS_ONCE}
    result = run_session(tmp_path, files, "--rerun-flaky", "-n", workers)
    assert result.returncode == 0, result.stdout
    assert result.stdout.endswith("FLAKY: tests/test_a.py::test_it\n")
    assert summarize(tmp_path / "durations")[-1] == "FLAKY: tests/test_a.py::test_it"


@pytest.mark.parametrize(
    "body",
    [
        ": assert 0",
        f"{FAILS_ONCE}; pytest.skip()",
        ": import warnings; warnings.warn('An error with -W')",
    ],
)
def test_rerun_must_pass_with_the_same_options(tmp_path, body):
    files = {"test_a.py": f"def test_it(browser){body}"}
    result = run_session(tmp_path, files, "--rerun-flaky", "-W", "error:An error")
    assert (result.returncode, result.stdout.count("Running again")) == (1, 1)
    assert "FAILED twice: tests/test_a.py::test_it" in result.stdout


@pytest.mark.parametrize(
    ("path", "definition", "option"),
    [
        ("test_a.py", "def test_it(live_worker)", "-q"),
        ("test_a.py", "@pytest.mark.requires(1)\ndef test_it()", "-q"),
        ("guarantees/test_a.py", "def test_it(browser)", "-q"),
        ("faults/test_a.py", "def test_it(browser)", "-q"),
        ("test_a.py", "def test_concurrent_approvals(browser)", "-q"),
        ("test_a.py", "@pytest.mark.no_rerun\ndef test_it(browser)", "-q"),
        ("test_a.py", "def test_other(): assert 0\ndef test_it(browser)", "-q"),
        ("test_a.py", "def test_it(browser)", "-x"),
    ],
)
def test_other_failures_are_not_rerun(tmp_path, path, definition, option):
    result = run_session(tmp_path, {path: definition + FAILS_ONCE}, "--rerun-flaky", option)
    assert result.returncode == 1, result.stdout
    assert "Running again" not in result.stdout


def test_teardown_error_of_another_tests_fixture_is_final(tmp_path):
    source = """
@pytest.fixture(scope="session")
def invariant():
    yield
    assert 0
def test_first(invariant): pass
def test_last(browser): pass
"""
    assert run_session(tmp_path, {"test_a.py": source}, "--rerun-flaky").returncode == 1
