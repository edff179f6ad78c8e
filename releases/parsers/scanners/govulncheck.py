"""Reader for the message stream of `govulncheck -json` (`golang/vuln` internal/govulncheck).

In a symbol-level scan, vulnerabilities in code that is never called count as suppressed, matching
govulncheck's own result. The format has no severities.
"""

from collections.abc import Iterable
from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.scanners.port import Finding, Scan, Scanner
from releases.parsers.values import objects, text, texts


def _recognizes(document: Json) -> bool:
    first = next(objects(document), {}) if isinstance(document, list) else as_mapping(document)
    return "protocol_version" in as_mapping(first.get("config"))


def _read(document: Json) -> Scan:
    messages = list(objects(document if isinstance(document, list) else [document]))
    config = as_mapping(messages[0]["config"])
    aliases = {
        text(message, "osv", "id"): texts(as_mapping(message.get("osv")).get("aliases"))
        for message in messages
    }
    findings = [as_mapping(message["finding"]) for message in messages if "finding" in message]
    is_symbol_scan = text(config, "scan_level") in {"", "symbol"}
    reachable = [finding for finding in findings if not is_symbol_scan or _is_called(finding)]
    return Scan(
        "govulncheck",
        [_finding(finding, aliases.get(text(finding, "osv"), ())) for finding in reachable],
        suppressed=len(_flaws(findings) - _flaws(reachable)),
        database_at=text(config, "db_last_modified"),
        # The config message is written before the scan starts, so it alone proves nothing.
        nothing_measured=""
        if len(messages) > 1
        else "The govulncheck output contains only its configuration and no scan results.",
    )


def _is_called(finding: Facts) -> bool:
    return any(text(step, "function") for step in list(objects(finding.get("trace")))[:1])


def _flaws(findings: Iterable[Facts]) -> set[str]:
    return {text(finding, "osv") for finding in findings}


def _finding(finding: Facts, aliases: tuple[str, ...]) -> Finding:
    frame = next(objects(finding.get("trace")), {})
    return Finding(
        text(finding, "osv"),
        text(frame, "module"),
        text(frame, "version"),
        aliases=aliases,
        fixed_in=text(finding, "fixed_version"),
    )


READER: Final = Scanner("govulncheck", _recognizes, _read)
