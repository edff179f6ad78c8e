"""The overhead that an audit event adds to its transaction."""

from collections.abc import Iterator

from benchmarks.client import CLIENTS
from benchmarks.context import BenchmarkContext
from benchmarks.pgbench import VERSION_SCRIPT, VERSION_WITH_EVENT_SCRIPT, pgbench
from benchmarks.report import Row
from benchmarks.rounds import format_rate, measure_interleaved


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Compare the transaction with and without its event, in SQL, with durable commits."""
    machine, seconds = context.machine, context.seconds
    for clients, label in ((1, "1 client"), (CLIENTS, f"{CLIENTS} clients")):
        pair = measure_interleaved(
            lambda clients=clients: pgbench(machine, VERSION_SCRIPT, seconds, clients),
            lambda clients=clients: pgbench(machine, VERSION_WITH_EVENT_SCRIPT, seconds, clients),
            context.rounds,
        )
        yield Row(
            f"transaction with its event / without, in SQL, {label}", format_rate(pair.baseline),
            format_rate(pair.ours), 1 / pair.rate_ratio, at_most=1.25,
        )  # fmt: skip
