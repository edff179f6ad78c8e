"""Reader for `dotnet list package --vulnerable --include-transitive --format json`."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, strip_checkout_path
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)

_PACKAGE_FIELDS: Final = ("topLevelPackages", "transitivePackages")


def _recognizes(document: Json) -> bool:
    return {"version", "parameters", "projects"} <= as_mapping(document).keys()


def _read(document: Json) -> VulnerabilityScan:
    report = as_mapping(document)
    if "--vulnerable" not in get_text(report, "parameters"):
        raise EvidenceRejected(
            "The package list was generated without --vulnerable. Run dotnet list package again "
            "with that option."
        )
    projects = list(iter_objects(report.get("projects")))
    problems = [
        get_text(problem, "text")
        for problem in iter_objects(report.get("problems"))
        if problem.get("level") == "error"
    ]
    return VulnerabilityScan(
        "NuGet",
        [finding for project in projects for finding in _iter_findings(project)],
        reports_fixes=False,
        subjects=[strip_checkout_path(get_text(project, "path")) for project in projects],
        inconclusive_reason="" if projects else "NuGet scanned no projects.",
        failure=f"The NuGet scan is incomplete: {problems[0]}" if problems else "",
    )


def _iter_findings(project: Facts) -> Iterator[PackageFinding]:
    """Yield a project's findings. The report lists only vulnerable packages."""
    for framework in iter_objects(project.get("frameworks")):
        for package in (
            entry for name in _PACKAGE_FIELDS for entry in iter_objects(framework.get(name))
        ):
            for vulnerability in iter_objects(package.get("vulnerabilities")):
                yield PackageFinding(
                    get_text(vulnerability, "advisoryurl").rpartition("/")[2],
                    get_text(package, "id"),
                    get_text(package, "resolvedVersion"),
                    pick_severity(vulnerability.get("severity")),
                )


READER: Final = ScannerReader("NuGet", _recognizes, _read)
