"""kube-linter: `kube-linter lint --format json` (`stackrox/kube-linter` pkg/diagnostic)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text


def _recognises(document: Json) -> bool:
    members = as_mapping(document)
    return {"Checks", "Reports", "Summary"} <= members.keys()


def _read(document: Json) -> Checked:
    """It says which rules broke; of the others it is only known that none broke them."""
    members = as_mapping(document)
    failures = [
        Failure(text(each, "Check"), text(each, "Diagnostic", "Message"), _object(each))
        for each in objects(members.get("Reports"))
    ]
    broken = {each.rule for each in failures}
    rules = {text(each, "name") or text(each, "Name") for each in objects(members.get("Checks"))}
    return Checked(
        {"passed": len(rules - broken), "failed": len(failures)},
        failures,
        unknown=("skipped",),
        says_failed=text(members, "Summary", "ChecksStatus") == "Failed",
    )


def _object(report: Facts) -> str:
    found = as_mapping(as_mapping(report.get("Object")).get("K8sObject"))
    kind = text(found, "GroupVersionKind", "Kind")
    return " ".join(filter(None, (kind, text(found, "Namespace"), text(found, "Name"))))


READER: Final = Tool("kube-linter", _recognises, _read)
