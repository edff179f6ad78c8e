"""Readers for `npm audit --json` (npm and pnpm), `yarn audit --json` and `yarn npm audit --json`."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

_NO_DEPENDENCIES_MESSAGE: Final = "The audit scanned no dependencies."
_YARN_LINE_TYPES: Final = frozenset({"auditAdvisory", "auditSummary", "info", "warning", "error"})


def _is_npm_7(document: Json) -> bool:
    return "auditReportVersion" in as_mapping(document) or "code" in as_mapping(
        as_mapping(document).get("error")
    )


def _read_npm_7(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    if "error" in report:
        error = as_mapping(report["error"])
        return VulnerabilityScan(
            "npm audit",
            failure=f"npm audit failed: {get_text(error, 'summary') or get_text(error, 'code')}",
        )
    dependency_count = to_float(
        as_mapping(as_mapping(report.get("metadata")).get("dependencies")).get("total")
    )
    return VulnerabilityScan(
        "npm audit",
        [
            finding
            for package in as_mapping(report.get("vulnerabilities")).values()
            for finding in _iter_advisories(as_mapping(package))
        ],
        declared=as_mapping(as_mapping(report.get("metadata")).get("vulnerabilities")),
        packages=int(dependency_count or 0),
        inconclusive_reason="" if dependency_count else _NO_DEPENDENCIES_MESSAGE,
    )


def _iter_advisories(package: Facts) -> Iterator[PackageFinding]:
    """Yield a package's own advisories. Strings in `via` name packages that are listed separately."""
    for advisory in iter_objects(package.get("via")):
        yield PackageFinding(
            get_text(advisory, "url").rpartition("/")[2] or str(advisory.get("source", "")),
            get_text(advisory, "name"),
            get_text(advisory, "range"),
            pick_severity(advisory.get("severity")),
            score=to_float(as_mapping(advisory.get("cvss")).get("score")),
            fixed_in=_get_fixed_version(package),
        )


def _get_fixed_version(package: Facts) -> str:
    fix = package.get("fixAvailable")
    return get_text(fix, "version") or ("available" if fix is True else "")


def _is_npm_6(document: Json) -> bool:
    return "advisories" in as_mapping(document) and "metadata" in as_mapping(document)


def _read_npm_6(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    dependency_count = to_float(as_mapping(report.get("metadata")).get("totalDependencies"))
    return VulnerabilityScan(
        "npm audit",
        [
            _parse_advisory(as_mapping(advisory))
            for advisory in as_mapping(report.get("advisories")).values()
        ],
        declared=as_mapping(as_mapping(report.get("metadata")).get("vulnerabilities")),
        packages=int(dependency_count or 0),
        inconclusive_reason="" if dependency_count else _NO_DEPENDENCIES_MESSAGE,
    )


def _parse_advisory(advisory: Facts) -> PackageFinding:
    installed = next(iter_objects(advisory.get("findings")), {})
    fixed_in = get_text(advisory, "patched_versions")
    return PackageFinding(
        get_text(advisory, "github_advisory_id") or str(advisory.get("id", "")),
        get_text(advisory, "module_name"),
        get_text(installed, "version"),
        pick_severity(advisory.get("severity")),
        aliases=tuple(str(cve) for cve in as_list(advisory.get("cves"))),
        fixed_in="" if fixed_in == "<0.0.0" else fixed_in,  # npm's notation for "no fix"
    )


def _is_yarn_1(document: Json) -> bool:
    """Match Yarn 1 output: one document per line, which `read_document` returns as a list."""
    return isinstance(document, list) and any(
        get_text(line, "type") in _YARN_LINE_TYPES and "data" in as_mapping(line)
        for line in document
    )


def _read_yarn_1(document: Json) -> VulnerabilityScan:
    lines = list(iter_objects(document))
    summary = next(
        (as_mapping(line.get("data")) for line in lines if line.get("type") == "auditSummary"), {}
    )
    dependency_count = to_float(summary.get("totalDependencies"))
    advisory_lines = [line for line in lines if line.get("type") == "auditAdvisory"]
    errors = [get_text(line, "data") for line in lines if line.get("type") == "error"]
    return VulnerabilityScan(
        "yarn audit",
        [
            _parse_advisory(as_mapping(as_mapping(line.get("data")).get("advisory")))
            for line in advisory_lines
        ],
        declared=as_mapping(summary.get("vulnerabilities")),
        failure=f"yarn audit failed: {errors[0]}" if errors else "",
        packages=int(dependency_count or 0),
        inconclusive_reason="" if dependency_count else _NO_DEPENDENCIES_MESSAGE,
    )


def _is_yarn_4(document: Json) -> bool:
    lines = document if isinstance(document, list) else [document]
    return bool(lines) and all(
        {"ID", "Severity"} <= as_mapping(as_mapping(line).get("children")).keys() for line in lines
    )


def _read_yarn_4(document: Json) -> VulnerabilityScan:
    """Read one advisory per line (`yarnpkg/berry` plugin-npm-cli, commands/npm/audit.ts)."""
    findings = []
    for line in iter_objects(document if isinstance(document, list) else [document]):
        advisory = as_mapping(line["children"])
        name = get_text(advisory, "URL").rpartition("/")[2] or str(advisory["ID"])
        findings += [
            PackageFinding(
                name, get_text(line, "value"), version, pick_severity(advisory["Severity"])
            )
            for version in get_text_list(advisory.get("Tree Versions")) or ("",)
        ]
    return VulnerabilityScan("yarn audit", findings, reports_fixes=False)


YARN_4_READER: Final = ScannerReader("yarn npm audit", _is_yarn_4, _read_yarn_4)
READER: Final = ScannerReader("npm audit", _is_npm_7, _read_npm_7)
NPM_6_READER: Final = ScannerReader("npm audit 6 and pnpm audit", _is_npm_6, _read_npm_6)
YARN_1_READER: Final = ScannerReader("yarn audit", _is_yarn_1, _read_yarn_1)
