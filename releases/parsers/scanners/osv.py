"""OSV-Scanner: `osv-scanner --format json` (`pkg/models/results.go`). Entries in a group are one flaw."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, path_tail, text, texts

_MALICIOUS: Final = "MAL-"


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    results = as_list(members.get("results"))
    return "results" in members and (
        "experimental_config" in members or any("packages" in as_mapping(each) for each in results)
    )


def _read(document: Json) -> Scan:
    packages = [
        package
        for result in objects(as_mapping(document).get("results"))
        for package in objects(result.get("packages"))
    ]
    # Without --all-packages a clean scan and one of nothing look the same.
    nothing = "" if packages else "OSV-Scanner lists no package; let it run with --all-packages."
    findings = [finding for package in packages for finding in _findings(package)]
    advisories = [flaw for package in packages for flaw in objects(package.get("vulnerabilities"))]
    results = objects(as_mapping(document).get("results"))
    return Scan(
        "OSV-Scanner",
        findings,
        packages=len(packages),
        nothing_measured=nothing,
        reports_fixes=bool(advisories) and all("affected" in flaw for flaw in advisories),
        # The paths are absolute; the checkout folder differs between CI runners.
        subjects=[path_tail(text(result, "source", "path")) for result in results],
    )


def _fixed_versions(advisory: Facts, package: str) -> Iterator[str]:
    """Yield the `fixed` events of the package (OSV schema, `affected[].ranges[].events`)."""
    affected = list(objects(advisory.get("affected")))
    # Advisories of Linux distributions name the source package, not the installed one.
    own = [entry for entry in affected if text(entry, "package", "name").lower() == package.lower()]
    for entry in own or affected:
        for versions in objects(entry.get("ranges")):
            yield from filter(None, (text(e, "fixed") for e in objects(versions.get("events"))))


def _findings(package: Facts) -> Iterator[Finding]:
    about = as_mapping(package.get("package"))
    flaws = {text(each, "id"): each for each in objects(package.get("vulnerabilities"))}
    groups = [
        (texts(group.get("ids")), group.get("max_severity"))
        for group in objects(package.get("groups"))
    ] or [((id_,), None) for id_ in flaws]
    for ids, score in groups:
        if not ids:
            continue
        said = [text(flaws.get(id_, {}), "database_specific", "severity") for id_ in ids]
        is_malicious = any(id_.startswith(_MALICIOUS) for id_ in ids)
        fixes = [
            fix for id_ in ids for fix in _fixed_versions(flaws.get(id_, {}), text(about, "name"))
        ]
        yield Finding(
            ids[0],
            text(about, "name"),
            text(about, "version"),
            "critical" if is_malicious else severity(score, *said),
            aliases=ids[1:],
            fixed_in=", ".join(dict.fromkeys(fixes)),
        )


READER: Final = Scanner("OSV-Scanner", _recognises, _read)
