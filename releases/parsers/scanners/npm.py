"""Readers for `npm audit --json` (npm and pnpm), `yarn audit --json` and `yarn npm audit --json`."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text, texts

_NOTHING: Final = "The audit scanned no dependencies."
_YARN_LINES: Final = frozenset({"auditAdvisory", "auditSummary", "info", "warning", "error"})


def _is_of_7(document: Json) -> bool:
    return "auditReportVersion" in as_mapping(document) or "code" in as_mapping(
        as_mapping(document).get("error")
    )


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    if "error" in report:
        error = as_mapping(report["error"])
        return Scan(
            "npm audit",
            failure=f"npm audit failed: {text(error, 'summary') or text(error, 'code')}",
        )
    dependency_count = number(
        as_mapping(as_mapping(report.get("metadata")).get("dependencies")).get("total")
    )
    return Scan(
        "npm audit",
        [
            finding
            for package in as_mapping(report.get("vulnerabilities")).values()
            for finding in _advisories(as_mapping(package))
        ],
        declared=as_mapping(as_mapping(report.get("metadata")).get("vulnerabilities")),
        packages=int(dependency_count or 0),
        nothing_measured="" if dependency_count else _NOTHING,
    )


def _advisories(package: Facts) -> Iterator[Finding]:
    """Yield a package's own advisories. Strings in `via` name packages that are listed separately."""
    for advisory in objects(package.get("via")):
        yield Finding(
            text(advisory, "url").rpartition("/")[2] or str(advisory.get("source", "")),
            text(advisory, "name"),
            text(advisory, "range"),
            severity(advisory.get("severity")),
            score=number(as_mapping(advisory.get("cvss")).get("score")),
            fixed_in=_fix(package),
        )


def _fix(package: Facts) -> str:
    fix = package.get("fixAvailable")
    return text(fix, "version") or ("available" if fix is True else "")


def _is_of_6(document: Json) -> bool:
    return "advisories" in as_mapping(document) and "metadata" in as_mapping(document)


def _read_of_6(document: Json) -> Scan:
    report = as_mapping(document)
    dependency_count = number(as_mapping(report.get("metadata")).get("totalDependencies"))
    return Scan(
        "npm audit",
        [
            _advisory(as_mapping(advisory))
            for advisory in as_mapping(report.get("advisories")).values()
        ],
        declared=as_mapping(as_mapping(report.get("metadata")).get("vulnerabilities")),
        packages=int(dependency_count or 0),
        nothing_measured="" if dependency_count else _NOTHING,
    )


def _advisory(advisory: Facts) -> Finding:
    installed = next(objects(advisory.get("findings")), {})
    fixed_in = text(advisory, "patched_versions")
    return Finding(
        text(advisory, "github_advisory_id") or str(advisory.get("id", "")),
        text(advisory, "module_name"),
        text(installed, "version"),
        severity(advisory.get("severity")),
        aliases=tuple(str(cve) for cve in as_list(advisory.get("cves"))),
        fixed_in="" if fixed_in == "<0.0.0" else fixed_in,  # npm's notation for "no fix"
    )


def _is_of_yarn(document: Json) -> bool:
    """Match Yarn 1 output: one document per line, which `read_document` returns as a list."""
    return isinstance(document, list) and any(
        text(line, "type") in _YARN_LINES and "data" in as_mapping(line) for line in document
    )


def _read_of_yarn(document: Json) -> Scan:
    lines = list(objects(document))
    summary = next(
        (as_mapping(line.get("data")) for line in lines if line.get("type") == "auditSummary"), {}
    )
    dependency_count = number(summary.get("totalDependencies"))
    advisory_lines = [line for line in lines if line.get("type") == "auditAdvisory"]
    errors = [text(line, "data") for line in lines if line.get("type") == "error"]
    return Scan(
        "yarn audit",
        [
            _advisory(as_mapping(as_mapping(line.get("data")).get("advisory")))
            for line in advisory_lines
        ],
        declared=as_mapping(summary.get("vulnerabilities")),
        failure=f"yarn audit failed: {errors[0]}" if errors else "",
        packages=int(dependency_count or 0),
        nothing_measured="" if dependency_count else _NOTHING,
    )


def _is_yarn_4(document: Json) -> bool:
    lines = document if isinstance(document, list) else [document]
    return bool(lines) and all(
        {"ID", "Severity"} <= as_mapping(as_mapping(line).get("children")).keys() for line in lines
    )


def _read_yarn_4(document: Json) -> Scan:
    """Read one advisory per line (`yarnpkg/berry` plugin-npm-cli, commands/npm/audit.ts)."""
    findings = []
    for line in objects(document if isinstance(document, list) else [document]):
        advisory = as_mapping(line["children"])
        name = text(advisory, "URL").rpartition("/")[2] or str(advisory["ID"])
        findings += [
            Finding(name, text(line, "value"), version, severity(advisory["Severity"]))
            for version in texts(advisory.get("Tree Versions")) or ("",)
        ]
    return Scan("yarn audit", findings, reports_fixes=False)


READER_OF_YARN_4: Final = Scanner("yarn npm audit", _is_yarn_4, _read_yarn_4)
READER: Final = Scanner("npm audit", _is_of_7, _read)
READER_OF_6: Final = Scanner("npm audit 6 and pnpm audit", _is_of_6, _read_of_6)
READER_OF_YARN: Final = Scanner("yarn audit", _is_of_yarn, _read_of_yarn)
