"""The first import of records as large as Ubuntu's kernel records, beside only parsing them.

Each change request, up to 20,000, adds a record of about 800 kB that lists 160 kernel packages with
their versions, as in canonical/ubuntu-security-notices. One notice covers every 100 records. An
image has the kernel's headers, so every record matches.
"""

import io
import logging
import time
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from threading import Event
from typing import Any, Final

import orjson

from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE, Machine
from benchmarks.memory import get_proportional_memory_mb, watch_peak_memory
from benchmarks.report import Row
from benchmarks.scenarios.carry_out import start_worker
from deployments.advisories.models import Feed, FeedSettings, Match
from tests import factories
from tests.deployments.advisories.mirror import Mirror, affected
from tests.deployments.inventory.reports import sbom, upload

_MAX_RECORDS: Final = 20_000
_RECORDS_PER_NOTICE: Final = 100
_RELEASES: Final = [f"Ubuntu:{year}.04:LTS" for year in range(12, 28, 2)]
_FLAVORS: Final = ["linux", *(f"linux-flavor{number}" for number in range(19))]
_HEADERS: Final = "pkg:deb/ubuntu/linux-libc-dev@6.8.0-1001.1?distro=ubuntu-24.04&upstream=linux"
_SIZE_SQL: Final = """
SELECT sum(pg_total_relation_size(oid)) / 1e6 FROM pg_class
WHERE relkind = 'r' AND relname LIKE 'advisories%'
"""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Import through a real worker."""
    logging.disable(logging.WARNING)
    machine, count = context.machine, min(context.dataset.size, _MAX_RECORDS)
    archive = _build_archive(count)
    parsing, json_mb = _parse(archive)

    upload(factories.version(start_worker(machine).project), sbom(_HEADERS))
    idle_mb = get_proportional_memory_mb(machine.pids["worker"])
    seconds, peak_mb = _import(machine, archive)
    assert Match.objects.current().count() == count, machine.log("worker")
    with machine.postgres.superuser(DATABASE) as superuser:
        [(stored_mb,)] = superuser.execute(_SIZE_SQL).fetchall()
    yield Row(
        f"first sync of {count:,} kernel records: times as long as unpacking and parsing them",
        f"{parsing:.1f} s", f"{seconds:.0f} s", seconds / parsing,
    )  # fmt: skip
    yield Row(
        "MB above the idle worker",
        f"{idle_mb:.0f} MB", f"{peak_mb:.0f} MB", peak_mb - idle_mb, at_most=300,
    )  # fmt: skip
    yield Row(
        "database size: % of the JSON",
        f"{json_mb:.0f} MB, {len(archive) / 1e6:.0f} MB zipped", f"{stored_mb:.0f} MB",
        100 * float(stored_mb) / json_mb, at_most=10,
    )  # fmt: skip


def _import(machine: Machine, archive: bytes) -> tuple[float, float]:
    """Return the seconds until the feed is current, and the worker's highest memory use."""
    finished = Event()
    with Mirror() as mirror, ThreadPoolExecutor(1) as pool:
        mirror.responses["/Ubuntu/all.zip"] = archive
        peak, started_at = (
            pool.submit(watch_peak_memory, machine.pids["worker"], finished),
            time.monotonic(),
        )
        try:
            mirror.enable()
            while FeedSettings.load().is_syncing and not Feed.objects.exclude(error="").exists():
                time.sleep(0.5)
        finally:
            finished.set()
        return time.monotonic() - started_at, peak.result()


def _parse(archive: bytes) -> tuple[float, float]:
    """Return the seconds that reading every record takes, and their size in MB."""
    started_at = time.perf_counter()
    with zipfile.ZipFile(io.BytesIO(archive)) as file:
        for name in file.namelist():
            orjson.loads(file.read(name))
        return time.perf_counter() - started_at, sum(row.file_size for row in file.infolist()) / 1e6


def _build_archive(count: int) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as file:
        for record in _iter_records(count):
            file.writestr(f"{record['id']}.json", orjson.dumps(record, option=orjson.OPT_INDENT_2))
    return buffer.getvalue()


def _iter_records(count: int) -> Iterator[dict[str, Any]]:
    cves = [f"CVE-2024-{10_000 + number}" for number in range(count)]
    severity = [{"type": "Ubuntu", "score": "medium"}]
    for start in range(0, count, _RECORDS_PER_NOTICE):
        fixed = cves[start : start + _RECORDS_PER_NOTICE]
        entries = [
            _build_entry(release, flavor, 100 + (start + 7 * position) % 97)
            for release in _RELEASES
            for position, flavor in enumerate(_FLAVORS)
        ]
        yield {"id": f"USN-{start}-1", "upstream": fixed, "affected": entries[::10]}
        for cve in fixed:
            yield {
                "id": f"UBUNTU-{cve}",
                "upstream": [cve],
                "severity": severity,
                "affected": entries,
            }


@cache
def _build_entry(release: str, flavor: str, builds: int) -> Any:
    *versions, fixed = (f"6.8.0-{1001 + build}.{build + 1}" for build in range(builds))
    binaries = [{"binary_name": f"{flavor}-{n}-{fixed}", "binary_version": fixed} for n in range(8)]
    return affected(
        release, flavor, "introduced 0", f"fixed {fixed}",
        versions=versions, ecosystem_specific={"binaries": binaries},
    )  # fmt: skip
