"""NuGet: `dotnet list package --vulnerable --include-transitive --format json` (`NuGet/NuGet.Client`)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, path_tail, text

_LISTS: Final = ("topLevelPackages", "transitivePackages")


def _recognises(document: Json) -> bool:
    return {"version", "parameters", "projects"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    if "--vulnerable" not in text(members, "parameters"):
        raise EvidenceRejected("This list of packages was made without --vulnerable.")
    projects = list(objects(members.get("projects")))
    problems = [
        text(each, "text")
        for each in objects(members.get("problems"))
        if each.get("level") == "error"
    ]
    return Scan(
        "NuGet",
        [finding for project in projects for finding in _findings(project)],
        reports_fixes=False,
        subjects=[path_tail(text(project, "path")) for project in projects],
        nothing_measured="" if projects else "NuGet looked at no project.",
        failure=f"NuGet could not look everywhere: {problems[0]}" if problems else "",
    )


def _findings(project: Facts) -> Iterator[Finding]:
    """Yield them. Packages are listed only where they have flaws."""
    for framework in objects(project.get("frameworks")):
        for package in (one for name in _LISTS for one in objects(framework.get(name))):
            for flaw in objects(package.get("vulnerabilities")):
                yield Finding(
                    text(flaw, "advisoryurl").rpartition("/")[2],
                    text(package, "id"),
                    text(package, "resolvedVersion"),
                    severity(flaw.get("severity")),
                )


READER: Final = Scanner("NuGet", _recognises, _read)
