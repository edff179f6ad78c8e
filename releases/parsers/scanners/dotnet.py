"""Reader for `dotnet list package --vulnerable --include-transitive --format json`."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, path_tail, text

_LISTS: Final = ("topLevelPackages", "transitivePackages")


def _recognizes(document: Json) -> bool:
    return {"version", "parameters", "projects"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    report = as_mapping(document)
    if "--vulnerable" not in text(report, "parameters"):
        raise EvidenceRejected(
            "The package list was generated without --vulnerable. Run dotnet list package again "
            "with that option."
        )
    projects = list(objects(report.get("projects")))
    problems = [
        text(problem, "text")
        for problem in objects(report.get("problems"))
        if problem.get("level") == "error"
    ]
    return Scan(
        "NuGet",
        [finding for project in projects for finding in _findings(project)],
        reports_fixes=False,
        subjects=[path_tail(text(project, "path")) for project in projects],
        nothing_measured="" if projects else "NuGet scanned no projects.",
        failure=f"The NuGet scan is incomplete: {problems[0]}" if problems else "",
    )


def _findings(project: Facts) -> Iterator[Finding]:
    """Yield a project's findings. The report lists only vulnerable packages."""
    for framework in objects(project.get("frameworks")):
        for package in (entry for name in _LISTS for entry in objects(framework.get(name))):
            for vulnerability in objects(package.get("vulnerabilities")):
                yield Finding(
                    text(vulnerability, "advisoryurl").rpartition("/")[2],
                    text(package, "id"),
                    text(package, "resolvedVersion"),
                    severity(vulnerability.get("severity")),
                )


READER: Final = Scanner("NuGet", _recognizes, _read)
