"""pip-audit: `pip-audit --format json` (`pip_audit/_format/json.py`). It knows no severity."""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import objects, text, texts


def _recognises(document: Json) -> bool:
    """Before version 2.5 it was a bare list."""
    packages = as_list(as_mapping(document).get("dependencies")) or as_list(document)
    named = [as_mapping(each) for each in packages]
    if not named:
        return as_mapping(document).keys() <= {
            "dependencies",
            "fixes",
        } and "dependencies" in as_mapping(document)
    return all("name" in each and ("vulns" in each or "skip_reason" in each) for each in named)


def _read(document: Json) -> Scan:
    listed = as_mapping(document).get("dependencies") if as_mapping(document) else document
    packages = [each for each in objects(listed) if "vulns" in each]
    return Scan(
        "pip-audit",
        [
            Finding(
                text(flaw, "id"),
                text(package, "name"),
                text(package, "version"),
                aliases=texts(flaw.get("aliases")),
                fixed_in=", ".join(texts(flaw.get("fix_versions"))),
            )
            for package in packages
            for flaw in objects(package["vulns"])
        ],
        packages=len(packages),
        nothing_measured="" if packages else "pip-audit looked at no package.",
    )


READER: Final = Scanner("pip-audit", _recognises, _read)
