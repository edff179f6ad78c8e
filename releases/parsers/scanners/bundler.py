"""Reader for `bundle audit check --format json` (`rubysec/bundler-audit` cli/formats/json.rb)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.scanners.port import Finding, Scan, Scanner, severity
from releases.parsers.values import number, objects, text, texts


def _recognizes(document: Json) -> bool:
    return {"version", "created_at", "results"} <= as_mapping(document).keys()


def _read(document: Json) -> Scan:
    return Scan("bundler-audit", list(_findings(document)))


def _findings(document: Json) -> Iterator[Finding]:
    """Yield vulnerable gems. Warnings about insecure sources are skipped."""
    for result in objects(as_mapping(document).get("results")):
        if result.get("type") != "unpatched_gem":
            continue
        advisory, gem = as_mapping(result.get("advisory")), as_mapping(result.get("gem"))
        ids = [text(advisory, name) for name in ("id", "ghsa", "cve") if text(advisory, name)]
        yield Finding(
            next(iter(ids), ""),
            text(gem, "name"),
            text(gem, "version"),
            severity(advisory.get("criticality"), advisory.get("cvss_v3")),
            aliases=tuple(ids[1:]),
            score=number(advisory.get("cvss_v3")),
            fixed_in=", ".join(texts(advisory.get("patched_versions"))),
        )


READER: Final = Scanner("bundler-audit", _recognizes, _read)
