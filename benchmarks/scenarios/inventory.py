"""Inventory searches over ten component rows per change request, and the rate at which SBOMs are indexed."""

import io
import json
import logging
import time
from collections.abc import Iterator
from pathlib import Path

import psycopg
from django.test import Client

from benchmarks.client import Measurement, Request
from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, SMALL_DATABASE
from benchmarks.report import Row
from benchmarks.rounds import format_latency, measure_interleaved
from benchmarks.scenarios.pages import count_queries
from catalog.models import ArtifactVersion, User
from releases.actions.add_evidence import add_evidence
from releases.models import ReportComponent

PATHS = {
    "inventory page for a CVE": "/inventory/?vulnerability=CVE-2021-44228",
    "inventory page for a package range": "/inventory/?package=log4j&versions=%3C2.17.1",
    "inventory API for a CVE": "/api/v1/inventory/?vulnerability=CVE-2021-44228&page_size=25",
    "inventory overview": "/inventory/",
}
_BASELINE_PATH = "/change-requests/?rows=25"
_MAX_P95_MS = 200
_P95_SAMPLES = 100
_MAX_SCALING = 1.5
_SBOMS, _COMPONENTS, _MIN_SBOMS_PER_HOUR = 100, 200, 20_000


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Fill both databases, search as a user with a role in every project, then upload SBOMs."""
    logging.disable(logging.WARNING)
    for database in (DATABASE, SMALL_DATABASE):
        with psycopg.connect(context.machine.postgres.url("postgres", database)) as superuser:
            superuser.execute((Path(__file__).parents[1] / "inventory.sql").read_bytes())
        with context.machine.postgres.superuser(database) as superuser:
            superuser.execute("VACUUM ANALYZE")
    components = ReportComponent.objects.count()
    for name, path in PATHS.items():
        yield from _measure_search(context, name, path, components)
    yield _measure_ingest()


def _measure_search(
    context: BenchmarkContext, name: str, path: str, components: int
) -> Iterator[Row]:
    client = Client(headers={"host": "localhost"})
    client.cookies["sessionid"] = context.dataset.sessions["sofia"]
    count = count_queries(client, path)
    yield Row(f"{name}: queries", "", str(count), count)
    request, rounds = Request(path, headers=context.session("sofia")), max(2, context.rounds - 2)
    ours = context.one_at_a_time(context.ours, request)
    plain = Request(_BASELINE_PATH, headers=context.baseline_session)
    pair = measure_interleaved(context.one_at_a_time(context.baseline, plain), ours, rounds)
    yield Row(
        f"{name} / 25 rows in a Django template", format_latency(pair.baseline, 50),
        format_latency(pair.ours, 50), pair.latency_ratio(50),
    )  # fmt: skip
    load = Measurement()
    while len(load.latencies) < _P95_SAMPLES:
        load.latencies += ours().latencies
    p95 = load.percentile(95) * 1000
    yield Row(
        f"{name}: p95 in ms at {components:,} components",
        "",
        f"{p95:.1f} ms",
        p95,
        at_most=_MAX_P95_MS,
    )
    scaling = measure_interleaved(context.one_at_a_time(context.small, request), ours, rounds)
    yield Row(
        f"{name} at ten times the rows", format_latency(scaling.baseline, 50),
        format_latency(scaling.ours, 50), scaling.latency_ratio(50), at_most=_MAX_SCALING,
    )  # fmt: skip


def _measure_ingest() -> Row:
    """Upload through the action in one process. Half of each SBOM's packages are new."""
    user = User.objects.get(username="bench-ci")
    versions = ArtifactVersion.objects.select_related("artifact__project").filter(
        artifact__project__slug__startswith="service-", evidence__kind="junit"
    )
    uploads = [(version, _build_sbom(version.pk)) for version in versions.order_by("pk")[:_SBOMS]]
    before, started_at = ReportComponent.objects.count(), time.perf_counter()
    for version, content in uploads:
        add_evidence(version, kind="sbom", stream=io.BytesIO(content), name="benchmark", by=user)
    rate = len(uploads) / (time.perf_counter() - started_at) * 3600
    assert ReportComponent.objects.count() - before == len(uploads) * _COMPONENTS
    return Row(
        f"SBOMs of {_COMPONENTS} components stored and indexed per hour", "", f"{rate:,.0f}", rate,
        at_least=_MIN_SBOMS_PER_HOUR,
    )  # fmt: skip


def _build_sbom(seed: int) -> bytes:
    names = [f"package-{seed * (number % 2)}-{number}" for number in range(_COMPONENTS)]
    components = [
        {"name": name, "version": "1.0.0", "purl": f"pkg:npm/{name}@1.0.0"} for name in names
    ]
    document = {"bomFormat": "CycloneDX", "specVersion": "1.6", "components": components}
    return json.dumps(document).encode()
