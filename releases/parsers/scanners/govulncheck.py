"""govulncheck: `govulncheck -json` (`golang/vuln` internal/govulncheck), a message after the other.

It says of each flaw how far the code reaches it. Where it looked at calls, those that nothing calls are no
findings for it, and neither are they here: they count as suppressed. It knows no severity.
"""

from collections.abc import Iterable
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import objects, text, texts


def _recognises(document: Json) -> bool:
    first = next(objects(document), {}) if isinstance(document, list) else as_mapping(document)
    return "protocol_version" in as_mapping(first.get("config"))


def _read(document: Json) -> Scan:
    messages = list(objects(document if isinstance(document, list) else [document]))
    config = as_mapping(messages[0]["config"])
    aliases = {
        text(each, "osv", "id"): texts(as_mapping(each.get("osv")).get("aliases"))
        for each in messages
    }
    found = [as_mapping(each["finding"]) for each in messages if "finding" in each]
    looked_at_calls = text(config, "scan_level") in {"", "symbol"}
    reached = [each for each in found if not looked_at_calls or _is_called(each)]
    return Scan(
        "govulncheck",
        [_finding(each, aliases.get(text(each, "osv"), ())) for each in reached],
        suppressed=len(_flaws(found) - _flaws(reached)),
        database_at=text(config, "db_last_modified"),
        # The first message comes before anything was looked at; the others say that it went on.
        nothing_measured=""
        if len(messages) > 1
        else "govulncheck said nothing after its settings.",
    )


def _is_called(finding: Facts) -> bool:
    return any(text(step, "function") for step in list(objects(finding.get("trace")))[:1])


def _flaws(findings: Iterable[Facts]) -> set[str]:
    return {text(each, "osv") for each in findings}


def _finding(finding: Facts, aliases: tuple[str, ...]) -> Finding:
    place = next(objects(finding.get("trace")), {})
    return Finding(
        text(finding, "osv"),
        text(place, "module"),
        text(place, "version"),
        aliases=aliases,
        fixed_in=text(finding, "fixed_version"),
    )


READER: Final = Scanner("govulncheck", _recognises, _read)
