"""Reader for `kube-linter lint --format json` (`stackrox/kube-linter` pkg/diagnostic)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text


def _recognizes(document: Json) -> bool:
    fields = as_mapping(document)
    return {"Checks", "Reports", "Summary"} <= fields.keys()


def _read(document: Json) -> Checked:
    """Parse the report. It lists only violations, so every other enabled check counts as passed."""
    fields = as_mapping(document)
    failures = [
        Failure(text(report, "Check"), text(report, "Diagnostic", "Message"), _object(report))
        for report in objects(fields.get("Reports"))
    ]
    failed_rules = {failure.rule for failure in failures}
    rules = {text(check, "name") or text(check, "Name") for check in objects(fields.get("Checks"))}
    return Checked(
        {"passed": len(rules - failed_rules), "failed": len(failures)},
        failures,
        unknown=("skipped",),
        says_failed=text(fields, "Summary", "ChecksStatus") == "Failed",
    )


def _object(report: Facts) -> str:
    resource = as_mapping(as_mapping(report.get("Object")).get("K8sObject"))
    kind = text(resource, "GroupVersionKind", "Kind")
    return " ".join(filter(None, (kind, text(resource, "Namespace"), text(resource, "Name"))))


READER: Final = Tool("kube-linter", _recognizes, _read)
