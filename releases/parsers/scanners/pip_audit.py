"""Reader for `pip-audit --format json` (`pip_audit/_format/json.py`), which has no severities."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import objects, text, texts


def _recognizes(document: Json) -> bool:
    """Match pip-audit output, which was a plain list before version 2.5."""
    packages = as_list(as_mapping(document).get("dependencies")) or as_list(document)
    entries = [as_mapping(package) for package in packages]
    if not entries:
        return as_mapping(document).keys() <= {
            "dependencies",
            "fixes",
        } and "dependencies" in as_mapping(document)
    return all(
        "name" in entry and ("vulns" in entry or "skip_reason" in entry) for entry in entries
    )


def _read(document: Json) -> Scan:
    dependencies = as_mapping(document).get("dependencies") if as_mapping(document) else document
    packages = [entry for entry in objects(dependencies) if "vulns" in entry]
    return Scan(
        "pip-audit",
        [
            Finding(
                text(vulnerability, "id"),
                text(package, "name"),
                text(package, "version"),
                aliases=texts(vulnerability.get("aliases")),
                fixed_in=", ".join(texts(vulnerability.get("fix_versions"))),
            )
            for package in packages
            for vulnerability in objects(package["vulns"])
        ],
        packages=len(packages),
        nothing_measured="" if packages else "pip-audit scanned no packages.",
    )


READER: Final = Scanner("pip-audit", _recognizes, _read)
