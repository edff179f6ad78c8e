"""Converts the output of `semgrep --json` to SARIF.

Source: `semgrep/semgrep-interfaces` semgrep_output_v1.atd (`cli_output`, `cli_error`).
"""

from common.canonical import Json
from report_formats.kind import as_list, as_mapping
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.port import Facts


def is_semgrep_scan(document: Json) -> bool:
    """Return whether the document is a Semgrep report. Early versions write no `paths`."""
    report = as_mapping(document)
    return {"results", "errors"} <= report.keys() and (
        "paths" in report or "check_id" in next(iter_objects(report["results"]), {})
    )


def convert_semgrep_scan(document: Json) -> Json:
    """Convert the report to a SARIF 2.1.0 log."""
    report = as_mapping(document)
    errors = filter(_is_scan_error, map(as_mapping, as_list(report["errors"])))
    run: dict[str, Json] = {
        "tool": {"driver": {"name": "Semgrep"}},
        "invocations": [{"toolExecutionNotifications": [{"level": "error"} for _ in errors]}],
    }
    results = report["results"]
    if isinstance(results, list) and (results or as_mapping(report["paths"]).get("scanned")):
        run["results"] = [_convert_result(as_mapping(result)) for result in results]
    return {"version": "2.1.0", "runs": [run]}


def _is_scan_error(error: Facts) -> bool:
    """Return whether a file or rule was left out. Semgrep only warns of timeouts and syntax errors.

    After `PartialParsing`, it has scanned the rest of the file.
    """
    is_partial = error.get("level") == "warn" and "PartialParsing" in as_list(error.get("type"))
    return error.get("level") != "info" and not is_partial


def _convert_result(result: Facts) -> dict[str, Json]:
    extra = as_mapping(result.get("extra"))
    location: dict[str, Json] = {
        "artifactLocation": {"uri": get_text(result, "path")},
        "region": {"startLine": as_mapping(result.get("start")).get("line")},
    }
    return {
        "ruleId": get_text(result, "check_id"),
        "properties": {"severity": get_text(extra, "severity")},
        "locations": [{"physicalLocation": location}],
        "suppressions": [{"kind": "inSource"}] if extra.get("is_ignored") is True else [],
    }
