"""Start one process for each version, alternate between them and compare the medians."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from typing import Final

from benchmarks.report import Row
from devkit.launcher.layout import ROOT

_RUNS: Final = 3
_SHORT_RUNS: Final = {"inventory": 15}
"""Alternating more often makes other load on the machine affect both versions alike."""
_WORKLOADS: Final = ("requests", "demo")
_PACKAGE: Final = "benchmarks/comparison"

Measure = Callable[[str], dict[str, float]]


def compare_with(
    revision: str, workloads: Sequence[str], *, size: int, projects: int, cache: Path | None
) -> list[Row]:
    """Return a row for each cost, with ``revision`` as the baseline."""
    baseline: dict[str, list[float]] = defaultdict(list)
    ours: dict[str, list[float]] = defaultdict(list)
    with ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gatehouse-compare-")))
        home.chmod(0o755)  # PostgreSQL does not run as root, and its program is in the checkout
        commit = _run_git("rev-parse", "--verify", "--short=8", f"{revision}^{{commit}}")
        checkout = _check_out(commit, home / "checkout")
        saved = (cache or home).resolve() / f"{size}-changes-{projects}-projects-{commit}"
        arguments = [str(size), str(projects), str(saved), *workloads]
        # The other commit loads the data, and the working tree migrates a copy of it.
        sides = [
            (stack.enter_context(_start_side(root, arguments, home / "bytecode")), costs)
            for root, costs in ((checkout, baseline), (ROOT, ours))
        ]
        for measure, _ in sides:
            measure("wait")
        for workload in workloads or _WORKLOADS:
            runs = _SHORT_RUNS.get(workload, _RUNS)
            for run in range(1, runs + 1):
                print(f"    {workload}: run {run} of {runs}", flush=True)
                for measure, costs in sides:
                    for name, seconds in measure(workload).items():
                        costs[name].append(seconds * 1000)
    return [
        Row(f"CPU ms for {name}", _format(old), _format(new), median(new) / median(old))
        for name, old in baseline.items()
        if (new := ours[name])
    ]


def _format(runs: list[float]) -> str:
    return f"{median(runs):.1f} ({min(runs):.1f} to {max(runs):.1f})"


def _run_git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).strip()  # noqa: S607 -- the user's Git


def _check_out(revision: str, checkout: Path) -> Path:
    """Export the revision with its libraries. Add this package, so that both versions are measured alike."""
    archive = checkout.with_suffix(".tar")
    _run_git("archive", "--output", str(archive), revision)
    shutil.unpack_archive(archive, checkout)
    shutil.copytree(ROOT / _PACKAGE, checkout / _PACKAGE, dirs_exist_ok=True)
    subprocess.run([sys.executable, checkout / "requirements/install.py", "devkit"], check=True)
    return checkout


@contextmanager
def _start_side(root: Path, arguments: list[str], bytecode: Path) -> Iterator[Measure]:
    """Start the version in ``root``, wait for its data, and yield a function that runs a workload."""
    # Otherwise only the working tree would have compiled modules.
    variables = {"PYTHONPYCACHEPREFIX": str(bytecode), "PYTHONDONTWRITEBYTECODE": ""}
    with subprocess.Popen(
        [root / ".venv/bin/python", "-m", "benchmarks.comparison.side", *arguments],
        cwd=root, env=os.environ | variables, text=True, start_new_session=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
    ) as process:  # fmt: skip

        def read() -> dict[str, float]:
            assert process.stdout
            if not (line := process.stdout.readline()):
                raise RuntimeError(f"The benchmark in {root} failed.")
            return dict(json.loads(line))

        def measure(workload: str) -> dict[str, float]:
            print(workload, file=process.stdin, flush=True)
            return read()

        try:
            read()
            yield measure
        finally:
            process.terminate()
            process.wait()
