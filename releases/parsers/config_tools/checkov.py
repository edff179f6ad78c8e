"""Checkov: `checkov -o json` (`bridgecrewio/checkov` report.py)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import COUNTS, Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.severity import severity_of
from releases.parsers.values import number, objects, text


def _recognises(document: Json) -> bool:
    reports = list(objects(document)) if isinstance(document, list) else [as_mapping(document)]
    return bool(reports) and all(
        {"check_type", "summary"} <= each.keys() or {"checkov_version", "passed"} <= each.keys()
        for each in reports
    )


def _read(document: Json) -> Checked:
    """Without a resource it writes the summary alone."""
    reports = list(objects(document)) if isinstance(document, list) else [as_mapping(document)]
    totals = [as_mapping(each.get("summary")) or each for each in reports]
    counts = {name: sum(int(number(each.get(name)) or 0) for each in totals) for name in COUNTS[:4]}
    errors = sum(
        int(number(each.get("parsing_errors")) or number(each.get("parsingerrors")) or 0)
        for each in totals
    )
    failures = [
        Failure(
            text(each, "check_id"),
            text(each, "check_name"),
            f"{text(each, 'resource')} in {text(each, 'file_path')}",
            severity_of(each.get("severity")) or "",
        )
        for report in reports
        for each in objects(as_mapping(report.get("results")).get("failed_checks"))
    ]
    return Checked(
        {**counts, "errors": errors},
        failures,
        subjects=[text(report, "check_type") for report in reports if "check_type" in report],
    )


READER: Final = Tool("Checkov", _recognises, _read)
