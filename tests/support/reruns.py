"""A pytest plugin that gives failed browser and outside-server tests one more run: `--rerun-flaky`.

Each runs alone in a new process, after the session has stopped its servers. If all of them pass, the
run succeeds and names them as flaky. Nothing is rerun if any other test has failed.
"""

import os
import re
import subprocess
import sys

import pytest

from tests.support import durations
from tests.support.lanes import GUARANTEE_DIRECTORIES, get_directory

MAX_RERUNS = 5
"""More failures than this in one session are not races."""
_NEVER_RERUN_NAMES = re.compile(
    r"(?<![a-z])(concurren|crash|dies|guarantee|kill|one_person|outage|race|racing|restart|sigkill|simultaneous)"
)
_REAL_SERVER_VARIABLES = {
    "argocd": "KUBECONFIG",
    "cluster": "KUBECONFIG",
    "contract": "KUBECONFIG",
    "mlflow": "MLFLOW_PYTHON",
}
"""By directory. Without the variable, its tests use a simulated server or are skipped."""


def can_rerun(item: pytest.Item) -> bool:
    """A guarantee, concurrency or crash test that fails only sometimes has found a bug."""
    directory = get_directory(item)
    if (
        directory in {*GUARANTEE_DIRECTORIES, "faults"}
        or item.get_closest_marker("no_rerun")
        or _NEVER_RERUN_NAMES.search(item.nodeid)
    ):
        return False
    return (
        "browser" in item.fixturenames
        or bool(os.environ.get(_REAL_SERVER_VARIABLES.get(directory, "")))
        or any(marker.kwargs.get("is_server") for marker in item.iter_markers("requires"))
    )


def pytest_addoption(parser) -> None:
    parser.addoption(
        "--rerun-flaky",
        action="store_true",
        help="rerun failed browser and outside-server tests once",
    )


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    # A teardown error may come from a shared fixture that the test does not use when it runs alone.
    # pytest-xdist sends the attribute with the report.
    report.can_rerun = report.failed and report.when != "teardown" and can_rerun(item)
    return report


class _Failures:
    def __init__(self) -> None:
        self.tests: dict[str, bool] = {}
        """Whether each failed test can be rerun."""

    def pytest_runtest_logreport(self, report) -> None:
        if report.failed:
            self.tests[report.nodeid] = getattr(report, "can_rerun", False)

    pytest_collectreport = pytest_runtest_logreport

    @property
    def can_rerun(self) -> bool:
        return 0 < len(self.tests) <= MAX_RERUNS and all(self.tests.values())


@pytest.hookimpl(wrapper=True)
def pytest_cmdline_main(config):
    # After -x or --maxfail, other tests may not have run at all.
    if not config.option.rerun_flaky or config.option.maxfail or hasattr(config, "workerinput"):
        return (yield)
    environment = dict(os.environ)  # before the session adds the addresses of its servers
    directory = environment.pop(durations.VARIABLE, "")
    config.pluginmanager.register(failures := _Failures())
    status = yield
    if status != pytest.ExitCode.TESTS_FAILED or not failures.can_rerun:
        return status
    flaky = [name for name in failures.tests if _passes_alone(name, config, environment)]
    for name in failures.tests:
        sys.stdout.write(f"{'FLAKY' if name in flaky else 'FAILED twice'}: {name}\n")
    if directory:
        durations.record_flaky_tests(directory, flaky)
    return pytest.ExitCode.OK if len(flaky) == len(failures.tests) else status


def _passes_alone(name: str, config: pytest.Config, environment: dict[str, str]) -> bool:
    sys.stdout.write(f"Running again, alone: {name}\n")
    sys.stdout.flush()
    dropped = {*config.args, "--rerun-flaky"}
    options = [option for option in config.invocation_params.args if option not in dropped]
    result = subprocess.run(
        [sys.executable, "-m", "pytest", *options, "-n", "0", "--verbosity=-1", "--color=no", name],
        cwd=config.rootpath,
        env=environment,
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    sys.stdout.write(result.stdout)
    # pytest also exits with 0 if the test was skipped.
    return result.returncode == 0 and "\n1 passed" in result.stdout
