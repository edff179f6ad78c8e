"""Reader for `checkov -o json` (`bridgecrewio/checkov` report.py)."""

from typing import Final

from common.canonical import Json
from report_formats.facts.severity import parse_severity
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.readers.config_checks.base import (
    CONFIG_COUNT_FACTS,
    ConfigReader,
    ConfigScan,
    RuleViolation,
)


def _recognizes(document: Json) -> bool:
    reports = list(iter_objects(document)) if isinstance(document, list) else [as_mapping(document)]
    return bool(reports) and all(
        {"check_type", "summary"} <= report.keys() or {"checkov_version", "passed"} <= report.keys()
        for report in reports
    )


def _read(document: Json) -> ConfigScan:
    """Parse the report. If Checkov finds no resources, it writes only the summary."""
    reports = list(iter_objects(document)) if isinstance(document, list) else [as_mapping(document)]
    totals = [as_mapping(report.get("summary")) or report for report in reports]
    counts = {
        name: sum(int(to_float(total.get(name)) or 0) for total in totals)
        for name in CONFIG_COUNT_FACTS[:4]
    }
    errors = sum(
        int(to_float(total.get("parsing_errors")) or to_float(total.get("parsingerrors")) or 0)
        for total in totals
    )
    failures = [
        RuleViolation(
            get_text(check, "check_id"),
            get_text(check, "check_name"),
            f"{get_text(check, 'resource')} in {get_text(check, 'file_path')}",
            parse_severity(check.get("severity")) or "",
        )
        for report in reports
        for check in iter_objects(as_mapping(report.get("results")).get("failed_checks"))
    ]
    return ConfigScan(
        {**counts, "errors": errors},
        failures,
        subjects=[get_text(report, "check_type") for report in reports if "check_type" in report],
    )


READER: Final = ConfigReader("Checkov", _recognizes, _read)
