"""Report parsing time, memory and scaling, compared with a plain parse of the same file."""

import gc
import io
import json
import time
import tracemalloc
from collections.abc import Callable, Iterator
from typing import Final
from xml.etree.ElementTree import fromstring

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from report_formats.discovery import get_uploadable_kind

_LARGE_COUNT: Final = 100_000
_SMALL_COUNT: Final = 10_000
_MAX_BYTES: Final = 64 * 1024 * 1024
_ROUNDS: Final = 3


def _junit(count: int) -> bytes:
    cases = "".join(
        f'<testcase classname="pay.c{n % 500}" name="t{n}" time="0.01"/>' for n in range(count)
    )
    return f'<testsuites><testsuite name="unit">{cases}</testsuite></testsuites>'.encode()


def _lcov(count: int) -> bytes:
    files = (
        f"SF:src/f{n}.c\n" + "".join(f"DA:{m},{m % 2}\n" for m in range(100))
        for n in range(count // 100)
    )
    return "".join(f"{file}end_of_record\n" for file in files).encode()


def _cobertura(count: int) -> bytes:
    lines = "".join(f'<line number="{n}" hits="{n % 2}"/>' for n in range(100))
    classes = "".join(
        f'<class filename="f{n}.py"><lines>{lines}</lines></class>' for n in range(count // 100)
    )
    package = f"<packages><package><classes>{classes}</classes></package></packages>"
    return f'<coverage line-rate="1">{package}</coverage>'.encode()


def _trivy(count: int) -> bytes:
    vulnerabilities = [
        {
            "VulnerabilityID": f"CVE-2026-{n}",
            "PkgName": f"package{n % 900}",
            "InstalledVersion": "1.2.3",
            "FixedVersion": "1.2.4",
            "Severity": ("LOW", "MEDIUM", "HIGH", "CRITICAL")[n % 4],
            "PkgIdentifier": {"PURL": f"pkg:deb/debian/package{n % 900}@1.2.3"},
        }
        for n in range(count)
    ]
    results = [{"Class": "os-pkgs", "Vulnerabilities": vulnerabilities}]
    return json.dumps({"SchemaVersion": 2, "Results": results}).encode()


def _sbom(count: int) -> bytes:
    components = [
        {
            "type": "library",
            "name": f"part{n}",
            "version": "1",
            "purl": f"pkg:npm/part{n}@1",
            "licenses": [{"license": {"id": ("MIT", "Apache-2.0", "BSD-3-Clause")[n % 3]}}],
        }
        for n in range(count)
    ]
    return json.dumps({"bomFormat": "CycloneDX", "components": components}).encode()


def _plain_lcov(raw: bytes) -> list[list[int]]:
    """Split lines and convert numbers, because there is no standard parser to compare with."""
    lines = raw.decode().splitlines()
    return [[int(value) for value in line[3:].split(",")] for line in lines if line[:3] == "DA:"]


_FILES: Final[
    tuple[tuple[str, str, Callable[[int], bytes], Callable[[bytes], object], int], ...]
] = (
    ("JUnit", "junit", _junit, fromstring, _LARGE_COUNT),
    ("lcov", "coverage", _lcov, _plain_lcov, _LARGE_COUNT),
    ("Cobertura", "coverage", _cobertura, fromstring, _LARGE_COUNT),
    ("Trivy", "vulnerabilities", _trivy, json.loads, _LARGE_COUNT),
    ("CycloneDX", "sbom", _sbom, json.loads, 50_000),
)


def measure(_context: BenchmarkContext | None) -> Iterator[Row]:
    """Measure each report parser. No database is needed."""
    for name, kind, make, plain, count in _FILES:
        small, large = make(_SMALL_COUNT), make(count)
        read = _reader(kind)
        base, ours = _best_time(plain, large), _best_time(read, large)
        yield Row(
            f"read {name}, {count:,} entries / plain parse",
            _ms(base),
            _ms(ours),
            ours / base,
            at_most=3,
        )
        scaling = ours / _best_time(read, small) / (count / _SMALL_COUNT)
        yield Row("  time per entry / that at 10,000 entries", "", "", scaling, at_most=1.5)
        before, after = _peak_memory(plain, large), _peak_memory(read, large)
        yield Row("  peak memory / plain parse", _mib(before), _mib(after), after / before)


def _reader(kind: str) -> Callable[[bytes], object]:
    reader = get_uploadable_kind(kind)
    return lambda raw: reader.parse(io.BytesIO(raw), limit=_MAX_BYTES)


def _best_time(call: Callable[[bytes], object], raw: bytes) -> float:
    times = []
    for _ in range(_ROUNDS):
        gc.collect()
        started_at = time.process_time()
        call(raw)
        times.append(time.process_time() - started_at)
    return min(times)


def _peak_memory(call: Callable[[bytes], object], raw: bytes) -> int:
    gc.collect()
    tracemalloc.start()
    call(raw)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    return peak


def _ms(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms"


def _mib(size: int) -> str:
    return f"{size / 1024 / 1024:.0f} MiB"
