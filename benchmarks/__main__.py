"""`make bench`: load the data, run the benchmarks and print a results table.

A full run takes over half an hour. `make bench ARGS=--quick` takes one minute with a tenth of the
data, and `make bench ARGS="verdict reads"` runs only the named benchmarks. ``--size`` and
``--entries`` set the amount of data. ``--projects 1000`` runs the portfolio benchmarks with that many
projects, and ``company waiters --projects 1000`` measures capacity. ``--against COMMIT`` compares the
CPU cost of requests and of loading the demo with another commit.
"""

import argparse
import importlib
import os
import signal
import sys
import time
import traceback
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from benchmarks import report
from benchmarks.comparison.runner import compare_with
from benchmarks.context import BenchmarkContext
from benchmarks.data import PROJECTS, fill_derived_tables, load_cached_dataset, load_dataset
from benchmarks.machine import SMALL_DATABASE, Machine, start_database, temporary_machine

_AUDIT_LOG_BENCHMARKS = (
    "packs",
    "events",
    "log_writes",
    "peers",
    "sequencer",
    "verification",
    "exports",
)
"""Audit log benchmarks, which need no web server. ``packs`` must run before the log is filled."""
_PORTFOLIO_BENCHMARKS = (
    "dashboard",
    "search",
    "inventory",
    "model_inventory",
    "controls",
    "change_report",
)
"""Benchmarks of pages that span all projects. They work with any number of projects."""
_CAPACITY_BENCHMARKS = ("company", "waiters", "advisories", "kernel_advisories", "backfill")
"""Benchmarks that change every project's data and need no shared server. They run only by name."""
BENCHMARKS = (
    "verdict", "reads", "writes", "permissions", "pages", "calendar", "carry_out", "worker", "models",
    "integrity", "server", "watching", "configuration_drift",
    "messages", "replay", "gates", "rendering", "rollouts", "readers", "scim",
    *_PORTFOLIO_BENCHMARKS, *_AUDIT_LOG_BENCHMARKS,
)  # fmt: skip
_QUICK_BENCHMARKS = (*BENCHMARKS[:5], "events")
"""The benchmarks that need no worker, which would take longer to start than to measure."""
_DEFAULT_SIZE, _DEFAULT_ENTRIES = 100_000, 1_000_000
_BASELINE = {"DJANGO_SETTINGS_MODULE": "benchmarks.baseline.settings"}


