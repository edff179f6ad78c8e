"""The cost of an audited write over HTTP, compared with DRF and with the same inserts in SQL."""

import itertools
import json
import secrets
from collections.abc import Callable, Iterator

from benchmarks.client import CLIENTS, Request, generate_load
from benchmarks.context import BenchmarkContext
from benchmarks.pgbench import VERSION_WITH_EVENT_SCRIPT, pgbench
from benchmarks.report import Row
from benchmarks.rounds import Measure, format_rate, measure_interleaved

_AUTHORS = [{"name": "Wanda Wood", "email": "wanda@example.com"}]
_SOURCE = {
    "repository": "https://git.example.com/service-1/part",
    "commit": "0" * 40,
    "authors": _AUTHORS,
    "build_url": "https://ci.example.com/builds/1",
}


def _version_requests(
    build_request: Callable[[dict[str, object]], Request],
) -> Callable[[int], Iterator[bytes]]:
    """Return a request source in which each client registers versions of its own artifact."""
    run = secrets.token_hex(4)

    def requests(client: int) -> Iterator[bytes]:
        for number in itertools.count():
            yield build_request(
                {
                    "artifact": f"part-{client}",
                    "kind": "image",
                    "version": f"{run}.{number}",
                    "digest": f"sha256:{secrets.token_hex(32)}",
                    "uri": "registry.example.com/service-1/part",
                }
            ).to_bytes()

    return requests


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """POST from eight clients. Gatehouse also validates, checks roles and scope, and records an event."""

    def ours(fields: dict[str, object]) -> Request:
        body = json.dumps({**fields, "source": _SOURCE}).encode()
        path = "/api/v1/projects/service-1/artifact-versions/"
        return Request(path, "POST", context.token("bench-ci"), body)

    def plain(fields: dict[str, object]) -> Request:
        body = json.dumps({**fields, **_SOURCE}).encode()
        return Request("/api/v1/builds/", "POST", context.baseline_token, body)

    def posting(port: int, build_request: Callable[[dict[str, object]], Request]) -> Measure:
        return lambda: generate_load(
            port, _version_requests(build_request), seconds=context.seconds, expect=201
        )

    with_row = measure_interleaved(
        posting(context.baseline, plain), posting(context.ours, ours), context.rounds
    )
    yield Row(
        "audited write / DRF create with ORM audit row", format_rate(with_row.baseline),
        format_rate(with_row.ours), with_row.rate_ratio, at_least=2.5,
    )  # fmt: skip
    in_sql = measure_interleaved(
        lambda: pgbench(context.machine, VERSION_WITH_EVENT_SCRIPT, context.seconds),
        posting(context.ours, ours),
        max(2, context.rounds - 2),
    )
    yield Row(
        f"audited write / the same inserts by pgbench, {CLIENTS} clients",
        format_rate(in_sql.baseline), format_rate(in_sql.ours), in_sql.rate_ratio, at_least=0.15,
    )  # fmt: skip
