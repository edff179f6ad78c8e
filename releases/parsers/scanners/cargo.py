"""cargo-audit: `cargo audit --json` (`rustsec/rustsec` src/report.rs). Its scores are vectors only."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import number, objects, text, texts


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return {"database", "lockfile", "vulnerabilities"} <= members.keys()


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    looked_at = int(number(as_mapping(members.get("lockfile")).get("dependency-count")) or 0)
    result = as_mapping(members.get("vulnerabilities"))
    findings = list(map(_finding, objects(result.get("list"))))
    is_unlisted = result.get("found") is True and not findings
    return Scan(
        "cargo-audit",
        findings,
        failure="cargo-audit found vulnerabilities, but the report lists none."
        if is_unlisted
        else "",
        packages=looked_at,
        nothing_measured="" if looked_at else "cargo-audit looked at no dependency.",
        database_at=text(members, "database", "last-updated"),
    )


def _finding(found: Facts) -> Finding:
    advisory, package = as_mapping(found.get("advisory")), as_mapping(found.get("package"))
    return Finding(
        text(advisory, "id"),
        text(package, "name"),
        text(package, "version"),
        aliases=texts(advisory.get("aliases")),
        fixed_in=", ".join(texts(as_mapping(found.get("versions")).get("patched"))),
    )


READER: Final = Scanner("cargo-audit", _recognises, _read)
