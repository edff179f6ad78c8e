"""Reader for the message stream of `govulncheck -json` (`golang/vuln` internal/govulncheck).

In a symbol-level scan, vulnerabilities in code that is never called count as suppressed, matching
govulncheck's own result. The format has no severities.
"""

from collections.abc import Iterable
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts
from report_formats.readers.vulnerabilities.base import (
    PackageFinding,
    ScannerReader,
    VulnerabilityScan,
)


def _recognizes(document: Json) -> bool:
    first = next(iter_objects(document), {}) if isinstance(document, list) else as_mapping(document)
    return "protocol_version" in as_mapping(first.get("config"))


def _read(document: Json) -> VulnerabilityScan:
    messages = list(iter_objects(document if isinstance(document, list) else [document]))
    config = as_mapping(messages[0]["config"])
    aliases = {
        get_text(message, "osv", "id"): get_text_list(as_mapping(message.get("osv")).get("aliases"))
        for message in messages
    }
    findings = [as_mapping(message["finding"]) for message in messages if "finding" in message]
    is_symbol_scan = get_text(config, "scan_level") in {"", "symbol"}
    reachable = [finding for finding in findings if not is_symbol_scan or _is_called(finding)]
    reachable_ids = _get_vulnerability_ids(reachable)
    return VulnerabilityScan(
        "govulncheck",
        [
            _parse_finding(finding, aliases.get(get_text(finding, "osv"), ()))
            for finding in reachable
        ],
        suppressed=len(_get_vulnerability_ids(findings) - reachable_ids),
        ignored=[
            _parse_finding(finding, aliases.get(get_text(finding, "osv"), ()))
            for finding in findings
            if get_text(finding, "osv") not in reachable_ids
        ],
        database_at=get_text(config, "db_last_modified"),
        # The config message is written before the scan starts, so it alone proves nothing.
        inconclusive_reason=""
        if len(messages) > 1
        else "The govulncheck output contains only its configuration and no scan results.",
    )


def _is_called(finding: Facts) -> bool:
    return any(get_text(step, "function") for step in list(iter_objects(finding.get("trace")))[:1])


def _get_vulnerability_ids(findings: Iterable[Facts]) -> set[str]:
    return {get_text(finding, "osv") for finding in findings}


def _parse_finding(finding: Facts, aliases: tuple[str, ...]) -> PackageFinding:
    frame = next(iter_objects(finding.get("trace")), {})
    return PackageFinding(
        get_text(finding, "osv"),
        get_text(frame, "module"),
        get_text(frame, "version"),
        aliases=aliases,
        fixed_in=get_text(finding, "fixed_version"),
    )


READER: Final = ScannerReader("govulncheck", _recognizes, _read)
