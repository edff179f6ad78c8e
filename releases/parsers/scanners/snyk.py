"""Reader for `snyk test --json`, for one or several projects.

Snyk lists a vulnerability once for each dependency path.
"""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text, texts


def _is_project(document: Json) -> bool:
    members = as_mapping(document)
    return "ok" in members and ("vulnerabilities" in members or "error" in members)


def _recognizes(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all(map(_is_project, document))
    return _is_project(document)


def _read(document: Json) -> Scan:
    projects = list(objects(document if isinstance(document, list) else [document]))
    subjects = [_subject(project) for project in projects]
    # `snyk container test` lists application packages separately from OS packages.
    projects += [app for project in projects for app in objects(project.get("applications"))]
    errors = [text(project, "error") for project in projects if "error" in project]
    if any(map(_fails_without_findings, projects)):
        errors.append("a project is marked as not ok, but no finding is listed for it.")
    dependency_count = sum(int(number(project.get("dependencyCount")) or 0) for project in projects)
    return Scan(
        "Snyk",
        [finding for project in projects for finding in _findings(project)],
        suppressed=sum(
            len(as_list(as_mapping(project.get("filtered")).get("ignore"))) for project in projects
        ),
        packages=dependency_count,
        subjects=list(filter(None, subjects)),
        nothing_measured="" if dependency_count else "Snyk scanned no dependencies.",
        failure=f"Snyk failed: {errors[0] or 'no reason given'}" if errors else "",
    )


def _subject(project: Facts) -> str:
    return f"{text(project, 'projectName')} {text(project, 'displayTargetFile')}".strip()


def _fails_without_findings(project: Facts) -> bool:
    parts = (project, *objects(project.get("applications")))
    return project.get("ok") is False and not any(part.get("vulnerabilities") for part in parts)


def _findings(project: Facts) -> Iterator[Finding]:
    for vulnerability in objects(project.get("vulnerabilities")):
        if vulnerability.get("type") == "license":
            continue
        yield Finding(
            text(vulnerability, "id"),
            text(vulnerability, "packageName") or text(vulnerability, "name"),
            text(vulnerability, "version"),
            # `severityWithCritical` is in reports from before Snyk introduced the critical level.
            severity(vulnerability.get("severityWithCritical"), vulnerability.get("severity")),
            aliases=texts(as_mapping(vulnerability.get("identifiers")).get("CVE")),
            score=number(vulnerability.get("cvssScore")),
            fixed_in=", ".join(texts(vulnerability.get("fixedIn"))),
            epss=number(as_mapping(vulnerability.get("epssDetails")).get("probability")),
        )


READER: Final = Scanner("Snyk", _recognizes, _read)
