"""Reader for `snyk test --json`, for one or several projects.

Snyk lists a vulnerability once for each dependency path.
"""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import parse_platform
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_list,
    iter_objects,
    strip_checkout_path,
    to_float,
)
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    get_purl_type,
    pick_severity,
)


def _is_project(document: Json) -> bool:
    members = as_mapping(document)
    is_result = "ok" in members or _is_unmanaged(members)
    return is_result and ("vulnerabilities" in members or "error" in members)


def _is_unmanaged(project: Facts) -> bool:
    """Return whether it is a C/C++ scan (`--unmanaged`), which has no `ok` and no project name."""
    return get_text(project, "packageManager").startswith("Unmanaged")


def _recognizes(document: Json) -> bool:
    if isinstance(document, list):
        return bool(document) and all(map(_is_project, document))
    return _is_project(document)


def _read(document: Json) -> VulnerabilityScan:
    projects = list(iter_objects(document if isinstance(document, list) else [document]))
    subjects = [_format_subject(project) for project in projects]
    # `snyk container test` lists application packages separately from OS packages.
    projects += [app for project in projects for app in iter_objects(project.get("applications"))]
    errors = [get_text(project, "error") for project in projects if "error" in project]
    if any(map(_fails_without_findings, projects)):
        errors.append("a project is marked as not ok, but no finding is listed for it.")
    dependency_count = sum(
        int(to_float(project.get("dependencyCount")) or 0) for project in projects
    )
    return VulnerabilityScan(
        "Snyk",
        [
            finding
            for project in projects
            for finding in _iter_findings(project, project.get("vulnerabilities"))
        ],
        suppressed=sum(
            len(as_list(as_mapping(project.get("filtered")).get("ignore"))) for project in projects
        ),
        ignored=[
            finding
            for project in projects
            for finding in _iter_findings(
                project, as_mapping(project.get("filtered")).get("ignore")
            )
        ],
        packages=dependency_count,
        platform=parse_platform(*(get_text(project, "platform") for project in projects)),
        subjects=list(filter(None, subjects)),
        inconclusive_reason="" if dependency_count else "Snyk scanned no dependencies.",
        failure=f"Snyk failed: {errors[0] or 'no reason given'}" if errors else "",
    )


def _format_subject(project: Facts) -> str:
    if _is_unmanaged(project):
        return strip_checkout_path(get_text(project, "path"))
    return f"{get_text(project, 'projectName')} {get_text(project, 'displayTargetFile')}".strip()


def _fails_without_findings(project: Facts) -> bool:
    parts = (project, *iter_objects(project.get("applications")))
    has_failed = project.get("ok") is False or (
        _is_unmanaged(project) and bool(project.get("issues"))
    )
    return has_failed and not any(part.get("vulnerabilities") for part in parts)


def _get_path_version(vulnerability: Facts) -> str:
    """Return the version at the end of the dependency path, as in `https://zlib.net|zlib@1.2`."""
    name, _, version = "".join(get_text_list(vulnerability.get("from"))[-1:]).rpartition("@")
    return version if name else ""


def _iter_findings(project: Facts, entries: Json) -> Iterator[PackageFinding]:
    for vulnerability in iter_objects(entries):
        if vulnerability.get("type") == "license":
            continue
        yield PackageFinding(
            get_text(vulnerability, "id"),
            get_text(vulnerability, "packageName") or get_text(vulnerability, "name"),
            get_text(vulnerability, "version") or _get_path_version(vulnerability),
            # `severityWithCritical` is in reports from before Snyk introduced the critical level.
            pick_severity(vulnerability.get("severityWithCritical"), vulnerability.get("severity")),
            aliases=get_text_list(as_mapping(vulnerability.get("identifiers")).get("CVE")),
            score=to_float(vulnerability.get("cvssScore")),
            fixed_in=", ".join(get_text_list(vulnerability.get("fixedIn"))),
            epss=to_float(as_mapping(vulnerability.get("epssDetails")).get("probability")),
            other_ids=get_text_list(as_mapping(vulnerability.get("identifiers")).get("GHSA")),
            ecosystem=get_purl_type(get_text(project, "packageManager")),
        )


READER: Final = ScannerReader("Snyk", _recognizes, _read)
