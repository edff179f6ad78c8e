"""Reader for `bundle audit check --format json` (`rubysec/bundler-audit` cli/formats/json.rb)."""

from collections.abc import Iterator
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects, to_float
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
    pick_severity,
)


def _recognizes(document: Json) -> bool:
    return {"version", "created_at", "results"} <= as_mapping(document).keys()


def _read(document: Json) -> VulnerabilityScan:
    return VulnerabilityScan("bundler-audit", list(_iter_findings(document)))


def _iter_findings(document: Json) -> Iterator[PackageFinding]:
    """Yield vulnerable gems. Warnings about insecure sources are skipped."""
    for result in iter_objects(as_mapping(document).get("results")):
        if result.get("type") != "unpatched_gem":
            continue
        advisory, gem = as_mapping(result.get("advisory")), as_mapping(result.get("gem"))
        ids = [
            get_text(advisory, name) for name in ("id", "ghsa", "cve") if get_text(advisory, name)
        ]
        yield PackageFinding(
            next(iter(ids), ""),
            get_text(gem, "name"),
            get_text(gem, "version"),
            pick_severity(advisory.get("criticality"), advisory.get("cvss_v3")),
            aliases=tuple(ids[1:]),
            other_ids=_get_prefixed_ids(advisory),
            score=to_float(advisory.get("cvss_v3")),
            fixed_in=", ".join(get_text_list(advisory.get("patched_versions"))),
        )


def _get_prefixed_ids(advisory: Facts) -> tuple[str, ...]:
    """The advisory database omits the prefixes `CVE-` and `GHSA-`."""
    return tuple(
        f"{name.upper()}-{value.removeprefix(f'{name.upper()}-')}"
        for name in ("cve", "ghsa")
        if (value := get_text(advisory, name))
    )


READER: Final = ScannerReader("bundler-audit", _recognizes, _read)
