"""Reader for `cargo audit --json` (`rustsec/rustsec` src/report.rs), which has no numeric scores."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import number, objects, text, texts


def _recognizes(document: Json) -> bool:
    report = as_mapping(document)
    return {"database", "lockfile", "vulnerabilities"} <= report.keys()


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    dependency_count = int(number(as_mapping(report.get("lockfile")).get("dependency-count")) or 0)
    result = as_mapping(report.get("vulnerabilities"))
    findings = list(map(_finding, objects(result.get("list"))))
    is_unlisted = result.get("found") is True and not findings
    return Scan(
        "cargo-audit",
        findings,
        failure="cargo-audit found vulnerabilities, but the report lists none."
        if is_unlisted
        else "",
        packages=dependency_count,
        nothing_measured="" if dependency_count else "cargo-audit scanned no dependencies.",
        database_at=text(report, "database", "last-updated"),
    )


def _finding(entry: Facts) -> Finding:
    advisory, package = as_mapping(entry.get("advisory")), as_mapping(entry.get("package"))
    return Finding(
        text(advisory, "id"),
        text(package, "name"),
        text(package, "version"),
        aliases=texts(advisory.get("aliases")),
        fixed_in=", ".join(texts(as_mapping(entry.get("versions")).get("patched"))),
    )


READER: Final = Scanner("cargo-audit", _recognizes, _read)
