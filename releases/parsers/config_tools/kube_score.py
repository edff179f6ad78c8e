"""Reader for `kube-score score -o json` (`zegl/kube-score` renderer/json_v2)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.values import number, objects, text


def _recognizes(document: Json) -> bool:
    resources = list(objects(document))
    return bool(resources) and all(
        {"object_name", "checks"} <= resource.keys() for resource in resources
    )


def _read(document: Json) -> Checked:
    """Parse the report. Grade 1 is critical, 5 is a warning, and 7 or higher passes.

    Skipped checks also have a grade, which is ignored.
    """
    counts = Counter[str]()
    failures = []
    for resource in objects(document):
        for check in objects(resource.get("checks")):
            grade = number(check.get("grade")) or 0
            verdict = "passed" if grade >= 7 else "warned" if grade >= 5 else "failed"  # noqa: PLR2004 -- grade limits
            counts["skipped" if check.get("skipped") is True else verdict] += 1
            if verdict == "failed" and check.get("skipped") is not True:
                rule = as_mapping(check.get("check"))
                failures.append(
                    Failure(text(rule, "id"), text(rule, "name"), text(resource, "object_name"))
                )
    return Checked(
        counts, failures, subjects=[text(resource, "object_name") for resource in objects(document)]
    )


READER: Final = Tool("kube-score", _recognizes, _read)