def main() -> None:
    """Run the benchmarks selected on the command line."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks")
    parser.add_argument(
        "--quick", action="store_true", help="use a tenth of the data and fewer rounds"
    )
    choices = (*BENCHMARKS, *_CAPACITY_BENCHMARKS)
    parser.add_argument("benchmarks", nargs="*", metavar="BENCHMARK", help=", ".join(choices))
    parser.add_argument(
        "--size", type=int, help=f"number of change requests (default: {_DEFAULT_SIZE})"
    )
    parser.add_argument(
        "--entries", type=int, help=f"number of audit log entries (default: {_DEFAULT_ENTRIES})"
    )
    parser.add_argument(
        "--projects", type=int, help="number of projects, for the portfolio and capacity benchmarks"
    )
    parser.add_argument(
        "--cache", type=Path, help="directory in which to keep the loaded data for later runs"
    )
    parser.add_argument(
        "--against", metavar="COMMIT", help="compare the CPU cost with that of an earlier commit"
    )
    options = parser.parse_args()
    if options.against and options.benchmarks not in ([], ["reports"], ["inventory"]):
        parser.error("--against runs its own benchmarks, or only `reports` or `inventory`")
    selected = [] if options.against else options.benchmarks
    names = selected or (_QUICK_BENCHMARKS if options.quick else BENCHMARKS)
    if options.projects:
        names = selected or _PORTFOLIO_BENCHMARKS
        scalable = (*_PORTFOLIO_BENCHMARKS, *_CAPACITY_BENCHMARKS, "scim")
        if not set(names) <= set(scalable):
            parser.error(f"--projects applies only to: {', '.join(scalable)}")
    if unknown := [name for name in names if name not in choices]:
        parser.error(f"unknown benchmark {', '.join(unknown)}; choose from: {', '.join(choices)}")
    # On SIGTERM, shut down the services as on Ctrl-C.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    rows, failed = (_compare(options), []) if options.against else _run_all(names, options)
    print()
    print(report.format_table(rows))
    print(f"\nResults saved to {report.save_results(rows, quick=options.quick)}")
    if failed:
        sys.exit(f"Failed benchmarks: {', '.join(failed)}")


def _compare(options: argparse.Namespace) -> list[report.Row]:
    size = options.size or _DEFAULT_SIZE // (10 if options.quick else 1)
    with _report_progress(f"comparing with {options.against}"):
        return compare_with(
            options.against,
            options.benchmarks,
            size=size,
            projects=options.projects or PROJECTS,
            cache=options.cache,
        )


def _run_all(
    names: Sequence[str], options: argparse.Namespace
) -> tuple[list[report.Row], list[str]]:
    """Return the results, and the names of the benchmarks that failed."""
    rows: list[report.Row] = []
    failed: list[str] = []
    with temporary_machine() as host:
        serverless = {*_AUDIT_LOG_BENCHMARKS, *_CAPACITY_BENCHMARKS, "readers", "integrity"}
        context = _set_up(host, options, serving=not set(names) <= serverless)
        for name in names:
            try:
                rows += _run_benchmark(name, context)
            except Exception:  # noqa: BLE001 -- keep running the other benchmarks
                traceback.print_exc()
                for server in ("ours", "small") if context.ours else ():
                    print(f"Log of the {server} server:\n{host.log(server)}", file=sys.stderr)
                failed.append(name)
    return rows, failed


def _set_up(host: Machine, options: argparse.Namespace, *, serving: bool) -> BenchmarkContext:
    divisor = 10 if options.quick else 1
    size = options.size or _DEFAULT_SIZE // divisor
    with _report_progress(f"loading {size:,} change requests"):
        if options.cache:
            dataset = load_cached_dataset(host, size, options.projects, options.cache)
        else:
            dataset = load_dataset(host, size, options.projects)
        start_database(host)
        fill_derived_tables(host)
    ours = small = baseline = 0
    if serving:
        with _report_progress("starting the servers"):
            ours = host.serve("ours")
            small = host.serve("small", database=SMALL_DATABASE)
            baseline = host.serve("baseline", application="benchmarks.baseline.wsgi", **_BASELINE)
    os.environ.update(host.environment())
    import django  # noqa: PLC0415 -- the settings need the running services

    django.setup()
    rounds, seconds = (2, 0.25) if options.quick else (5, 0.7)
    entries = options.entries or _DEFAULT_ENTRIES // divisor
    return BenchmarkContext(host, dataset, ours, baseline, small, rounds, seconds, entries)


def _run_benchmark(name: str, context: BenchmarkContext) -> list[report.Row]:
    module = importlib.import_module(f"benchmarks.scenarios.{name}")
    # Stop each benchmark's processes afterwards, so they take no CPU from the next one.
    with _report_progress(name), ExitStack() as processes:
        scoped_context = replace(context, machine=replace(context.machine, processes=processes))
        rows: list[report.Row] = list(module.measure(scoped_context))
    for row in rows:
        figures = f"{row.ratio:.2f} {row.goal} ({row.baseline or '-'}, {row.ours or '-'})"
        print(f"    {row.what}: {figures}", flush=True)
    return rows


@contextmanager
def _report_progress(label: str) -> Iterator[None]:
    print(f"bench: {label} … (load {os.getloadavg()[0]:.1f})", flush=True)
    started_at = time.monotonic()
    yield
    print(f"bench: {label}: {time.monotonic() - started_at:.0f} s", flush=True)


if __name__ == "__main__":
    main()
