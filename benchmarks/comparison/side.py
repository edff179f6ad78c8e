"""Run one version's servers, and measure each workload that is named on standard input.

Usage: ``python -m benchmarks.comparison.side SIZE PROJECTS CACHE WORKLOAD...``. It prints one line of
JSON when the data is loaded, and one with the CPU seconds after each workload.
"""

import json
import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import django

from benchmarks.comparison.data import load_shared_data
from benchmarks.machine import Machine, start_database, temporary_machine


def main() -> None:
    """Serve until the process is terminated or its input ends."""
    size, projects, cache, *names = sys.argv[1:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with os.fdopen(os.dup(1), "w", buffering=1) as results, temporary_machine() as machine:
        os.dup2(2, 1)  # keeps the output of child processes out of the results
        load_shared_data(machine, int(size), int(projects), Path(cache))
        print("{}", file=results)
        workloads = _prepare_workloads(machine, names)
        for line in sys.stdin:
            print(json.dumps(workloads[line.strip()]()), file=results)


def _prepare_workloads(
    machine: Machine, names: list[str]
) -> dict[str, Callable[[], dict[str, float]]]:
    start_database(machine)
    machine.manage("migrate", "--verbosity", "0")
    os.environ.update(machine.environment())
    django.setup()
    from benchmarks.comparison import demo, inventory, reports, requests  # noqa: PLC0415 -- models

    if "reports" in names:
        return {"wait": dict, "reports": reports.prepare(machine)}
    if "inventory" in names:
        return {"wait": dict, "inventory": inventory.prepare(machine)}
    demo.create_template(machine)
    traffic = requests.start_traffic(machine)
    return {
        "wait": dict,
        "requests": lambda: requests.measure(machine, traffic),
        "demo": lambda: demo.measure(machine),
    }


if __name__ == "__main__":
    main()
