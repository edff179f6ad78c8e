"""Reader for `checkov -o json` (`bridgecrewio/checkov` report.py)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import COUNTS, Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.severity import severity_of
from releases.parsers.values import number, objects, text


def _recognizes(document: Json) -> bool:
    reports = list(objects(document)) if isinstance(document, list) else [as_mapping(document)]
    return bool(reports) and all(
        {"check_type", "summary"} <= report.keys() or {"checkov_version", "passed"} <= report.keys()
        for report in reports
    )


def _read(document: Json) -> Checked:
    """Parse the report. If Checkov finds no resources, it writes only the summary."""
    reports = list(objects(document)) if isinstance(document, list) else [as_mapping(document)]
    totals = [as_mapping(report.get("summary")) or report for report in reports]
    counts = {
        name: sum(int(number(total.get(name)) or 0) for total in totals) for name in COUNTS[:4]
    }
    errors = sum(
        int(number(total.get("parsing_errors")) or number(total.get("parsingerrors")) or 0)
        for total in totals
    )
    failures = [
        Failure(
            text(check, "check_id"),
            text(check, "check_name"),
            f"{text(check, 'resource')} in {text(check, 'file_path')}",
            severity_of(check.get("severity")) or "",
        )
        for report in reports
        for check in objects(as_mapping(report.get("results")).get("failed_checks"))
    ]
    return Checked(
        {**counts, "errors": errors},
        failures,
        subjects=[text(report, "check_type") for report in reports if "check_type" in report],
    )


READER: Final = Tool("Checkov", _recognizes, _read)
