"""Reader for `cargo audit --json` (`rustsec/rustsec` src/report.rs), which rates by CVSS vector."""

from typing import Final

from common.canonical import Json
from report_formats.facts.cvss import score_vector
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return {"database", "lockfile", "vulnerabilities"} <= report.keys()


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    dependency_count = int(
        to_float(as_mapping(report.get("lockfile")).get("dependency-count")) or 0
    )
    result = as_mapping(report.get("vulnerabilities"))
    findings = list(map(_parse_finding, iter_objects(result.get("list"))))
    is_unlisted = result.get("found") is True and not findings
    return VulnerabilityScan(
        "cargo-audit",
        findings,
        failure="cargo-audit found vulnerabilities, but the report lists none."
        if is_unlisted
        else "",
        packages=dependency_count,
        inconclusive_reason="" if dependency_count else "cargo-audit scanned no dependencies.",
        database_at=get_text(report, "database", "last-updated"),
    )


def _parse_finding(entry: Facts) -> PackageFinding:
    advisory, package = as_mapping(entry.get("advisory")), as_mapping(entry.get("package"))
    score = score_vector(get_text(advisory, "cvss"))
    return PackageFinding(
        get_text(advisory, "id"),
        get_text(package, "name"),
        get_text(package, "version"),
        pick_severity(score),
        score=score,
        aliases=get_text_list(advisory.get("aliases")),
        fixed_in=", ".join(get_text_list(as_mapping(entry.get("versions")).get("patched"))),
    )


READER: Final = ScannerReader("cargo-audit", _recognizes, _read)
