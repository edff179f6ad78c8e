"""Record how long each test takes, and print the slowest and the flaky tests of all sessions in a CI run.

A session writes one file to the directory in TEST_DURATIONS, if that is set. To print the summary:
`python -m tests.support.durations DIRECTORY`.
"""

import json
import os
import sys
import time
from collections import Counter
from pathlib import Path

VARIABLE = "TEST_DURATIONS"
SLOWEST = 15
_FLAKY_FILE = "flaky.txt"


def pytest_configure(config) -> None:
    # Removed, so that pytest-xdist workers and sessions started by tests record nothing.
    if directory := os.environ.pop(VARIABLE, ""):
        lane = " ".join(config.getoption("lane", None) or config.args)
        config.pluginmanager.register(Recorder(Path(directory), lane))


def record_flaky_tests(directory: str, names: list[str]) -> None:
    with Path(directory, _FLAKY_FILE).open("a") as file:
        file.writelines(f"{name}\n" for name in names)


class Recorder:
    def __init__(self, directory: Path, lane: str) -> None:
        self.directory, self.lane = directory, lane
        self.started_at, self.tests = time.monotonic(), Counter()

    def pytest_runtest_logreport(self, report) -> None:
        self.tests[report.nodeid] += report.duration

    def pytest_sessionfinish(self) -> None:
        seconds = time.monotonic() - self.started_at
        session = {"lane": self.lane, "seconds": seconds, "tests": self.tests}
        self.directory.mkdir(parents=True, exist_ok=True)
        (self.directory / f"{os.getpid()}.json").write_text(json.dumps(session))


def summarize(directory: Path) -> list[str]:
    lines, tests, files = ["Lanes:"], Counter(), Counter()
    for path in sorted(directory.glob("*.json")):
        session = json.loads(path.read_text())
        lines.append(
            f"{session['seconds']:6.0f} s  {session['lane']} ({len(session['tests'])} tests)"
        )
        tests.update(session["tests"])
    for name, seconds in tests.items():
        files[name.partition("::")[0]] += seconds
    for title, durations in (("files", files), ("tests", tests)):
        lines.append(f"Slowest {title}, with their fixtures:")
        lines += [f"{seconds:6.0f} s  {name}" for name, seconds in durations.most_common(SLOWEST)]
    if (flaky := directory / _FLAKY_FILE).exists():
        lines += [f"FLAKY: {name}" for name in flaky.read_text().splitlines()]
    return lines


if __name__ == "__main__":
    sys.stdout.write("\n".join(summarize(Path(sys.argv[1]))) + "\n")
