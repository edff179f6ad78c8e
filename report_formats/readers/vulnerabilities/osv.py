"""Reader for `osv-scanner --format json` (`pkg/models/results.go`). Each group is one finding."""

from collections.abc import Iterable, Iterator
from typing import Final

from common.canonical import Json
from report_formats.facts.cvss import score_vector
from report_formats.facts.platforms import build_digest_markers
from report_formats.inventory import ListedPackage
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import (
    get_text,
    get_text_list,
    iter_objects,
    strip_checkout_path,
)
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    get_purl_type,
    pick_severity,
)

_MALICIOUS_ID_PREFIX: Final = "MAL-"


def _recognizes(document: Json) -> bool:
    members = as_mapping(document)
    results = as_list(members.get("results"))
    return "results" in members and (
        "experimental_config" in members
        or any("packages" in as_mapping(result) for result in results)
    )


def _read(document: Json) -> VulnerabilityScan:
    packages = [
        package
        for result in iter_objects(as_mapping(document).get("results"))
        for package in iter_objects(result.get("packages"))
    ]
    # Without --all-packages, a clean scan cannot be told apart from an empty one.
    empty_reason = (
        ""
        if packages
        else "The OSV-Scanner report lists no packages. Run osv-scanner with --all-packages."
    )
    findings = [finding for package in packages for finding in _iter_findings(package)]
    advisories = [
        advisory
        for package in packages
        for advisory in iter_objects(package.get("vulnerabilities"))
    ]
    results = iter_objects(as_mapping(document).get("results"))
    image = as_mapping(as_mapping(document).get("image_metadata"))
    layers = iter_objects(image.get("layer_metadata"))
    return VulnerabilityScan(
        "OSV-Scanner",
        findings,
        packages=len(packages),
        platform=build_digest_markers("layer", (get_text(layer, "diff_id") for layer in layers)),
        components=[entry for package in packages for entry in _iter_packages(package)],
        inconclusive_reason=empty_reason,
        reports_fixes=bool(advisories) and all("affected" in advisory for advisory in advisories),
        # The paths are absolute; the checkout folder differs between CI runners.
        subjects=[strip_checkout_path(get_text(result, "source", "path")) for result in results],
    )


def _iter_packages(package: Facts) -> Iterator[ListedPackage]:
    """In an image, `name` is the source package and `os_package_name` the installed one."""
    name, installed, version, ecosystem = (
        get_text(package, "package", field)
        for field in ("name", "os_package_name", "version", "ecosystem")
    )
    for each in filter(None, (name, installed)):
        yield ListedPackage(each, version, ecosystem=get_purl_type(ecosystem))


def _iter_fixed_versions(advisory: Facts, package: str) -> Iterator[str]:
    """Yield the `fixed` events of the package (OSV schema, `affected[].ranges[].events`)."""
    affected = list(iter_objects(advisory.get("affected")))
    # Advisories of Linux distributions name the source package, not the installed one.
    matching = [
        entry for entry in affected if get_text(entry, "package", "name").lower() == package.lower()
    ]
    for entry in matching or affected:
        for versions in iter_objects(entry.get("ranges")):
            yield from filter(
                None, (get_text(event, "fixed") for event in iter_objects(versions.get("events")))
            )


def _score_vectors(advisories: Iterable[Facts]) -> float | None:
    """Return the highest base score. Early versions of the scanner state none."""
    ratings = (rating for entry in advisories for rating in iter_objects(entry.get("severity")))
    scores = (score_vector(get_text(rating, "score")) for rating in ratings)
    return max(filter(None, scores), default=None)


def _iter_findings(package: Facts) -> Iterator[PackageFinding]:
    package_info = as_mapping(package.get("package"))
    advisories = {
        get_text(advisory, "id"): advisory
        for advisory in iter_objects(package.get("vulnerabilities"))
    }
    groups = [
        (get_text_list(group.get("ids")), group.get("max_severity"))
        for group in iter_objects(package.get("groups"))
    ] or [((id_,), None) for id_ in advisories]
    for ids, score in groups:
        if not ids:
            continue
        severities = [
            get_text(advisories.get(id_, {}), "database_specific", "severity") for id_ in ids
        ]
        vector_score = _score_vectors(advisories.get(id_, {}) for id_ in ids)
        is_malicious = any(id_.startswith(_MALICIOUS_ID_PREFIX) for id_ in ids)
        fixes = [
            fix
            for id_ in ids
            for fix in _iter_fixed_versions(advisories.get(id_, {}), get_text(package_info, "name"))
        ]
        yield PackageFinding(
            ids[0],
            get_text(package_info, "name"),
            get_text(package_info, "version"),
            "critical" if is_malicious else pick_severity(score, *severities, vector_score),
            aliases=ids[1:],
            fixed_in=", ".join(dict.fromkeys(fixes)),
            other_ids=tuple(
                alias
                for id_ in ids
                for field in ("aliases", "upstream")
                for alias in get_text_list(advisories.get(id_, {}).get(field))
            ),
            ecosystem=get_purl_type(get_text(package_info, "ecosystem")),
        )


READER: Final = ScannerReader("OSV-Scanner", _recognizes, _read)
