"""Inventory searches over ten component rows per change request, and the rate at which SBOMs are indexed."""

import io
import json
import logging
import time
from collections.abc import Iterator

from benchmarks.context import BenchmarkContext
from benchmarks.portfolio import load_components, measure_page
from benchmarks.report import Row
from catalog.models import ArtifactVersion, User
from releases.actions.add_evidence import add_evidence
from releases.models import ReportComponent

PATHS = {
    "inventory page for a CVE": "/inventory/?vulnerability=CVE-2021-44228",
    "inventory page for a package range": "/inventory/?package=log4j&versions=%3C2.17.1",
    "inventory API for a CVE": "/api/v1/inventory/?vulnerability=CVE-2021-44228&page_size=25",
    "inventory overview": "/inventory/",
}
_MAX_P95_MS = 100
_SBOMS, _COMPONENTS, _MIN_SBOMS_PER_HOUR = 100, 200, 20_000


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Fill both databases, search as a user with a role in every project, then upload SBOMs."""
    logging.disable(logging.WARNING)
    load_components(context)
    for name, path in PATHS.items():
        yield from measure_page(context, name, path, max_p95_ms=_MAX_P95_MS)
    yield _measure_ingest()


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
