"""Snyk: `snyk test --json`, also of several projects at once. It lists a flaw once for each way to it."""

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


def _recognises(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all(map(_is_project, document))
    return _is_project(document)


def _read(document: Json) -> Scan:
    projects = list(objects(document if isinstance(document, list) else [document]))
    subjects = [_subject(project) for project in projects]
    # `snyk container test` lists the program's own packages beside those of the operating system.
    projects += [app for project in projects for app in objects(project.get("applications"))]
    errors = [text(each, "error") for each in projects if "error" in each]
    if any(map(_fails_without_findings, projects)):
        errors.append("a project is marked as not ok, but no finding is listed for it.")
    looked_at = sum(int(number(each.get("dependencyCount")) or 0) for each in projects)
    return Scan(
        "Snyk",
        [finding for project in projects for finding in _findings(project)],
        suppressed=sum(
            len(as_list(as_mapping(each.get("filtered")).get("ignore"))) for each in projects
        ),
        packages=looked_at,
        subjects=list(filter(None, subjects)),
        nothing_measured="" if looked_at else "Snyk looked at no dependency.",
        failure=f"Snyk failed: {errors[0] or 'it does not say why'}" if errors else "",
    )


def _subject(project: Facts) -> str:
    return f"{text(project, 'projectName')} {text(project, 'displayTargetFile')}".strip()


def _fails_without_findings(project: Facts) -> bool:
    parts = (project, *objects(project.get("applications")))
    return project.get("ok") is False and not any(part.get("vulnerabilities") for part in parts)


def _findings(project: Facts) -> Iterator[Finding]:
    for flaw in objects(project.get("vulnerabilities")):
        if flaw.get("type") == "license":
            continue
        yield Finding(
            text(flaw, "id"),
            text(flaw, "packageName") or text(flaw, "name"),
            text(flaw, "version"),
            # `severityWithCritical` stands in reports from before Snyk had that word.
            severity(flaw.get("severityWithCritical"), flaw.get("severity")),
            aliases=texts(as_mapping(flaw.get("identifiers")).get("CVE")),
            score=number(flaw.get("cvssScore")),
            fixed_in=", ".join(texts(flaw.get("fixedIn"))),
            epss=number(as_mapping(flaw.get("epssDetails")).get("probability")),
        )


READER: Final = Scanner("Snyk", _recognises, _read)
