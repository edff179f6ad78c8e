"""Reader for `osv-scanner --format json` (`pkg/models/results.go`). Each group is one finding."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import objects, path_tail, text, texts

_MALICIOUS: Final = "MAL-"


def _recognizes(document: Json) -> bool:
    members = as_mapping(document)
    results = as_list(members.get("results"))
    return "results" in members and (
        "experimental_config" in members
        or any("packages" in as_mapping(result) for result in results)
    )


def _read(document: Json) -> Scan:
    packages = [
        package
        for result in objects(as_mapping(document).get("results"))
        for package in objects(result.get("packages"))
    ]
    # Without --all-packages, a clean scan cannot be told apart from an empty one.
    empty_reason = (
        ""
        if packages
        else "The OSV-Scanner report lists no packages. Run osv-scanner with --all-packages."
    )
    findings = [finding for package in packages for finding in _findings(package)]
    advisories = [
        advisory for package in packages for advisory in objects(package.get("vulnerabilities"))
    ]
    results = objects(as_mapping(document).get("results"))
    return Scan(
        "OSV-Scanner",
        findings,
        packages=len(packages),
        nothing_measured=empty_reason,
        reports_fixes=bool(advisories) and all("affected" in advisory for advisory in advisories),
        # The paths are absolute; the checkout folder differs between CI runners.
        subjects=[path_tail(text(result, "source", "path")) for result in results],
    )


def _fixed_versions(advisory: Facts, package: str) -> Iterator[str]:
    """Yield the `fixed` events of the package (OSV schema, `affected[].ranges[].events`)."""
    affected = list(objects(advisory.get("affected")))
    # Advisories of Linux distributions name the source package, not the installed one.
    matching = [
        entry for entry in affected if text(entry, "package", "name").lower() == package.lower()
    ]
    for entry in matching or affected:
        for versions in objects(entry.get("ranges")):
            yield from filter(
                None, (text(event, "fixed") for event in objects(versions.get("events")))
            )


def _findings(package: Facts) -> Iterator[Finding]:
    package_info = as_mapping(package.get("package"))
    advisories = {
        text(advisory, "id"): advisory for advisory in objects(package.get("vulnerabilities"))
    }
    groups = [
        (texts(group.get("ids")), group.get("max_severity"))
        for group in objects(package.get("groups"))
    ] or [((id_,), None) for id_ in advisories]
    for ids, score in groups:
        if not ids:
            continue
        severities = [text(advisories.get(id_, {}), "database_specific", "severity") for id_ in ids]
        is_malicious = any(id_.startswith(_MALICIOUS) for id_ in ids)
        fixes = [
            fix
            for id_ in ids
            for fix in _fixed_versions(advisories.get(id_, {}), text(package_info, "name"))
        ]
        yield Finding(
            ids[0],
            text(package_info, "name"),
            text(package_info, "version"),
            "critical" if is_malicious else severity(score, *severities),
            aliases=ids[1:],
            fixed_in=", ".join(dict.fromkeys(fixes)),
        )


READER: Final = Scanner("OSV-Scanner", _recognizes, _read)
