"""Reader for `kube-linter lint --format json` (`stackrox/kube-linter` pkg/diagnostic)."""

from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.port import Facts
from report_formats.readers.config_checks.base import ConfigReader, ConfigScan, RuleViolation


def _recognizes(document: Json) -> bool:
    fields = as_mapping(document)
    return {"Checks", "Reports", "Summary"} <= fields.keys()


def _read(document: Json) -> ConfigScan:
    """Parse the report. It lists only violations, so every other enabled check counts as passed."""
    fields = as_mapping(document)
    failures = [
        RuleViolation(
            get_text(report, "Check"),
            get_text(report, "Diagnostic", "Message"),
            _format_object_name(report),
        )
        for report in iter_objects(fields.get("Reports"))
    ]
    failed_rules = {failure.rule for failure in failures}
    rules = {
        get_text(check, "name") or get_text(check, "Name")
        for check in iter_objects(fields.get("Checks"))
    }
    return ConfigScan(
        {"passed": len(rules - failed_rules), "failed": len(failures)},
        failures,
        unknown=("skipped",),
        reports_failure=get_text(fields, "Summary", "ChecksStatus") == "Failed",
    )


def _format_object_name(report: Facts) -> str:
    resource = as_mapping(as_mapping(report.get("Object")).get("K8sObject"))
    kind = get_text(resource, "GroupVersionKind", "Kind")
    return " ".join(
        filter(None, (kind, get_text(resource, "Namespace"), get_text(resource, "Name")))
    )


READER: Final = ConfigReader("kube-linter", _recognizes, _read)
