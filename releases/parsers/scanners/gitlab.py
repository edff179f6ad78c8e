"""GitLab's dependency and container scanning (`security-report-schemas`): one form for twenty analysers."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, text

#: Of the others, `sarif_from_gitlab.py` reads those about code. Old reports do not say it.
_OF_PACKAGES: Final = frozenset(
    {"", "dependency_scanning", "container_scanning", "cluster_image_scanning"}
)


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return {"version", "vulnerabilities"} <= members.keys() and (
        ("scan" in members and text(members, "scan", "type") in _OF_PACKAGES)
        or "dependency_files" in members
    )


def _read(document: Json) -> Scan:
    members = as_mapping(document)
    scan = as_mapping(members.get("scan"))
    files = members.get("dependency_files")
    nothing = "The scan found no file that names dependencies." if files == [] else ""
    looked_at = sum(len(as_list(each.get("dependencies"))) for each in objects(files))
    return Scan(
        text(scan, "scanner", "name") or "a scanner of GitLab",
        list(map(_finding, objects(members.get("vulnerabilities")))),
        packages=looked_at or None,
        subjects=[kind] if (kind := text(scan, "type")) else [],
        nothing_measured="" if members.get("vulnerabilities") else nothing,
        failure="The scan says that it failed." if scan.get("status") == "failure" else "",
    )


def _finding(flaw: Facts) -> Finding:
    place = as_mapping(as_mapping(flaw.get("location")).get("dependency"))
    ids = [text(each, "name") or text(each, "value") for each in objects(flaw.get("identifiers"))]
    return Finding(
        next(iter(ids), text(flaw, "id")),
        text(place, "package", "name"),
        text(place, "version"),
        severity(flaw.get("severity")),
        aliases=tuple(ids[1:]),
        fixed_in=text(flaw, "solution"),
    )


READER: Final = Scanner("GitLab's scanners", _recognises, _read)
